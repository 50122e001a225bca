import type { Logger } from '../base/platform/log.ts'
import type { InstallPaths } from '../base/platform/paths.ts'
import { VERSION } from '../base/version.ts'
import { PROTOCOL_VERSION } from '../protocol/core/version.ts'
import type { AgentReportedInfo } from '../protocol/read-model.ts'
import { SAMPLE_INTERVALS_MS } from '../protocol/stats/samples.ts'
import { BatchWriter } from './diff/batch-writer.ts'
import { PersistentAgentState } from './identity/agent-state.ts'
import { ClockAdjustedStartTime, readUptimeMs } from './identity/clock-tracking.ts'
import type {
  HeartbeatSource,
  PipelineObserver,
  RowSink,
  RowSource,
  Sampler,
  SampleSink,
} from './pipeline-interfaces.ts'
import { Pusher } from './push/pusher.ts'
import type { MasterClock } from './sample/master-clock.ts'
import { PendingSamples } from './sample/pending-samples.ts'
import { BatchOutbox } from './spool/batch-outbox.ts'

export interface AgentOptions {
  readonly paths: InstallPaths
  readonly host: string
  /** The configured servers. The list that the cluster reports takes precedence. */
  readonly servers: readonly string[]
  readonly port: number
  readonly heartbeatMs: number
  readonly log: Logger
  /** VRF through which the servers are reached; the default VRF if omitted. */
  readonly vrf?: string
  /** The source address of connections to the servers; chosen by the system if omitted. */
  readonly localAddress?: string
  /** Overrides the ID from identity/machine-id.ts. */
  readonly machineId?: string
  readonly spoolCapBytes?: number
  readonly spoolSegmentBytes?: number | undefined
  createSource(sink: RowSink, samples: SampleSink): RowSource
  createSampler?(samples: SampleSink): Sampler
  /** Is compared with the master's at each heartbeat. */
  readonly masterClock?: MasterClock
  /** Enables interface statistics. `lines` returns one sample as batch lines; its errors are only logged. */
  readonly sample?: { lines(): string[]; everyMs?: number }
  readonly observer?: PipelineObserver
  readonly labels?: AgentReportedInfo['labels']
}

const SPOOL_CAP_BYTES = 256 * 1024 * 1024

/** Builds, starts and stops the stages of one agent (see pipeline-interfaces.ts). */
export class Agent implements HeartbeatSource {
  private readonly options: AgentOptions
  private readonly createdAt = performance.now()
  private readonly agentStart = new ClockAdjustedStartTime(() => performance.now() - this.createdAt)
  private readonly systemStart = new ClockAdjustedStartTime(readUptimeMs)
  private source: RowSource | undefined
  private writer: BatchWriter | undefined
  private outbox: BatchOutbox | undefined
  private pusher: Pusher | undefined
  private sampler: Sampler | undefined
  private sampleTimer: NodeJS.Timeout | undefined

  constructor(options: AgentOptions) {
    this.options = options
  }

  /** Throws if the agent cannot run, for example because another agent has locked the spool. */
  start(): void {
    const { options } = this
    const { paths, log, sample } = options
    // The spool lock also protects the state file, so the spool is opened first.
    const outbox = new BatchOutbox(
      paths.spool,
      options.spoolCapBytes ?? SPOOL_CAP_BYTES,
      log,
      options.spoolSegmentBytes,
    )
    this.outbox = outbox
    const state = new PersistentAgentState(options)
    // Publishes the node's identity before the first status, which is when a restart counts as complete.
    state.credentials()
    const writer = new BatchWriter(outbox, log, options.observer)
    this.writer = writer
    const samples = new PendingSamples(log)
    this.source = options.createSource(writer, samples)
    writer.attach(this.source)
    this.pusher = new Pusher(
      { ...options, statusFile: paths.agentStatus, hasStats: sample !== undefined },
      {
        outbox,
        state,
        listener: writer,
        heartbeat: this,
        probes: this.source.probes,
        onFlowLearning: this.source.onFlowLearning,
        passiveLoss: this.source.passiveLoss,
        samples,
        masterClock: options.masterClock,
      },
    )
    this.pusher.start()
    this.source.start()
    this.sampler = options.createSampler?.(samples)
    this.sampler?.start()
    if (!sample) return
    const writeSample = () => writer.writeSample(sample)
    writeSample()
    this.sampleTimer = setInterval(writeSample, sample.everyMs ?? SAMPLE_INTERVALS_MS.interfaces)
  }

  async stop(): Promise<void> {
    clearInterval(this.sampleTimer)
    await Promise.all([this.source?.stop(), this.sampler?.stop()])
    await this.pusher?.stop()
    this.writer?.flush()
    this.outbox?.spool.close()
  }

  /** Number of batches that were sent again because the response to the first attempt was lost. */
  get replayed(): number {
    return this.pusher?.replayed ?? 0
  }

  getAgentInfo(): AgentReportedInfo {
    return {
      version: VERSION,
      protocol: PROTOCOL_VERSION,
      canGiveUp: true,
      systemStart: this.systemStart.time,
      agentStart: this.agentStart.time,
      stats: this.options.sample !== undefined,
      heartbeatMs: this.options.heartbeatMs,
      ...(this.options.labels && { labels: this.options.labels }),
      ...(this.source?.notProvided && { notProvided: this.source.notProvided }),
      ...this.writer!.getHealth(),
    }
  }
}
