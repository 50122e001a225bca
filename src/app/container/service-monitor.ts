import { errorMessage, type Logger } from '../../base/platform/log.ts'
import {
  getServiceDeclaration,
  type ServiceName,
  type ServiceSupervisor,
} from '../../base/platform/service-catalog.ts'

/** As RestartSec in the units. It also lets a deliberate stop remove its pid file first. */
const RESTART_DELAY_MS = 1000
/** As the watchdogs, and far beyond the longest command that Redis runs. */
const MAX_SILENCE_S = 60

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
  /** How long this process has not responded on its socket. */
  readonly silentMs: number
}

/** Restarts services that exit or hang. Redis and Sentinel are only killed: cts-auth restarts them. */
export class ServiceMonitor {
  private readonly deps: ServiceMonitorDeps
  private observations = new Map<ServiceName, Observation>()
  private silent: readonly ServiceName[] = []

  constructor(deps: ServiceMonitorDeps) {
    this.deps = deps
  }

  /** Takes the latest result of the socket probes, which are too slow to run with each poll. */
  setSilentServices(names: readonly ServiceName[]): void {
    this.silent = names
  }

  /** @param intervalMs the nominal time since the last poll; a paused container must not count as hung */
  async poll(intervalMs: number): Promise<void> {
    const { services, listStarted, readHeartbeat, log } = this.deps
    const observations = new Map<ServiceName, Observation>()
    for (const name of listStarted()) {
      const pid = (await services.running(name))?.pid
      const heartbeat = readHeartbeat(name)
      const last = this.observations.get(name)
      const isUnchanged = last !== undefined && last.pid === pid && last.heartbeat === heartbeat
      const isStillSilent = last !== undefined && last.pid === pid && this.silent.includes(name)
      const seen = {
        pid,
        heartbeat,
        unchangedMs: isUnchanged ? last.unchangedMs + intervalMs : 0,
        silentMs: isStillSilent ? last.silentMs + intervalMs : 0,
      }
      const hasActed = await this.recover(name, seen).catch((error: unknown) => {
        log.error(errorMessage(error))
        return true
      })
      observations.set(name, hasActed ? { ...seen, unchangedMs: 0, silentMs: 0 } : seen)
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
      if (watchdogS !== undefined && seen.heartbeat === '') return `${name} is starting`
      return this.silent.includes(name) ? `${name} does not answer on its socket` : []
    })
  }

  /** Returns true if the service was started or killed. */
  private async recover(name: ServiceName, { pid, unchangedMs, silentMs }: Observation): Promise<boolean> {
    const { services, log } = this.deps
    const { watchdogS = Number.POSITIVE_INFINITY, supervisedByCtsAuth } = getServiceDeclaration(name)
    if (pid === undefined) {
      if (supervisedByCtsAuth || unchangedMs < RESTART_DELAY_MS) return false
      log.warning(`${name} has exited; starting it again`)
    } else {
      const isSilent = silentMs >= 1000 * MAX_SILENCE_S
      if (!isSilent && unchangedMs < 1000 * watchdogS) return false
      const symptom = isSilent
        ? `has not answered on its socket for ${MAX_SILENCE_S} s`
        : `has made no progress for ${watchdogS} s`
      log.error(`${name} ${symptom}; restarting it`)
      await services.kill(name)
    }
    if (!supervisedByCtsAuth) await services.start(name)
    return true
  }
}
