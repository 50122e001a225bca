import type { ClusterSecrets } from '../../base/config/secrets.ts'
import { ChangeSignal, waitForTrigger } from '../../base/platform/daemon/trigger.ts'
import { describeUnexpectedError, errorMessage, type Logger } from '../../base/platform/log.ts'
import { isUnexpectedError } from '../../http/unexpected-error.ts'
import type { PeerPollResult, ServerReport } from '../../protocol/cluster/server-report.ts'
import { PROTOCOL_VERSION } from '../../protocol/core/version.ts'
import { type ControllerReason, controllerReasons } from '../../protocol/messages/controller-reasons.ts'
import { MASTER_CHANGE_CAUSES } from '../../protocol/messages/failover-causes.ts'
import { unreachableReasons } from '../../protocol/messages/unreachable-reasons.ts'
import type { ClusterState } from '../peers/cluster-state.ts'
import { listIssuedInvitations, updateInvitations } from '../peers/invitations.ts'
import type { ActionExecutor } from './act/executor.ts'
import type { KeyRotator } from './act/key-rotator.ts'
import { collectReports, listUnsupportedPeers } from './decide/cluster-facts.ts'
import { decideNextAction } from './decide/decide.ts'
import { decideKeyStep } from './decide/key-rotation.ts'
import {
  findProposalOutcome,
  listJoiningServers,
  listProposedServers,
  type ProposalOutcome,
} from './decide/proposal-outcome.ts'
import type { ControlAction, ControlDecision, ControlDecisionInput } from './decide/types.ts'
import type { ControlEnvironment } from './environment.ts'
import { ConditionTimers } from './observe/condition-timers.ts'
import { RestDetector } from './observe/rest-detector.ts'
import { buildServerStatusRows } from './observe/server-status-table.ts'
import { StatusAgeTracker } from './observe/status-age-tracker.ts'
import { PathTester } from './path-tester.ts'

const AFTER_ACTION_INTERVAL_MS = 50
/** Interval while something is not in order, or has just changed. */
const WATCHFUL_INTERVAL_MS = 500
/** At rest, this server is read at the first interval. All are at the second, in case a wake-up was lost. */
const RESTING_INTERVAL_MS = { self: 2000, all: 10_000 }
/** After a slower round at rest, the next one reads this server, whose Redis may be overloaded. */
const SLOW_ROUND_MS = 100
/**
 * `renewObservation` accepts an observation of the first age. It waits only briefly to replace one of up to
 * the second, which the health endpoints still trust, because a peer that hangs delays a poll by seconds.
 */
const OBSERVATION_AGE_MS = { current: 500, usable: 4000 }
const RENEWAL_WAIT_MS = { brief: 500, full: 3000 }
/** Interval while there is no master, when every delay extends the write outage. */
const FAST_POLL_INTERVAL_MS = 60
/** store/lua/cluster.lua relies on this interval. */
const HEARTBEAT_INTERVAL_MS = 1000
/** What is due this soon is done in the current round. */
const HEARTBEAT_JITTER_MS = 100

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
  /** Called instead in a round that has read only this server, and has found it unchanged. */
  onRested?(self: string, mine: ServerReport): void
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
 * else is observed afresh, so a restart at any point loses nothing. While the cluster is at rest, most rounds
 * only check this server and write the heartbeat.
 */
export class ClusterController {
  private readonly deps: ControllerDeps
  /** Set while the next round is scheduled. */
  private cancelTimer: (() => void) | undefined
  private stopped = false
  private wakeRequested = false
  private round: Promise<void> = Promise.resolve()
  private readonly timers: ConditionTimers
  private selfReadAt = Number.NEGATIVE_INFINITY
  private lastHeartbeatAt = Number.NEGATIVE_INFINITY
  private proposedServers: readonly string[] = []
  private joiningServers: readonly string[] = []
  private readonly masterProbe: ReturnType<ControlEnvironment['createMasterLossDetector']>
  private readonly paths: PathTester
  readonly statusAges = new StatusAgeTracker()
  private readonly outcomes = new Map<string, ProposalOutcome>()
  private lastLoggedReason = ''
  private readonly rest = new RestDetector()
  private readonly observed = new ChangeSignal()
  /** The last view of all servers, and the start of its round. */
  private lastObservation: { readonly view: ControlDecisionInput; readonly at: number } | undefined
  private hasRestedSinceObservation = false
  /** Fires after a round in which the state of any server has changed. */
  readonly changed = new ChangeSignal()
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

  /** The last view of the servers, if they are at rest, so that a poll would find the same. */
  get restingView(): ControlDecisionInput | undefined {
    const isResting = !this.wakeRequested && this.rest.isResting(this.deps.clock.monotonicNow())
    return isResting ? this.lastObservation?.view : undefined
  }

