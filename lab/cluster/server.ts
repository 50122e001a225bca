import { mkdirSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import {
  BUNDLE_DIR,
  createChildProcessSupervisor,
  listStartedServices,
  type ServiceName,
  type ServiceSupervisor,
} from '../../src/base/platform/daemon/supervisor.ts'
import { replaceFile } from '../../src/base/platform/files.ts'
import { type InstallPaths, resolvePaths } from '../../src/base/platform/paths.ts'
import { filterServices, listServicesInStopOrder } from '../../src/base/platform/service-catalog.ts'
import { callDaemon } from '../../src/http/client/rpc-client.ts'
import { renderInfluxConfig } from '../../src/stats/influx/config.ts'
import { isAnotherTerminalJob, killProcessesUnder } from '../util/cleanup.ts'
import { until } from '../util/until.ts'
import { listNodeOptions } from './commit-build.ts'
import { type RunningCommand, spawnCommand } from './run-cli.ts'
import { transcript } from './transcript.ts'

/** One of several telemetry servers on this machine, with its own address and root directory. */
export class LabServer {
  readonly name: string
  readonly address: string
  readonly paths: InstallPaths
  readonly services: ServiceSupervisor
  /** Optional services to start, in order. */
  extras: readonly ServiceName[] = []
  /**
   * Delays netqd until `ensureNetqd`. Most cluster tests never query it, and starting it three times is a
   * sixth of their cost.
   */
  startsNetqdOnDemand = false
  private readonly inside: readonly string[]
  private readonly programs: string
  private netqdStarting: Promise<void> | undefined

  /**
   * @param inside command prefix that enters the server's network namespace
   * @param environment extra environment variables of its processes
   * @param programs directory of the bundles that it runs; see buildCommit
   */
  constructor(
    name: string,
    address: string,
    root: string,
    inside: readonly string[] = [],
    environment: NodeJS.ProcessEnv = {},
    programs: string = BUNDLE_DIR,
  ) {
    this.name = name
    this.address = address
    this.inside = inside
    this.programs = programs
    this.paths = resolvePaths(root)
    // Two builds that shared a cache of compiled code would keep replacing each other's.
    const ownCache = programs === BUNDLE_DIR ? {} : { NODE_COMPILE_CACHE: join(programs, '.compile-cache') }
    this.services = createChildProcessSupervisor(
      this.paths,
      { ...process.env, ...ownCache, NETQ_ADDRESS: address, ...environment },
      inside,
      undefined,
      programs,
      (service) => listNodeOptions(programs, service),
    )
  }

  async start(): Promise<void> {
    mkdirSync(this.paths.root, { recursive: true })
    transcript.recordStart(this.name, this.paths.logs['cts-auth'])
    await this.services.start('cts-auth')
    if (!this.startsNetqdOnDemand) await this.services.start('netqd')
    if (this.extras.includes('netq-influxdb'))
      replaceFile(this.paths.influxConfig, renderInfluxConfig(this.paths, this.address))
    for (const name of this.extras) await this.services.start(name)
  }

  /** Runs cts-backup as its systemd timer does: it creates a backup only if one is due. */
  runBackupIfDue(): RunningCommand {
    const argv = [...this.inside, process.execPath, join(this.programs, 'cts-backup.js'), '--due']
    return spawnCommand(argv, { ...process.env, NETQ_ROOT: this.paths.root })
  }

  /**
   * Changes the CPU share of a running service, like `CPUWeight` in its unit. Each service has its own
   * session, and Linux schedules sessions first (sched(7), "autogroup"). Ten nice levels are a factor of ten.
   * @param nice -20 to 19; negative values need root
   * @returns true if the kernel accepted it
   */
  async setCpuWeight(name: ServiceName, nice: number): Promise<boolean> {
    const running = await this.services.running(name)
    if (!running) return false
    return writeFile(`/proc/${running.pid}/autogroup`, String(nice)).then(
      () => true,
      () => false,
    )
  }

  /** Starts netqd if it is started on demand and is not running. */
  async ensureNetqd(): Promise<void> {
    if (!this.startsNetqdOnDemand || (!this.netqdStarting && (await this.services.running('netqd')))) return
    this.netqdStarting ??= this.startNetqd().finally(() => {
      this.netqdStarting = undefined
    })
    await this.netqdStarting
  }

  private async startNetqd(): Promise<void> {
    await this.services.start('netqd')
    await until(`netqd responds on ${this.name}`, async () => {
      await callDaemon(this.paths.netqdSocket, '/v1/alive')
      return true
    })
  }

  /** Starts the server with the optional services that it ran before it died. */
  async restart(): Promise<void> {
    const recorded = listStartedServices(this.paths)
    // `kill` removes the pid files, so `extras` counts too.
    const ran = (name: ServiceName) => recorded.includes(name) || this.extras.includes(name)
    this.extras = filterServices(({ optional }) => optional === true).filter(ran)
    await this.start()
  }

  /** Kills all processes of the server at once, like a power loss. */
  async kill(): Promise<void> {
    await Promise.all(this.started().map((name) => this.services.kill(name)))
    await killProcessesUnder(this.paths.root)
  }

  /** Stops cts-auth first, because it would restart the others, and the store last. */
  async stop(): Promise<void> {
    for (const name of listServicesInStopOrder()) await this.services.stop(name, 8000)
    await killProcessesUnder(this.paths.root, isAnotherTerminalJob)
    transcript.recordStop(this.paths.logs['cts-auth'])
  }

  private started(): ServiceName[] {
    const names = listStartedServices(this.paths)
    return [...names].sort((a, b) => Number(b === 'cts-auth') - Number(a === 'cts-auth'))
  }
}

/** Stops all control loops first, so that none reacts to another server's shutdown. */
export async function stopServers(servers: readonly LabServer[]): Promise<void> {
  await Promise.all(servers.map((server) => server.services.stop('cts-auth')))
  await Promise.all(servers.map((server) => server.stop()))
}
