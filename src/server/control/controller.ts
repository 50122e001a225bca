import type { ClusterSecrets } from '../../config/secrets.ts'
import type { PeerPollResult, ServerReport } from '../../contracts/cluster/server-report.ts'
import { type ControllerReason, controllerReasons } from '../../contracts/messages/controller-reasons.ts'
import { MASTER_CHANGE_CAUSES } from '../../contracts/messages/failover-causes.ts'
import { PROTOCOL_VERSION } from '../../contracts/protocol/version.ts'
import { isUnexpectedError } from '../../http/unexpected-error.ts'
import { describeUnexpectedError, errorMessage, type Logger } from '../../platform/log.ts'
import type { ClusterState } from '../peers/cluster-state.ts'
import type { ActionExecutor } from './act/executor.ts'
import type { KeyRotator } from './act/key-rotator.ts'
import { collectReports } from './decide/cluster-facts.ts'
import { decideNextAction } from './decide/decide.ts'
import { decideKeyStep } from './decide/key-rotation.ts'
import {
  findProposalOutcome,
  listJoiningServers,
  listProposedServers,
  type ProposalOutcome,
} from './decide/proposal-outcome.ts'
import type { ControlDecision, ControlDecisionInput } from './decide/types.ts'
import type { ControlEnvironment } from './environment.ts'
import { ConditionTimers } from './observe/condition-timers.ts'
import { PathTester } from './observe/path-tester.ts'
import { buildServerStatusRows } from './observe/server-status-table.ts'
import { StatusAgeTracker } from './observe/status-age-tracker.ts'

const AFTER_ACTION_INTERVAL_MS = 50
const IDLE_INTERVAL_MS = 500
/** Interval while there is no master, when every delay extends the write outage. */
const FAST_POLL_INTERVAL_MS = 60
/** store/lua/cluster.lua relies on this interval. */
const HEARTBEAT_INTERVAL_MS = 1000

/** Report fields that come from outside the control loop: rate limiting and the state of other services. */
type ExtraReportFields = Pick<
  ServerReport,
  | 'doorFingerprint'
  | 'installedCertificate'
  | 'refuses'
  | 'policed'
  | 'backups'
  | 'notifierSilentSeconds'
  | 'checksColdSeconds'
  | 'duties'
  | 'loggedOut'
  | 'sessionMonitor'
>

/** Receives notifications about the control loop's progress. */
export interface ControlLoopListener {
  /** @param at the start of the observation, by the monotonic clock */
  onObserved(view: ControlDecisionInput, at: number): void
  onRoundEnd(): void
}

interface ControllerDeps extends ControlEnvironment {
  readonly self: string
  readonly version: string
  readonly certificates: Pick<ServerReport, 'fingerprint' | 'certificate'>
  readonly state: ClusterState
  readonly executor: ActionExecutor
  readonly rotator: KeyRotator
  readonly log: Logger
  readonly listener: ControlLoopListener
  readonly extraFields: () => ExtraReportFields
  /** Replaces `decideNextAction`, so that the simulator can prove that it detects a wrong rule. */
  readonly decide?: (view: ControlDecisionInput) => ControlDecision
}

/**
 * The control loop of cts-auth: observe, decide, act, repeat. Only timers persist between rounds; everything
 * else is observed afresh, so a restart at any point loses nothing.
 */
export class ClusterController {
  private readonly deps: ControllerDeps
  /** Set while the next round is scheduled. */
  private cancelTimer: (() => void) | undefined
  private stopped = false
  private wakeRequested = false
  private round: Promise<void> = Promise.resolve()
  private readonly timers: ConditionTimers
  private lastHeartbeatAt = Number.NEGATIVE_INFINITY
  private proposedServers: readonly string[] = []
  private joiningServers: readonly string[] = []
  private readonly masterProbe: ReturnType<ControlEnvironment['createMasterLossDetector']>
  private readonly paths: PathTester
  readonly statusAges = new StatusAgeTracker()
  private readonly outcomes = new Map<string, ProposalOutcome>()
  private lastLoggedReason = ''
  /** Set by the step-down command. `until` is a time of the monotonic clock. */
  stepsDown: { readonly to?: string; readonly until: number } | undefined
  /** The last decision, shown to operators. */
  decision: ControlDecision = { action: { do: 'nothing' }, reason: controllerReasons.create('starting') }
  /** The failure of the last round, if any. */
  problem: ControllerReason | undefined

