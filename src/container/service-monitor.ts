import { errorMessage, type Logger } from '../platform/log.ts'
import {
  getServiceDeclaration,
  type ServiceName,
  type ServiceSupervisor,
} from '../platform/service-catalog.ts'

/** As RestartSec in the units. It also lets a deliberate stop remove its pid file first. */
const RESTART_DELAY_MS = 1000

interface ServiceMonitorDeps {
  readonly services: ServiceSupervisor
  readonly log: Logger
  /** The services that the container starts with. */
  readonly expected: readonly ServiceName[]
  /** Lists the services that were started and not stopped since, including crashed ones. */
  listStarted(): readonly ServiceName[]
  /** Returns a text that is empty until the service is ready, and changes while it makes progress. */
  readHeartbeat(name: ServiceName): string
}

/** What was last seen of a service, and for how long. */
interface Observation {
  readonly pid: number | undefined
  readonly heartbeat: string
  readonly unchangedMs: number
}

/** Restarts services that exit or hang. Redis and Sentinel are only observed: cts-auth restarts them. */
export class ServiceMonitor {
  private readonly deps: ServiceMonitorDeps
  private observations = new Map<ServiceName, Observation>()

  constructor(deps: ServiceMonitorDeps) {
    this.deps = deps
  }

  /** @param intervalMs the nominal time since the last poll; a paused container must not count as hung */
  async poll(intervalMs: number): Promise<void> {
    const { services, listStarted, readHeartbeat, log } = this.deps
    const observations = new Map<ServiceName, Observation>()
    for (const name of listStarted()) {
      const [pid, heartbeat] = [(await services.running(name))?.pid, readHeartbeat(name)]
      const last = this.observations.get(name)
      const isUnchanged = last !== undefined && last.pid === pid && last.heartbeat === heartbeat
      const seen = { pid, heartbeat, unchangedMs: isUnchanged ? last.unchangedMs + intervalMs : 0 }
      const hasActed = await this.recover(name, seen).catch((error: unknown) => {
        log.error(errorMessage(error))
        return true
      })
      observations.set(name, hasActed ? { ...seen, unchangedMs: 0 } : seen)
    }
    this.observations = observations
  }

  /** Describes the services that are not serving. An optional one that the operator stopped is no problem. */
  listProblems(): string[] {
    const names = new Set([...this.deps.expected, ...this.observations.keys()])
    return [...names].flatMap((name) => {
      const { optional, watchdogS } = getServiceDeclaration(name)
      const seen = this.observations.get(name)
      if (!seen) return optional ? [] : `${name} is stopped`
      if (seen.pid === undefined) return `${name} has exited`
      return watchdogS !== undefined && seen.heartbeat === '' ? `${name} is starting` : []
    })
  }

  /** Returns true if the service was started or restarted. */
  private async recover(name: ServiceName, { pid, unchangedMs }: Observation): Promise<boolean> {
    const { services, log } = this.deps
    const { watchdogS = Number.POSITIVE_INFINITY, supervisedByCtsAuth } = getServiceDeclaration(name)
    if (supervisedByCtsAuth) return false
    if (unchangedMs < (pid === undefined ? RESTART_DELAY_MS : 1000 * watchdogS)) return false
    if (pid === undefined) log.warning(`${name} has exited; starting it again`)
    else {
      log.error(`${name} has made no progress for ${watchdogS} s; restarting it`)
      await services.kill(name)
    }
    await services.start(name)
    return true
  }
}
