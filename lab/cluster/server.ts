import { existsSync, mkdirSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import {
  createChildProcessSupervisor,
  listStartedServices,
  type ServiceName,
  type ServiceSupervisor,
} from '../../src/platform/daemon/supervisor.ts'
import { replaceFile } from '../../src/platform/files.ts'
import { callDaemon } from '../../src/platform/net/rpc-client.ts'
import { type Paths, resolvePaths } from '../../src/platform/paths.ts'
import { filterServices, listServicesInStopOrder } from '../../src/platform/service-catalog.ts'
import { renderInfluxConfig } from '../../src/stats/influx/config.ts'
import { killProcessesUnder } from '../util/cleanup.ts'
import { until } from '../util/until.ts'
import { transcript } from './transcript.ts'

/** One telemetry server of several on this machine: its own address and its own root folder. */
export class LabServer {
  readonly name: string
  readonly address: string
  readonly paths: Paths
  readonly services: ServiceSupervisor
  /** What is started with the server beyond what it cannot be without, in this order. */
  extras: readonly ServiceName[] = []
  /**
   * Whether netqd runs only once something is asked of it (`answersQuestions`). Most tests of a cluster never
   * ask; three starts of it were a sixth of what such a test costs.
   */
  startsNetqdOnDemand = false
  private netqdStarting: Promise<void> | undefined

  /**
   * @param inside see childServices
   * @param environment of its processes, on top of that of this one
   */
  constructor(
    name: string,
    address: string,
    root: string,
    inside: readonly string[] = [],
    environment: NodeJS.ProcessEnv = {},
  ) {
    this.name = name
    this.address = address
    this.paths = resolvePaths(root)
    this.services = createChildProcessSupervisor(
      this.paths,
      { ...process.env, ...environment, NETQ_ADDRESS: address },
      inside,
    )
  }

  async start(): Promise<void> {
    mkdirSync(this.paths.root, { recursive: true })
    transcript.recordStart(this.name, this.paths.logs['cts-auth'])
    await this.services.start('cts-auth')
    if (!this.startsNetqdOnDemand) await this.services.start('netqd')
    if (this.extras.includes('netq-influxdb'))
      replaceFile(this.paths.influxConfig, renderInfluxConfig(this.paths, this.address))
    if (this.extras.includes('netq-gui')) this.configurePam()
    for (const name of this.extras) await this.services.start(name)
  }

  /** As the package has it: this machine's accounts, by its own rules. What is there already stays. */
  private configurePam(): void {
    const file = join(this.paths.pam, 'netq')
    if (existsSync(file)) return
    const lines = ['auth', 'account'].map((type) => `${type} include /etc/pam.d/common-${type}\n`)
    replaceFile(file, lines.join(''))
  }

  /**
   * Gives a service that runs another share of the processor, as `CPUWeight` in its unit does: each has a
   * session, among which Linux shares first (sched(7), "autogroup"). Ten steps are ten times as much.
   * @param nice -20 to 19; below 0 it takes root
   * @returns whether the kernel took it
   */
  async setCpuWeight(name: ServiceName, nice: number): Promise<boolean> {
    const running = await this.services.running(name)
    if (!running) return false
    return writeFile(`/proc/${running.pid}/autogroup`, String(nice)).then(
      () => true,
      () => false,
    )
  }

  /** Has netqd run, if it has been waiting for that. */
  async ensureNetqd(): Promise<void> {
    if (!this.startsNetqdOnDemand || (!this.netqdStarting && (await this.services.running('netqd')))) return
    this.netqdStarting ??= this.startNetqd().finally(() => {
      this.netqdStarting = undefined
    })
    await this.netqdStarting
  }

  private async startNetqd(): Promise<void> {
    await this.services.start('netqd')
    await until(`netqd answers on ${this.name}`, async () => {
      await callDaemon(this.paths.netqdSocket, '/v1/alive')
      return true
    })
  }

  /**
   * What was started with it before and is dead by now runs again: after `kill`, or whatever else ended it.
   */
  async restart(): Promise<void> {
    const recorded = listStartedServices(this.paths)
    // Of what `kill` has ended nothing is written down any more.
    const ran = (name: ServiceName) => recorded.includes(name) || this.extras.includes(name)
    this.extras = filterServices(({ optional }) => optional === true).filter(ran)
    await this.start()
  }

  /** What a power loss would end: everything of this server at once. */
  async kill(): Promise<void> {
    await Promise.all(this.started().map((name) => this.services.kill(name)))
    await killProcessesUnder(this.paths.root)
  }

  /** In order: first what would start the others again, the store last. */
  async stop(): Promise<void> {
    for (const name of listServicesInStopOrder()) await this.services.stop(name, 8000)
    await killProcessesUnder(this.paths.root)
    transcript.recordStop(this.paths.logs['cts-auth'])
  }

  private started(): ServiceName[] {
    const names = listStartedServices(this.paths)
    return [...names].sort((a, b) => Number(b === 'cts-auth') - Number(a === 'cts-auth'))
  }
}

/** Stops them all; the control loops first, so that none reacts to the end of another. */
export async function stopServers(servers: readonly LabServer[]): Promise<void> {
  await Promise.all(servers.map((server) => server.services.stop('cts-auth')))
  await Promise.all(servers.map((server) => server.stop()))
}
