import { createNamedRandom } from '../network/named-random.ts'
import {
  type Change,
  type ChangeEffect,
  type NetworkState,
  type Probe,
  parseProbe,
  type Trial,
} from '../recording.ts'
import {
  type GateAnswer,
  type ImpactAnswer,
  type Overview,
  readAlerts,
  readOverview,
  readTrace,
  type ScoredServer,
} from './answers.ts'
import { hasHiddenEnd, isBehindHiddenRouter } from './hidden-router.ts'
import type { Aspect, Failure, Outcome, TrialScore } from './outcome.ts'
import {
  classifyChange,
  isEndpointPing,
  isLargePacketLoss,
  listEndpointProbes,
  listEnds,
  type PacketVerdict,
} from './packets.ts'
import {
  describeAlert,
  describeTrace,
  listPages,
  listWorseChecks,
  scoreCause,
  scoreGateOnLoss,
  scoreHarmlessGate,
  scoreHealthyChecks,
  scoreImpact,
  scoreTrace,
  scoreVictims,
  toAlertFailure,
} from './rules.ts'

/** netq expects what has worked for 120 s. */
export const LEARNING_MS = 140_000
/** netq promises an alert within 30 s. */
const DETECTION_MS = 30_000
const RESOLUTION_MS = 45_000
/** The traces of each state: of the probes that a change has lost, and of all. */
const TRACE_SAMPLES = { lost: 4, afterChange: 8, healthy: 60 }

/** Asks netq about each state of a trial, and compares its answers with the packets. */
export class TrialScorer {
  private readonly server: ScoredServer
  private readonly trial: Pick<Trial, 'plan' | 'facts' | 'healthy'> & { readonly flows?: readonly Probe[] }
  private readonly outcomes: Outcome[] = []
  private readonly classified: TrialScore['changes'][number][] = []
  private readonly changes: Change[] = []
  private readonly healthy: Overview
  private before: { readonly state: NetworkState; readonly overview: Overview }

  private constructor(server: ScoredServer, trial: TrialScorer['trial'], overview: Overview) {
    this.server = server
    this.trial = trial
    this.healthy = overview
    this.before = { state: trial.healthy, overview }
  }

  /** The server must have watched the healthy network for `LEARNING_MS`. */
  static async begin(server: ScoredServer, trial: TrialScorer['trial']): Promise<TrialScorer> {
    return new TrialScorer(server, trial, await readOverview(server))
  }

  get score(): TrialScore {
    return { outcomes: this.outcomes, changes: this.classified }
  }

  async scoreHealthy(): Promise<void> {
    this.add('healthy checks', scoreHealthyChecks(this.healthy))
    // An alert that is pending for what was learned last would fire soon.
    const [alert] = await readAlerts(this.server, true)
    this.add('healthy alerts', toAlertFailure('healthy-page', alert))
    const { facts, healthy } = this.trial
    const probes = listEndpointProbes(facts)
    await this.scoreTraces(healthy, facts.hasOnlyPings ? probes : this.sample(probes, 'healthy'))
  }

  /** @param apply makes the change. If it returns no effect, nothing is scored. */
  async scoreChange(change: Change, apply: () => Promise<ChangeEffect | undefined>): Promise<void> {
    const { server, before } = this
    const { facts } = this.trial
    const { node, impactArguments } = change
    const isMonitored = facts.nodes.some(({ name, hasAgent }) => name === node && hasAgent)
    const impact =
      impactArguments &&
      isMonitored &&
      (await server.ask<ImpactAnswer>(node, 'show', 'impact', ...impactArguments))
    await server.beginChange()
    const effect = await apply()
    if (!effect) return
    await server.wait(DETECTION_MS)
    const overview = await readOverview(server)
    const gate = await server.endChange()
    const packets = classifyChange(facts, before.state, change, effect)
    const pages = this.listOpenPages(overview)
    this.changes.push(change)
    this.classified.push({
      class: packets.class,
      isLoss: packets.lost.length > 0,
      isPaged: pages.length > 0,
      pages: pages.map(describeAlert),
      isHidden: isBehindHiddenRouter(this.trial, change, packets.lost),
    })
    if (impact) {
      // The traffic of a node that fails is no part of its impact.
      const isOwn = (probe: Probe) => impactArguments.length === 0 && listEnds(facts, probe).includes(node)
      this.add(
        'impact',
        scoreImpact(
          impact,
          packets.lost.filter((probe) => !isOwn(probe)),
        ),
      )
    }
    if (packets.class === 'harmless') this.scoreHarmless(packets, overview, gate)
    else if (packets.class === 'outage') await this.scoreOutage(packets, effect, overview, gate)
    else if (packets.class === 'partial') {
      const detail = parseProbe(packets.lost[0]!).kind
      const failure = {
        kind: 'missed-partial-loss',
        detail,
        text: `no alert for ${packets.lost[0]}`,
      } as const
      this.add('large or TCP only', pages.length > 0 ? undefined : failure)
      if (isLargePacketLoss(packets.lost))
        this.add(
          'large packets only',
          pages.length > 0 ? undefined : { ...failure, kind: 'missed-large-packets' },
        )
      const flow = packets.lost.find((probe) => this.trial.flows?.includes(probe))
      const missed = { kind: 'missed-flow', detail: change.family, text: `no alert for ${flow}` } as const
      if (flow) this.add('only a flow', pages.length > 0 ? undefined : missed)
      this.add('gate on a loss', scoreGateOnLoss(gate, `${detail} only`))
    }
    if (isMonitored && packets.class !== 'withdrawal') {
      const others = this.sample(listEndpointProbes(facts), 'afterChange')
      await this.scoreTraces(effect, [...new Set([...this.sample(packets.lost, 'lost'), ...others])])
    }
    this.before = { state: effect, overview }
  }

