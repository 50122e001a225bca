import type { Logger } from '../../base/platform/log.ts'
import { SAMPLE_INTERVALS_MS, withoutQueueCounters } from '../../protocol/stats/samples.ts'
import type { Sampler, SampleSink } from '../pipeline-interfaces.ts'
import { execCommand } from '../sources/exec.ts'
import { ThrottledLog } from '../throttled-log.ts'
import { buildDriverCountersCommand, parseDriverCounters, toHardwareCounters } from './driver-counters.ts'
import { listPhysicalInterfaces } from './interface-counters.ts'
import { ResourceMeter } from './resources.ts'

/** Well below the interval, so that runs never overlap. */
const DRIVER_TIMEOUT_MS = 30_000

interface HostSamplerOptions {
  readonly sink: SampleSink
  readonly log: Logger
  /** Enables the driver's counters. */
  readonly hasStats: boolean
  /** Where to remember which filesystems were writable. */
  readonly mountsFile?: string
}

/** Takes the samples that no table's poll provides. */
export class HostSampler implements Sampler {
  private readonly options: HostSamplerOptions
  private readonly log: ThrottledLog
  private readonly meter: ResourceMeter
  private readonly abortController = new AbortController()
  private readonly timers: NodeJS.Timeout[] = []
  private running: Promise<void> | undefined

  constructor(options: HostSamplerOptions) {
    this.options = options
    this.meter = new ResourceMeter('', options.mountsFile)
    this.log = new ThrottledLog(options.log)
  }

  start(): void {
    const { sink, hasStats } = this.options
    this.repeat(SAMPLE_INTERVALS_MS.resources, () => sink.put('resources', this.meter.measure()))
    if (!hasStats) return
    this.repeat(SAMPLE_INTERVALS_MS.driver, () => {
      this.running = this.sampleDrivers()
    })
  }

  async stop(): Promise<void> {
    for (const timer of this.timers) clearInterval(timer)
    this.abortController.abort()
    await this.running
  }

  private repeat(intervalMs: number, sample: () => void): void {
    sample()
    this.timers.push(setInterval(sample, intervalMs))
  }

  private async sampleDrivers(): Promise<void> {
    const { sink } = this.options
    const { signal } = this.abortController
    const result = await execCommand(
      buildDriverCountersCommand(listPhysicalInterfaces()),
      DRIVER_TIMEOUT_MS,
      signal,
    )
    if (signal.aborted) return
    if (result.kind === 'absent')
      return this.log.warn('ethtool is not installed; driver counters are not collected')
    if (result.kind === 'failed') return this.log.warn(`${result.message}; driver counters are not collected`)
    const ports = parseDriverCounters(result.text)
    sink.put('hardware', toHardwareCounters(ports))
    // A NIC with hundreds of queues has thousands of counters.
    if (!sink.put('driver', ports))
      sink.put('driver', new Map([...ports].map(([name, port]) => [name, withoutQueueCounters(port)])))
  }
}