  constructor(deps: ControllerDeps) {
    this.deps = deps
    // A monotonic clock: setting the wall clock back must not suspend the master's heartbeats.
    this.timers = new ConditionTimers(() => deps.clock.monotonicNow())
    this.paths = new PathTester(deps)
    this.masterProbe = deps.createMasterLossDetector({
      connect: (ip) => deps.executor.connectToPeerRedis(ip),
      onLost: (master, silentMs) => this.onMasterLost(master, silentMs),
    })
  }

  start(): void {
    this.schedule(0)
  }

  async stop(): Promise<void> {
    this.stopped = true
    this.masterProbe.stop()
    this.cancelTimer?.()
    await this.round
  }

  /** Starts the next round immediately, for example after a configuration change. */
  wakeUp(): void {
    this.wakeRequested = true
    if (this.cancelTimer) this.schedule(0)
  }

  get secrets(): ClusterSecrets {
    return this.deps.executor.secrets
  }

  /** Builds this server's current report. */
  async report(): Promise<ServerReport> {
    const { clock, state, executor, housekeeping } = this.deps
    const { sentinel, redis, ...observed } = await this.deps.probeLocal(this.secrets.prefix)
    const clusterKey = await this.deps.rotator.report({ redis, sentinel })
    const lost = this.masterProbe.check(redis)
    const noQuorumMs = this.timers.trackQuorumLoss(sentinel)
    const { syncFailure } = this.timers.retries
    const filled = redis?.role === 'master' ? housekeeping.memoryUsage : undefined
    return {
      ip: this.deps.self,
      version: this.deps.version,
      protocol: PROTOCOL_VERSION,
      ...this.deps.certificates,
      clock: clock.now(),
      ...(state.desired ? { desired: state.desired } : {}),
      ...(state.proposal ? { proposal: state.proposal } : {}),
      ...(executor.refusal ? { refusal: executor.refusal } : {}),
      ...(state.left ? { left: state.left } : {}),
      ...(executor.outdated.size > 0 ? { outdated: [...executor.outdated] } : {}),
      ...(executor.restore.aside ? { aside: executor.restore.aside } : {}),
      ...(this.stepsDown && this.stepsDown.until > clock.monotonicNow() ? { stepsDown: this.stepsDown } : {}),
      greets: this.joiningServers,
      voted: state.vote.epoch,
      clusterKey,
      blockedPaths: this.paths.blockedPaths,
      ...this.deps.extraFields(),
      doing: this.activity,
      ...observed,
      ...(redis
        ? {
            redis: {
              ...redis,
              ...(lost ? { lost } : {}),
              ...(filled ? { filled } : {}),
              ...(syncFailure && !redis.linkUp ? { syncFailure } : {}),
            },
          }
        : {}),
      ...(sentinel ? { sentinel: { ...sentinel, noQuorumMs } } : {}),
    }
  }

  /** Fetches the reports of all peers concurrently. */
  async pollPeers(): Promise<Map<string, PeerPollResult>> {
    const { self, state, peers } = this.deps
    // A standalone server can have candidates before it has restarted with an address.
    if (!peers) return new Map()
    const all = new Set([...(state.desired?.order ?? []), ...this.candidates()])
    const addresses = [...all].filter((ip) => ip !== self)
    const seen = await Promise.all(addresses.map((ip) => peers.report(ip)))
    return new Map(addresses.map((ip, i) => [ip, seen[i]!]))
  }

  /** Returns the servers in pending proposals, which are contacted before they are members. */
  candidates(): readonly string[] {
    return [...(this.deps.state.proposal?.order ?? []), ...this.proposedServers]
  }

  /** Cancels a local proposal. Throws if there is none with this ID. */
  cancel(id: string, by: string): void {
    this.deps.state.cancelProposal(id, by)
    this.wakeUp()
  }

  /** Asks for a rotation of the cluster key. @returns the serial of the key that will be replaced */
  requestKeyRotation(): number {
    const serial = this.deps.rotator.request()
    this.wakeUp()
    return serial
  }

  /** The loop's current activity, or the failure that blocks it. */
  get activity(): ControllerReason {
    return this.problem ?? this.decision.reason
  }

  /** Returns how a proposal ended, or undefined while it is pending. */
  outcome(id: string): ProposalOutcome | undefined {
    return this.outcomes.get(id)
  }

  /** Starts a round on both replicas, because either may be the successor and needs the other's report. */
  private onMasterLost(master: string, silentMs: number | undefined): void {
    const { self, state, peers } = this.deps
    if (silentMs !== undefined) peers?.markSilent(master, silentMs)
    this.wakeUp()
    for (const ip of state.desired?.order ?? [])
      if (ip !== self && ip !== master) void peers?.wakeUp(ip).catch(() => {})
  }