  /** Call it once the changes are undone, and the packets arrive as they did. */
  async scoreRepair(): Promise<void> {
    const listOpen = (alerts: Overview['alerts']) => alerts.filter(({ state }) => state !== 'resolved')
    const standing = listOpen(this.healthy.alerts)
    await this.server.wait(RESOLUTION_MS)
    const open = listOpen(await readAlerts(this.server))
    if (standing.length === 0) this.add('repair', toAlertFailure('stuck-alert', open[0]))
  }

  /** An alert that resolves while the loss goes on has not reported it. */
  private listOpenPages({ alerts }: Overview): Overview['alerts'] {
    return listPages(this.before.overview.alerts, alerts).filter(({ state }) => state !== 'resolved')
  }

  private async scoreOutage(
    { lost }: PacketVerdict,
    state: NetworkState,
    overview: Overview,
    gate: GateAnswer,
  ): Promise<void> {
    const { facts, healthy } = this.trial
    const pages = this.listOpenPages(overview)
    // What the model makes of the loss tells most about why it was missed. It knows most between agents.
    const countAgents = (probe: Probe) =>
      facts.nodes.filter(({ name, hasAgent }) => hasAgent && listEnds(facts, probe).includes(name)).length
    const pings = lost.filter((probe) => isEndpointPing(facts, probe))
    const example = pings.toSorted((a, b) => countAgents(b) - countAgents(a))[0]!
    const trace = await readTrace(this.server, example)
    const ends = countAgents(example) === 2 ? '' : ', an end has no agent'
    const detail = `${this.changes.at(-1)!.family}, trace ${describeTrace(trace)}${ends}`
    const missed = { detail, text: `${example} is lost; trace: ${trace.reason?.sentence ?? trace.verdict}` }
    const isFailing = listWorseChecks(this.before.overview, overview).length > 0
    // An earlier loss has failed the check and opened an outage, and this one may just join them.
    const isFirstLoss = this.classified.slice(0, -1).every(({ isLoss }) => !isLoss)
    if (isFirstLoss) this.add('check', isFailing ? undefined : { kind: 'missed-check', ...missed })
    this.add('alert', pages.length > 0 ? undefined : { kind: 'missed-alert', ...missed })
    if (pages.length > 0) this.add('cause', scoreCause(pages, this.changes))
    const outages = overview.outages.filter(
      (outage) => outage.state === 'ongoing' && !this.healthy.outages.some(({ id }) => id === outage.id),
    )
    if (isFirstLoss || outages.length === 0)
      this.add('outage record', outages.length > 0 ? undefined : { kind: 'missed-outage', ...missed })
    const allLost = new Set(state.unanswered).difference(new Set(healthy.unanswered))
    if (outages.length > 0) this.add('victims', scoreVictims(facts, outages, [...allLost]))
    this.add('gate on a loss', scoreGateOnLoss(gate, detail))
  }

  private scoreHarmless({ hasSideLoss }: PacketVerdict, overview: Overview, gate: GateAnswer): void {
    if (hasSideLoss) return
    const before = this.before.overview
    const { family } = this.changes.at(-1)!
    const isPassing = ({ checks }: Overview) =>
      checks.some(({ check, verdict }) => check === 'reachability' && verdict === 'passed')
    const isFailing =
      listWorseChecks(before, overview).includes('reachability') ||
      (isPassing(before) && !isPassing(overview))
    const failure = {
      kind: 'false-check',
      detail: family,
      text: 'check reachability is worse',
    } as const
    this.add('harmless checks', isFailing ? failure : undefined)
    const page = listPages(before.alerts, overview.alerts).find(({ severity }) => severity === 'CRITICAL')
    const falsePage = toAlertFailure('false-page', page)
    this.add('harmless alerts', falsePage && { ...falsePage, detail: `${family}, ${falsePage.detail}` })
    const outage = overview.outages.find(({ id }) => !before.outages.some((other) => other.id === id))
    this.add(
      'harmless outage record',
      outage && { kind: 'false-outage', detail: family, text: outage.summary },
    )
    this.add('harmless gate', scoreHarmlessGate(gate))
  }

  private async scoreTraces({ unanswered }: NetworkState, probes: readonly Probe[]): Promise<void> {
    for (const probe of probes) {
      const answer = await readTrace(this.server, probe)
      // No path of a healthy network drops what another one delivers.
      const verdict = answer.verdict === 'mixed' && this.changes.length === 0 ? 'dropped' : answer.verdict
      const isAnswered = !unanswered.includes(probe)
      this.add(
        'trace',
        scoreTrace(probe, isAnswered, { ...answer, verdict }, hasHiddenEnd(this.trial, probe)),
      )
    }
  }

  /** Picks the same probes in a smaller network, as far as it has them. A trace has no verdict on sizes. */
  private sample(probes: readonly Probe[], purpose: keyof typeof TRACE_SAMPLES): Probe[] {
    const salt = `${purpose} ${this.changes.at(-1)?.summary}`
    const rank = (probe: Probe) => createNamedRandom(this.trial.plan.seed, `${salt} ${probe}`).next()
    return probes
      .filter((probe) => ['ping', 'tcp'].includes(parseProbe(probe).kind))
      .map((probe) => ({ probe, rank: rank(probe) }))
      .sort((a, b) => a.rank - b.rank)
      .slice(0, TRACE_SAMPLES[purpose])
      .map(({ probe }) => probe)
  }

  private add<A extends Aspect>(aspect: A, failure: Failure<A> | undefined): void {
    this.outcomes.push({ aspect, step: this.changes.length, failure: failure as Failure | undefined })
  }
}
