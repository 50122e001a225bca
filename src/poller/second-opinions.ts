import {
  type DeviceSession,
  LoginQueuedError,
  LoginRefusedError,
  LoginWithheldError,
} from '../collect/driver.ts'
import type { DeviceReach, ReachOutcome } from '../protocol/poller/poll-status.ts'
import { POLL_TIMEOUTS_MS, runBoundedPoll } from './bounded-poll.ts'
import type { AssignedDevice } from './device-directory.ts'
import type { SessionOpener } from './drivers.ts'

/** While a device is silent, the other servers try it this often. */
const ROUND_INTERVAL_MS = 5 * 60_000
/** After a move, the server at which a device was silent may get it again after this time. */
const AVOIDANCE_MS = 30 * 60_000
const MAX_PARALLEL_TRIALS = 200

export interface SecondOpinionDeps {
  readonly openSession: SessionOpener
  /** Stores this server's result on the master. */
  report(self: string, name: string, outcome: ReachOutcome): Promise<void>
}

export interface ReachView {
  readonly self: string
  /** The other servers whose pollers are alive. */
  readonly others: readonly string[]
  readonly reach: ReadonlyMap<string, DeviceReach>
}

/**
 * Has the other servers try a device that does not answer this one, and tries theirs. The master's assigner
 * moves a device to a server that it has answered.
 */
export class SecondOpinions {
  private readonly deps: SecondOpinionDeps
  private view: ReachView = { self: '', others: [], reach: new Map() }
  /** This server's silent devices, with the start of their round in performance.now() time. */
  private readonly askedAt = new Map<string, number>()
  private readonly movedAt = new Map<string, number>()
  private readonly trials = new Map<string, DeviceSession>()
  /** The revision of each device that has refused a trial's login, which a repetition could lock out. */
  private readonly refused = new Map<string, string>()

  constructor(deps: SecondOpinionDeps) {
    this.deps = deps
  }

  /** True while another server may still reach the device. */
  isAwaited(name: string): boolean {
    const { others, reach } = this.view
    return others.some((server) => !this.askedAt.has(name) || reach.get(name)?.[server] !== 'silent')
  }

  /** @param getOutcome returns the result of this server's last poll of one of its devices */
  update(
    view: ReachView,
    devices: readonly AssignedDevice[],
    getOutcome: (name: string) => ReachOutcome | undefined,
  ): void {
    this.view = view
    for (const device of devices) {
      const { name, assignment } = device
      const results = view.reach.get(name) ?? {}
      const outcome = getOutcome(name)
      if (outcome !== 'silent') this.askedAt.delete(name)
      if (outcome !== 'answered' || !view.reach.has(name)) this.movedAt.delete(name)
      else if (!this.movedAt.has(name)) this.movedAt.set(name, performance.now())
      const isOutdated =
        results[view.self] === 'silent' ||
        performance.now() - (this.movedAt.get(name) ?? Infinity) > AVOIDANCE_MS
      if (assignment.server !== view.self) {
        if (results[assignment.server] === 'silent' && !results[view.self]) void this.runTrial(device)
      } else if (outcome === 'answered' && isOutdated) void this.report(name, outcome)
      else if (outcome === 'silent' && view.others.length > 0) this.ask(name)
    }
  }

  stop(): void {
    const sessions = [...this.trials.values()]
    this.trials.clear()
    for (const session of sessions) session.close()
  }

  private ask(name: string): void {
    if (performance.now() - (this.askedAt.get(name) ?? -Infinity) < ROUND_INTERVAL_MS) return
    this.askedAt.set(name, performance.now())
    void this.report(name, 'silent')
  }

  private async runTrial(device: AssignedDevice): Promise<void> {
    const { name, revision } = device
    if (this.trials.has(name) || this.trials.size >= MAX_PARALLEL_TRIALS) return
    if (this.refused.get(name) === revision) return this.report(name, 'silent')
    const session = this.deps.openSession(device)
    this.trials.set(name, session)
    const failure = await runBoundedPoll(session, 'state', POLL_TIMEOUTS_MS.state).then(
      () => undefined,
      (error: Error) => error,
    )
    session.close()
    if (failure instanceof LoginRefusedError && !(failure instanceof LoginWithheldError))
      this.refused.set(name, revision)
    if (this.trials.has(name) && !(failure instanceof LoginQueuedError))
      await this.report(name, failure ? 'silent' : 'answered')
    this.trials.delete(name)
  }

  /** The next step repeats a report that was lost. */
  private async report(name: string, outcome: ReachOutcome): Promise<void> {
    await this.deps.report(this.view.self, name, outcome).catch(() => this.askedAt.delete(name))
  }
}