  /** Polls all servers if a rest has let the last view age, for a caller that needs counters and clocks. */
  async renewObservation(): Promise<void> {
    const now = this.deps.clock.monotonicNow()
    if (!this.hasRestedSinceObservation && !this.rest.isResting(now)) return
    const ageMs = now - this.lastObservation!.at
    if (ageMs <= OBSERVATION_AGE_MS.current) return
    this.wakeUp()
    await waitForTrigger(
      this.observed,
      RENEWAL_WAIT_MS[ageMs <= OBSERVATION_AGE_MS.usable ? 'brief' : 'full'],
    )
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
    const migrationProblem =
      redis?.isUnmigrated && redis.role === 'master' ? executor.migration.problem : undefined
    const filled = redis?.role === 'master' ? housekeeping.memoryUsage : undefined
    const invited = listIssuedInvitations(state)
    return {
      ip: this.deps.self,
      version: this.deps.version,
      protocol: PROTOCOL_VERSION,
      ...this.deps.certificates,
      clock: clock.now(),
      ...(state.desired ? { desired: state.desired } : {}),
      ...(state.proposal ? { proposal: state.proposal } : {}),
      ...(invited.length > 0 ? { invited } : {}),
      ...(executor.refusal ? { refusal: executor.refusal } : {}),
      ...(state.left ? { left: state.left } : {}),
      ...(executor.outdated.size > 0 ? { outdated: [...executor.outdated] } : {}),
      ...(executor.restore.aside ? { aside: executor.restore.aside } : {}),
      ...(this.stepsDown && this.stepsDown.until > clock.monotonicNow() ? { stepsDown: this.stepsDown } : {}),
      ...(migrationProblem === undefined ? {} : { migrationProblem }),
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
    if (silentMs !== undefined) this.deps.peers?.markSilent(master, silentMs)
    this.wakeUp()
    this.wakePeers(master)
  }

  private wakePeers(except?: string): void {
    const { self, state, peers } = this.deps
    for (const ip of state.desired?.order ?? [])
      if (ip !== self && ip !== except) void peers?.wakeUp(ip).catch(() => {})
  }

  private schedule(ms: number): void {
    if (this.stopped) return
    this.cancelTimer?.()
    this.cancelTimer = this.deps.clock.setTimer(ms, () => {
      this.cancelTimer = undefined
      const { restingView } = this
      this.wakeRequested = false
      this.round = this.runRound(restingView).then((next) => this.schedule(this.wakeRequested ? 0 : next))
    })
  }

  /**
   * @param restingView the last view, if nothing has called for a new one
   * @returns the delay until the next round, in milliseconds
   */
  private async runRound(restingView: ControlDecisionInput | undefined): Promise<number> {
    const { self, clock, listener } = this.deps
    const startedAt = clock.monotonicNow()
    const { view: lastView, at: observedAt = 0 } = this.lastObservation ?? {}
    // The timers date a master's loss from the last view in which it ran, and a rest has shown no loss.
    if (lastView && this.rest.isResting(startedAt)) this.timers.buildView(self, lastView.mine, lastView.peers)
    const isPollDue = startedAt - observedAt >= RESTING_INTERVAL_MS.all - HEARTBEAT_JITTER_MS
    try {
      const hasRested =
        restingView !== undefined && !isPollDue && (await this.keepResting(restingView, startedAt))
      const hasActed = !hasRested && (await this.observeAndAct(startedAt))
      if (this.problem) this.deps.log.info('control loop recovered')
      this.problem = undefined
      if (hasActed) return AFTER_ACTION_INTERVAL_MS
    } catch (error) {
      this.rest.disturb()
      this.timers.recordFailure(this.decision.action)
      const problem = errorMessage(error)
      if (!this.problem || problem !== controllerReasons.format(this.problem)) this.logFailure(error)
      this.problem = controllerReasons.create('failed', { problem })
    } finally {
      listener.onRoundEnd()
    }
    return this.nextInterval()
  }

  /**
   * Reads this server alone if that is due, and repeats the heartbeat if the last decision was to write it.
   * @returns false if something has changed, so that all servers must be read
   */
  private async keepResting(view: ControlDecisionInput, startedAt: number): Promise<boolean> {
    const { self, clock, listener } = this.deps
    this.hasRestedSinceObservation = true
    if (startedAt - this.selfReadAt >= RESTING_INTERVAL_MS.self - HEARTBEAT_JITTER_MS) {
      this.selfReadAt = startedAt
      const mine = await this.report()
      this.rest.observeOwn(mine, clock.monotonicNow())
      if (this.paths.isFailing) this.rest.disturb()
      if (!this.rest.isResting(clock.monotonicNow())) return false
      this.paths.update(mine, view.peers)
      listener.onRested?.(self, mine)
    }
    const { action } = this.decision
    if (action.do === 'heartbeat') await this.writeHeartbeatIfDue(action, view)
    if (clock.monotonicNow() - startedAt > SLOW_ROUND_MS) this.selfReadAt = Number.NEGATIVE_INFINITY
    return true
  }

  /** @returns whether an action has changed something */
  private async observeAndAct(startedAt: number): Promise<boolean> {
    const { executor, rotator, log, decide = decideNextAction } = this.deps
    const view = await this.observe(startedAt)
    this.decision = decide(view)
    const { action, reason } = this.decision
    const message = controllerReasons.format(reason)
    if (message !== this.lastLoggedReason) log.info(`${action.do}: ${message}`)
    this.lastLoggedReason = message
    rotator.recordHolders(view)
    const keyStep = decideKeyStep(view, action)
    const isRoutine = action.do === 'heartbeat' || action.do === 'nothing'
    if (keyStep || !isRoutine || this.paths.isFailing) this.rest.disturb()
    const hasRotated = await rotator.execute(keyStep, view)
    if (action.do === 'heartbeat') await this.writeHeartbeatIfDue(action, view)
    else {
      await executor.execute(action, view)
      this.timers.recordAction(action, view.mine)
    }
    return !isRoutine || hasRotated
  }

  private async observe(startedAt: number): Promise<ControlDecisionInput> {
    const { self, clock, executor, listener } = this.deps
    this.selfReadAt = startedAt
    const [mine, peers] = await Promise.all([this.report(), this.pollPeers()])
    this.rest.observeOwn(mine, clock.monotonicNow())
    this.logUnsupportedPeers(peers)
    this.finalizeProposal(mine, peers)
    updateInvitations(this.deps, peers)
    this.paths.update(mine, peers)
    const seen = this.timers.buildView(self, mine, peers)
    const view: ControlDecisionInput = {
      ...seen,
      ...(executor.isAofCorrupt && { isAofCorrupt: true }),
      ...(executor.migration.isPaused && { isMigrationPaused: true }),
    }
    if (mine.redis?.role === 'replica') executor.promotionCause = MASTER_CHANGE_CAUSES.failover
    listener.onObserved(view, startedAt)
    const rows = buildServerStatusRows({ mine, peers, roles: new Map() })
    this.statusAges.update(rows, clock.now())
    this.lastObservation = { view, at: startedAt }
    this.hasRestedSinceObservation = false
    const wasQuiet = this.rest.mayPeersRest(clock.monotonicNow())
    if (this.rest.observeCluster(view, rows, clock.monotonicNow())) {
      this.changed.notify()
      if (wasQuiet && mine.desired?.formed) this.wakePeers()
    }
    this.observed.notify()
    return view
  }

  /** Logs those that the previous round did not find. */
  private logUnsupportedPeers(peers: ControlDecisionInput['peers']): void {
    const known = listUnsupportedPeers(this.lastObservation?.view.peers ?? new Map())
    for (const { server, why } of listUnsupportedPeers(peers))
      if (!known.some((peer) => peer.server === server)) this.deps.log.error(unreachableReasons.format(why))
  }

  private async writeHeartbeatIfDue(action: ControlAction, view: ControlDecisionInput): Promise<void> {
    const { clock, executor } = this.deps
    const now = clock.monotonicNow()
    if (now - this.lastHeartbeatAt < HEARTBEAT_INTERVAL_MS - HEARTBEAT_JITTER_MS) return
    await executor.execute(action, view)
    this.lastHeartbeatAt = now
  }

  /** A bug is logged with its stack; an operational failure, such as a full disk, needs only its message. */
  private logFailure(error: unknown): void {
    if (isUnexpectedError(error))
      this.deps.log.error(`internal error in the control loop: ${describeUnexpectedError(error)}`)
    else this.deps.log.warning(`${this.decision.action.do}: ${errorMessage(error)}`)
  }

  private nextInterval(): number {
    const { state, clock } = this.deps
    const now = clock.monotonicNow()
    if (this.timers.needsFastPoll(state.desired?.formed === true, this.masterProbe.isSuspect))
      return FAST_POLL_INTERVAL_MS
    if (!this.rest.isResting(now)) return WATCHFUL_INTERVAL_MS
    const isMaster = this.decision.action.do === 'heartbeat'
    const dueAt = isMaster
      ? this.lastHeartbeatAt + HEARTBEAT_INTERVAL_MS
      : this.selfReadAt + RESTING_INTERVAL_MS.self
    return Math.max(0, dueAt - now)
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
    onRested: (self, mine) => listener.onRested?.(self, mine),
    onRoundEnd: () => {
      listener.onRoundEnd()
      if (hasObserved) feedWatchdog()
      hasObserved = false
    },
  }
}
