import type { ClusterSecrets } from '../../config/secrets.ts'
import type { PeerObservation, ServerReport } from '../../model/cluster/report.ts'
import { type ControllerReason, controllerReasons } from '../../model/messages/controller-reasons.ts'
import { MASTER_CHANGE_CAUSES } from '../../model/messages/failover-causes.ts'
import { PROTOCOL_VERSION } from '../../model/protocol/version.ts'
import type { ServiceSupervisor } from '../../platform/daemon/supervisor.ts'
import { errorMessage, type Log } from '../../platform/log.ts'
import type { PeerClient } from '../peers/client.ts'
import type { ClusterState } from '../peers/cluster-state.ts'
import type { LocalConnections } from '../redis/admin-connections.ts'
import type { Actor } from './act/executor.ts'
import { reportsOf } from './decide/cluster-facts.ts'
import { decide } from './decide/decide.ts'
import { candidatesAmong, newcomersAmong, type Outcome, outcomeOf } from './decide/proposal.ts'
import type { Decision, View } from './decide/types.ts'
import { MasterWatch } from './observe/master-probe.ts'
import { observe } from './observe/probe.ts'
import { serverLines } from './observe/server-status.ts'
import { RowTimes } from './observe/status-age.ts'
import { Durations } from './observe/timers.ts'

/** How soon the loop looks again: after an action, and when all is in order; milliseconds. */
const AFTER_ACTION_MS = 50
const AT_REST_MS = 500
/** The same while there is no master: until writes are taken again, every look counts. */
const LEADERLESS_MS = 60
/** The master marks its copy this often, in milliseconds; store/lua/cluster.lua reckons with it. */
const MARK_MS = 1000

/** What the loop does not see itself: what strangers do to the store here, and how other services do. */
type Besides = Pick<ServerReport, 'refuses' | 'policed' | 'backups' | 'notifierSilentSeconds' | 'loggedOut'>

/** What this server shows who connects. */
type Shown = Pick<ServerReport, 'fingerprint' | 'certificate' | 'doorFingerprint'>

/** Who is told how the loop goes; it is told, and never asked. */
export interface LoopWatch {
  /** What was seen, and when the question was asked (performance.now()). */
  looked(view: View, at: number): void
  roundEnded(): void
}

/**
 * The one loop of cts-auth: observe, decide, act, again. What it keeps between two rounds are durations only;
 * everything else is seen afresh, so that a restart at any moment loses nothing.
 */
export class Controller {
  private readonly self: string
  private readonly version: string
  private readonly shown: Shown
  private readonly services: ServiceSupervisor
  private readonly local: LocalConnections
  private readonly state: ClusterState
  private readonly peers: PeerClient | undefined
  private readonly actor: Actor
  private readonly log: Log
  private readonly watch: LoopWatch
  private readonly besides: () => Besides
  private timer: NodeJS.Timeout | undefined
  private stopped = false
  private hurried = false
  private round: Promise<void> = Promise.resolve()
  // Not the time of day: with that, a master whose clock was set back by an hour did not mark its copy for an
  // hour.
  private readonly durations = new Durations(() => performance.now())
  private marked = Number.NEGATIVE_INFINITY
  private candidatesSeen: readonly string[] = []
  private greets: readonly string[] = []
  private readonly masterWatch: MasterWatch
  readonly rowTimes = new RowTimes()
  private readonly outcomes = new Map<string, Outcome>()
  private lastWhy = ''
  /** Set by whoever asks this server to give way (step-down.ts); `until` is in ms of performance.now(). */
  stepsDown: { readonly to?: string; readonly until: number } | undefined
  /** The last decision, for operators. */
  decision: Decision = { action: { do: 'nothing' }, why: controllerReasons.create('starting') }
  /** What kept the last action from being done. */
  problem: ControllerReason | undefined

  constructor(parts: {
    self: string
    version: string
    shown: Shown
    services: ServiceSupervisor
    local: LocalConnections
    state: ClusterState
    peers: PeerClient | undefined
    actor: Actor
    log: Log
    watch: LoopWatch
    besides: () => Besides
  }) {
    this.self = parts.self
    this.version = parts.version
    this.shown = parts.shown
    this.services = parts.services
    this.local = parts.local
    this.state = parts.state
    this.peers = parts.peers
    this.masterWatch = new MasterWatch(parts.local.address)
    this.actor = parts.actor
    this.log = parts.log
    this.watch = parts.watch
    this.besides = parts.besides
  }

  start(): void {
    this.schedule(0)
  }

  async stop(): Promise<void> {
    this.stopped = true
    clearTimeout(this.timer)
    await this.round
  }

  /** Looks again at once, e.g. because the operator has just configured something. */
  hurry(): void {
    this.hurried = true
    if (this.timer) this.schedule(0)
  }

  get secrets(): ClusterSecrets {
    return this.actor.secrets
  }