  private schedule(ms: number): void {
    if (this.stopped) return
    this.cancelTimer?.()
    this.cancelTimer = this.deps.clock.setTimer(ms, () => {
      this.cancelTimer = undefined
      this.wakeRequested = false
      this.round = this.runRound().then((next) => this.schedule(this.wakeRequested ? 0 : next))
    })
  }

  /** @returns the delay until the next round, in milliseconds */
  private async runRound(): Promise<number> {
    const { self, clock, executor, rotator, listener, log, decide = decideNextAction } = this.deps
    let acted = false
    const startedAt = clock.monotonicNow()
    try {
      const [mine, peers] = await Promise.all([this.report(), this.pollPeers()])
      this.finalizeProposal(mine, peers)
      this.paths.update(mine, peers)
      const seen = this.timers.buildView(self, mine, peers)
      const view: ControlDecisionInput = executor.isAofCorrupt ? { ...seen, isAofCorrupt: true } : seen
      if (mine.redis?.role === 'replica') executor.promotionCause = MASTER_CHANGE_CAUSES.failover
      listener.onObserved(view, startedAt)
      this.statusAges.update(
        buildServerStatusRows({ mine, peers, roles: new Map(), now: clock.now() }),
        clock.now(),
      )
      this.decision = decide(view)
      const { action, reason } = this.decision
      const message = controllerReasons.format(reason)
      if (message !== this.lastLoggedReason) log.info(`${action.do}: ${message}`)
      this.lastLoggedReason = message
      rotator.recordHolders(view)
      acted = await rotator.execute(decideKeyStep(view, action), view)
      if (action.do === 'heartbeat') {
        if (clock.monotonicNow() - this.lastHeartbeatAt < HEARTBEAT_INTERVAL_MS - 100)
          return acted ? AFTER_ACTION_INTERVAL_MS : this.nextInterval()
        await executor.execute(action, view)
        this.lastHeartbeatAt = clock.monotonicNow()
      } else {
        await executor.execute(action, view)
        acted ||= action.do !== 'nothing'
        this.timers.recordAction(action, mine)
      }
      if (this.problem) log.info('control loop recovered')
      this.problem = undefined
    } catch (error) {
      this.timers.recordFailure(this.decision.action)
      const problem = errorMessage(error)
      if (!this.problem || problem !== controllerReasons.format(this.problem)) this.logFailure(error)
      this.problem = controllerReasons.create('failed', { problem })
    } finally {
      listener.onRoundEnd()
    }
    return acted ? AFTER_ACTION_INTERVAL_MS : this.nextInterval()
  }

  /** A bug is logged with its stack; an operational failure, such as a full disk, needs only its message. */
  private logFailure(error: unknown): void {
    if (isUnexpectedError(error))
      this.deps.log.error(`internal error in the control loop: ${describeUnexpectedError(error)}`)
    else this.deps.log.warning(`${this.decision.action.do}: ${errorMessage(error)}`)
  }

  private nextInterval(): number {
    const formed = this.deps.state.desired?.formed === true
    const isUrgent = this.timers.needsFastPoll(formed, this.masterProbe.isSuspect)
    return isUrgent ? FAST_POLL_INTERVAL_MS : IDLE_INTERVAL_MS
  }

  /** Records the outcome of a finished local proposal and drops it. */
  private finalizeProposal(mine: ServerReport, peers: Map<string, PeerPollResult>): void {
    const reports = [...collectReports({ mine, peers }).values()]
    const { proposal, desired } = this.deps.state
    this.proposedServers = listProposedServers(reports)
    this.joiningServers = listJoiningServers(reports, desired?.order)
    const outcome = proposal && findProposalOutcome(proposal, desired, reports, this.deps.clock.now())
    if (!proposal || outcome === undefined) return
    this.outcomes.set(proposal.id, outcome)
    const successMessage = proposal.restore
      ? `restored ${proposal.restore}`
      : `server list changed to ${proposal.order.join(' ')}`
    this.deps.log.info(outcome === 'made' ? successMessage : controllerReasons.format(outcome))
    this.deps.state.dropProposal()
  }
}

/**
 * Wraps a listener to feed the watchdog after every round that observed the servers and completed. A failed
 * action still counts: a full disk is no reason to kill the process that reports it. A round that cannot
 * observe, or hangs, does not count.
 */
export function withWatchdog(listener: ControlLoopListener, feedWatchdog: () => void): ControlLoopListener {
  let hasObserved = false
  return {
    onObserved: (view, at) => {
      hasObserved = true
      listener.onObserved(view, at)
    },
    onRoundEnd: () => {
      listener.onRoundEnd()
      if (hasObserved) feedWatchdog()
      hasObserved = false
    },
  }
}