  /** What this server says of itself now. */
  async report(): Promise<ServerReport> {
    const { sentinel, redis, ...observed } = await observe(
      this.services,
      this.local,
      this.actor.secrets.prefix,
    )
    const lost = await this.masterWatch.look(redis)
    const noQuorumMs = this.durations.withoutQuorum(sentinel)
    const filled =
      redis?.role === 'master' && this.actor.keeping.filled ? { filled: this.actor.keeping.filled } : {}
    return {
      ip: this.self,
      version: this.version,
      protocol: PROTOCOL_VERSION,
      ...this.shown,
      clock: Date.now(),
      ...(this.state.desired ? { desired: this.state.desired } : {}),
      ...(this.state.proposal ? { proposal: this.state.proposal } : {}),
      ...(this.actor.refusal ? { refusal: this.actor.refusal } : {}),
      ...(this.state.left ? { left: this.state.left } : {}),
      ...(this.actor.outdated.size > 0 ? { outdated: [...this.actor.outdated] } : {}),
      ...(this.actor.restore.aside ? { aside: this.actor.restore.aside } : {}),
      ...(this.stepsDown && this.stepsDown.until > performance.now() ? { stepsDown: this.stepsDown } : {}),
      greets: this.greets,
      voted: this.state.vote.epoch,
      ...this.besides(),
      doing: this.doing,
      ...observed,
      ...(redis ? { redis: { ...redis, ...(lost ? { lost } : {}), ...filled } } : {}),
      ...(sentinel ? { sentinel: { ...sentinel, noQuorumMs } } : {}),
    }
  }

  /** What the other servers of the list say now; all are asked at once. */
  async askPeers(): Promise<Map<string, PeerObservation>> {
    const all = new Set([...(this.state.desired?.order ?? []), ...this.candidates()])
    const others = [...all].filter((ip) => ip !== this.self)
    const seen = await Promise.all(others.map((ip) => this.peers!.report(ip)))
    return new Map(others.map((ip, i) => [ip, seen[i]!]))
  }

  /**
   * The servers of changes that this server or a member was asked for: they are spoken with before they
   * belong.
   */
  candidates(): readonly string[] {
    return [...(this.state.proposal?.order ?? []), ...this.candidatesSeen]
  }

  /** Takes back a change that was asked for here. Throws a sentence if there is none such. */
  cancel(id: string, by: string): void {
    this.state.cancelProposal(id, by)
    this.hurry()
  }

  /** What the loop does, or what keeps it from that. */
  get doing(): ControllerReason {
    return this.problem ?? this.decision.why
  }

  /** How the change of this id ended; undefined while it is under way. */
  outcome(id: string): Outcome | undefined {
    return this.outcomes.get(id)
  }

  private schedule(ms: number): void {
    if (this.stopped) return
    clearTimeout(this.timer)
    this.timer = setTimeout(() => {
      this.timer = undefined
      this.hurried = false
      this.round = this.runRound().then((next) => this.schedule(this.hurried ? 0 : next))
    }, ms)
  }

  /** @returns after how many milliseconds to look again */
  private async runRound(): Promise<number> {
    let acted = false
    const asked = performance.now()
    try {
      const [mine, peers] = await Promise.all([this.report(), this.askPeers()])
      this.settleProposal(mine, peers)
      const seen = this.durations.view(this.self, mine, peers)
      const view: View = this.actor.damaged ? { ...seen, damaged: true } : seen
      if (mine.redis?.role === 'replica') this.actor.becameMasterBy = MASTER_CHANGE_CAUSES.failover
      this.watch.looked(view, asked)
      this.rowTimes.dated(serverLines({ mine, peers, roles: new Map(), now: Date.now() }), Date.now())
      this.decision = decide(view)
      const { action, why } = this.decision
      const sentence = controllerReasons.format(why)
      if (sentence !== this.lastWhy) this.log.info(`${action.do}: ${sentence}`)
      this.lastWhy = sentence
      if (action.do === 'mark') {
        if (performance.now() - this.marked < MARK_MS - 100) return this.pause()
        await this.actor.act(action, view)
        this.marked = performance.now()
      } else {
        await this.actor.act(action, view)
        acted = action.do !== 'nothing'
        this.durations.done(action, mine)
      }
      if (this.problem) this.log.info('that works again')
      this.problem = undefined
    } catch (error) {
      const problem = errorMessage(error)
      if (!this.problem || problem !== controllerReasons.format(this.problem))
        this.log.warning(`${this.decision.action.do}: ${problem}`)
      this.problem = controllerReasons.create('failed', { problem })
    } finally {
      this.watch.roundEnded()
    }
    return acted ? AFTER_ACTION_MS : this.pause()
  }

  private pause(): number {
    const urgent = this.durations.urgent(this.state.desired?.formed === true, this.masterWatch.alarmed)
    return urgent ? LEADERLESS_MS : AT_REST_MS
  }

  /** A change that was asked for on this server ends here. */
  private settleProposal(mine: ServerReport, peers: Map<string, PeerObservation>): void {
    const reports = [...reportsOf({ mine, peers }).values()]
    const { proposal, desired } = this.state
    this.candidatesSeen = candidatesAmong(reports)
    this.greets = newcomersAmong(reports, desired?.order)
    const outcome = proposal && outcomeOf(proposal, desired, reports, Date.now())
    if (!proposal || outcome === undefined) return
    this.outcomes.set(proposal.id, outcome)
    const made = proposal.restore
      ? `${proposal.restore} is restored`
      : `the servers are ${proposal.order.join(' ')} now`
    this.log.info(outcome === 'made' ? made : controllerReasons.format(outcome))
    this.state.dropProposal()
  }
}
