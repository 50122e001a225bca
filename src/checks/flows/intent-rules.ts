import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { parsePrefix } from '../../base/text/net/ip.ts'
import { type EvaluatedRule, RuleEvaluator } from '../../network/expectations/intent/rule-evaluator.ts'
import type { RuleProblem } from '../../network/expectations/intent/rule-parts.ts'
import { labelFlow, type RulePlan, RulePlanner } from '../../network/expectations/intent/rule-plan.ts'
import { selectReachabilityRows } from '../../network/expectations/load-rows.ts'
import { getFact, getTraits } from '../../network/forwarding/stop-traits.ts'
import { getEndpointName } from '../../network/graph/endpoints.ts'
import { viewLoadedNetwork } from '../../network/graph/loaded-network.ts'
import { findPaths } from '../../network/graph/path-model.ts'
import { IdentityCache } from '../../network/memo/identity-cache.ts'
import type { RowSelector } from '../../network/state/network-model.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import type { Diagnosis } from '../../protocol/alerts/diagnosis.ts'
import type { IntentRule } from '../../settings/intent/schema.ts'
import { formatVrfSuffix } from '../../tables/core/event-builder.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { linkTable } from '../../tables/link/link.ts'
import type { CheckTest, FindingPart, TestFinding } from '../engine/types.ts'
import { createTally } from '../reachability/forwarding-paths.ts'
import { diagnoseDrop, isGap, listDistinct, listStopNodes } from '../reachability/stop-diagnosis.ts'
import { isAwaitingData, toUnverifiedPart } from '../reachability/unverified-paths.ts'
import { listLostPairs, toExamplePacket, toFailedFlows } from './failed-flows.ts'
import { applyProbes, describeRefuted, NOT_PROBED, type ProbedRule } from './probe-verdicts.ts'
import { formatTraceKey, type TraceTally, toTraceTally } from './trace-results.ts'

/** A rule that fails on more nodes has one finding for the rest, so that it cannot crowd out other rules. */
const MAX_FINDINGS_PER_RULE = 5

/** Stands in while the rules cannot be read, as when the history is checked without the store. */
export const unreadIntentTest: CheckTest = {
  name: 'Intent',
  needs: [],
  createEvaluator(snapshot, hostnames = snapshot.hostnames) {
    const finding = {
      verdict: 'unknown',
      isAdvisory: true,
      about: {},
      reason: 'the intent cannot be read',
    } as const
    return (hostname) =>
      hostname === hostnames[0] ? { checked: 1, findings: [finding] } : { checked: 0, findings: [] }
  },
}

interface IntentTest extends CheckTest {
  /** Returns the results of the scheduled traces, by `formatTraceKey`. */
  tallyTraces(snapshot: NetworkState): Map<string, TraceTally>
}

/** Only a test that has rules can tell of the scheduled traces. */
export const isIntentTest = (test: CheckTest): test is IntentTest => 'tallyTraces' in test

/** Checks the declared `reach` and `never` rules. */
export function createIntentTest(declared: readonly IntentRule[]): CheckTest | IntentTest {
  const rules = declared.filter(({ kind }) => kind !== 'anycast')
  const test = { name: unreadIntentTest.name, needs: [] }
  if (rules.length === 0) return { ...test, createEvaluator: () => () => ({ checked: 0, findings: [] }) }
  const tallies = new IdentityCache<NetworkState, Map<string, TraceTally>>()
  return {
    ...test,
    tallyTraces: (snapshot) => tallies.get(snapshot, () => tallyTraces(evaluateRules(snapshot, rules))),
    selectRows: (snapshot, selector) => selectIntentRows(snapshot, selector, rules),
    createEvaluator(snapshot, hostnames = snapshot.hostnames) {
      const selected = new Set(hostnames.filter((hostname) => snapshot.hasAgent(hostname)))
      const checked = new Map<string | undefined, number>()
      const results = evaluateRules(snapshot, rules)
      tallies.set(snapshot, tallyTraces(results))
      const findings = results.flatMap((evaluated) => {
        const [anchor] = listRuleHosts(evaluated).filter((hostname) => selected.has(hostname))
        checked.set(anchor, (checked.get(anchor) ?? 0) + evaluated.pairs)
        const isAll = selected.size === snapshot.hostCount
        return listFindings(
          evaluated,
          selected,
          anchor ?? (isAll ? [...selected].sort(naturalCompare)[0] : undefined),
          snapshot,
        ).map((one) => softenTrace(evaluated, one))
      })
      const byHost = Map.groupBy(findings, ([hostname]) => hostname)
      return (hostname) => ({
        checked: checked.get(hostname) ?? 0,
        findings: (byHost.get(hostname) ?? []).map(([, finding]) => finding),
      })
    },
  }
}

function tallyTraces(results: readonly ProbedRule[]): Map<string, TraceTally> {
  const traces = results.filter(({ rule }) => rule.trace)
  return new Map(
    traces.map((one) => [
      formatTraceKey(one.rule.name, one.rule.since),
      toTraceTally(one, explainIncomplete(one)),
    ]),
  )
}

/** The routes decide which addresses are solved, and those decide which neighbors are needed. */
export async function selectIntentRows(
  small: NetworkState,
  selector: RowSelector,
  rules: readonly IntentRule[],
): Promise<NetworkState> {
  const listPrefixes = (some: readonly IntentRule[]) =>
    some.flatMap(({ targets }) => targets.filter((item) => parsePrefix(item)))
  const needs = {
    prefixes: listPrefixes(rules),
    ranges: listPrefixes(rules.filter(({ kind }) => kind === 'never')),
  }
  const routed = await selectReachabilityRows(small, selector, needs)
  const planner = new RulePlanner(routed, viewLoadedNetwork(routed))
  const ips = new Set<string>()
  const macs = new Set<string>()
  for (const rule of rules) {
    const { sources, destinations, entrances, traces = [], endpoints = [] } = planner.plan(rule)
    const translated = entrances.map(({ destination }) => destination)
    for (const { ip } of [...sources, ...destinations, ...entrances, ...translated]) ips.add(ip)
    for (const ip of endpoints) ips.add(ip)
    for (const { source, destination } of traces) {
      if (rule.vlan === undefined) ips.add(destination.ip)
      else {
        macs.add(destination.ip)
        // Replies and locked ports depend on where the bridges have learned the sender.
        for (const { row } of routed.rows(linkTable, source.hostname) ?? []) macs.add(String(row.macAddress))
      }
    }
  }
  return selectReachabilityRows(routed, selector, { ...needs, ips: [...ips], macs: [...macs] })
}

/** @param snapshot has the rows of `selectIntentRows` */
export function planRules(snapshot: NetworkState, rules: readonly IntentRule[]): RulePlan[] {
  const planner = rules.length > 0 && new RulePlanner(snapshot, findPaths(snapshot).network)
  return planner ? rules.map((rule) => planner.plan(rule)) : []
}

export function evaluateRules(snapshot: NetworkState, rules: readonly IntentRule[]): ProbedRule[] {
  const plans = planRules(snapshot, rules)
  const evaluator = new RuleEvaluator(snapshot, findPaths(snapshot), plans)
  return plans.map((plan) => applyProbes(snapshot, evaluator.evaluate(plan)))
}

/** A scheduled trace that is unknown says so in its own result. */
function softenTrace({ rule }: RulePlan, [hostname, finding]: HostFinding): HostFinding {
  const { listParts: _, ...plain } = finding
  const isSoft = rule.trace && finding.verdict === 'unknown' && !finding.cutShortBy
  return [hostname, isSoft ? { ...plain, isAdvisory: true } : finding]
}

const listRuleHosts = ({ sources, destinations }: RulePlan) => [
  ...sources.map(({ hostname }) => hostname),
  ...destinations.flatMap(({ owner }) => owner?.hostname ?? []),
]

/** Across a gap, a rule for pings is unknown instead. */
const isPartlySeen = ({ protocol }: IntentRule, { isAcrossGap, isBypassOnly }: RuleProblem): boolean =>
  isBypassOnly ?? (protocol !== undefined && isAcrossGap === true)

type HostFinding = readonly [hostname: string, finding: TestFinding]

/**
 * @param selected the checked hosts. A problem elsewhere is reported on one that it affects.
 * @param anchor takes what concerns the rule as a whole
 */
function listFindings(
  evaluated: ProbedRule,
  selected: ReadonlySet<string>,
  anchor: string | undefined,
  snapshot: NetworkState,
): HostFinding[] {
  const { rule, gaps, skipped, problems, refuted = [] } = evaluated
  const findHost = ({ culprit = '', example, listSources, listDestinations }: RuleProblem) =>
    [culprit, example.source.hostname].find((name) => selected.has(name)) ??
    [...listSources(), ...listDestinations().flatMap(({ owner }) => owner ?? [])].find(({ hostname }) =>
      selected.has(hostname),
    )?.hostname
  const findings = [
    ...Map.groupBy(problems, (one) => isPartlySeen(rule, one) || one.verdict).values(),
  ].flatMap((alike) => {
    const byHost = Map.groupBy(alike, findHost)
    const hosts = [...byHost.keys()].filter((name) => name !== undefined).sort(naturalCompare)
    return hosts.slice(0, MAX_FINDINGS_PER_RULE).map((hostname, i): HostFinding => {
      const grouped = i === MAX_FINDINGS_PER_RULE - 1 ? hosts.slice(i) : [hostname]
      return [
        hostname,
        toRuleFinding(
          evaluated,
          grouped.flatMap((name) => byHost.get(name)!),
          snapshot,
        ),
      ]
    })
  })
  const remark = refuted[0] ? describeRefuted(refuted[0]) : evaluated.probes?.length === 0 && NOT_PROBED
  if (remark && anchor !== undefined) {
    const reason = `rule ${labelFlow(evaluated)}: ${remark}`
    findings.push([
      anchor,
      { verdict: 'unknown', isAdvisory: true, about: { example: 'probes', rule: rule.name }, reason },
    ])
  }
  const reason = explainIncomplete(evaluated)
  if (reason === undefined || anchor === undefined) return findings
  const cutShortBy = skipped.length > 0 ? 'deadline' : gaps.some(({ isLimit }) => isLimit) && 'limit'
  const unknown = {
    verdict: 'unknown',
    about: { rule: rule.name },
    reason: `rule ${rule.name}: ${reason}`,
  } as const
  const listParts = () => listGapParts(evaluated, reason, snapshot)
  return [...findings, [anchor, { ...unknown, listParts, ...(cutShortBy && { cutShortBy }) }]]
}

/** Returns why some pairs of a rule were not followed, if any. */
export function explainIncomplete({ gaps, skipped, pairs, problems }: EvaluatedRule): string | undefined {
  const isEmpty = pairs === 0 && problems.length === 0
  const limits = gaps.filter(({ isLimit }) => isLimit)
  const [first, ...others] = new Set([...limits, ...gaps].map(({ reason }) => reason))
  const gap = first && `${first}${others.length > 0 ? ` (and ${others.length} more)` : ''}`
  return skipped.length > 0
    ? 'not all targets were checked in time'
    : (gap ?? (isEmpty ? 'it has no pair of a source and another target' : undefined))
}

/** A node without current data has an alert of its own, and may have an address in any prefix. */
function listGapParts({ rule, gaps }: RulePlan, reason: string, snapshot: NetworkState): FindingPart[] {
  const isUnread = (name: string) =>
    snapshot.hasAgent(name) && snapshot.explainUnknownPeer([linkTable, addressTable], name) !== undefined
  const own = gaps.filter(({ item }) => !(parsePrefix(item) ? snapshot.hostnames : [item]).some(isUnread))
  if (own.length === 0 && gaps.length > 0) return []
  const from = own.flatMap(({ item }) => (snapshot.hasAgent(item) || parsePrefix(item) ? item : []))
  const doubt = rule.kind === 'reach' && from.length > 0 ? { from, to: [] } : undefined
  return [toUnverifiedPart(rule.name, `rule ${rule.name}: ${own[0]?.reason ?? reason}`, doubt)]
}

function toRuleFinding(
  plan: EvaluatedRule,
  problems: readonly RuleProblem[],
  snapshot: NetworkState,
): TestFinding {
  const { rule } = plan
  const { name, kind } = rule
  const { verdict, reason, stop, example } = problems[0]!
  const { source, destination } = example
  // With ECMP, the same pairs can end in several places.
  const byPairs = new Map(
    problems.map((one) => [
      `${getEndpointName(one.example.source)} ${one.example.destination.ip}`,
      one.pairs,
    ]),
  )
  const about = {
    pairs: String(byPairs.values().reduce((sum, count) => sum + count, 0)),
    example: `${getEndpointName(source)} to ${destination.ip}${formatVrfSuffix(source.vrf)}`,
    rule: name,
  }
  const claim = `${getEndpointName(source)} must ${kind === 'never' ? 'never ' : ''}reach ${destination.target}${rule.vlan === undefined ? '' : ` in VLAN ${rule.vlan}`}`
  const isAdvisory =
    rule.kind === 'never'
      ? problems.every((one) => isPartlySeen(rule, one))
      : isPartlySeen(rule, problems[0]!)
  const more = problems.some((other) => other.reason !== reason) ? ' (and similar)' : ''
  return {
    verdict,
    about,
    reason: `rule ${rule.protocol ? labelFlow(plan) : name}: ${claim}: ${reason}${more}`,
    namedNodes: [...listStopNodes(stop), ...destination.attached.map(({ hostname }) => hostname)],
    examplePath: {
      from: getEndpointName(source),
      to: problems[0]!.entrance ?? destination.ip,
      vrf: source.vrf,
      ...toExamplePacket(rule, problems[0]),
    },
    listPairs: () => problems.flatMap((one) => listLostPairs(plan, one)),
    ...(problems.some(({ stop }) => stop && getTraits(stop).awaitsPoll) && { isPending: true }),
    ...(isAdvisory && { isAdvisory: true }),
    ...(problems.some((one) => one.isLimit) && { cutShortBy: 'limit' }),
    ...(problems.some(({ stop }) => stop && getTraits(stop).isCutShort) && { cutShortBy: 'deadline' }),
    // Without it, an unknown finding keeps the rule's condition open.
    ...(stop &&
      (verdict === 'failed' || isPartlySeen(rule, problems[0]!)) && { pathStop: { code: stop.reason.code } }),
    listParts: () =>
      problems.flatMap((one) =>
        isAwaitingData(one.stop) || isPartlySeen(rule, one) ? [] : toRulePart(plan, one, snapshot),
      ),
  }
}

function toRulePart(plan: EvaluatedRule, problem: RuleProblem, snapshot: NetworkState): FindingPart {
  const { rule } = plan
  const { stop, example, culprit: hostname = example.source.hostname } = problem
  const { target } = example.destination
  const part = {
    hostname,
    subject: `${rule.name} ${target}`,
    finding: toRuleFinding(plan, [problem], snapshot),
  }
  const to = listDistinct(
    problem.listDestinations().flatMap(({ owner, host }) => owner?.hostname ?? host?.name ?? []),
  )
  const from = listDistinct(problem.listSources().map(getEndpointName))
  const loss = plan.traces ? { from, to: [target] } : { from, to, ...(to.length === 0 && { prefix: target }) }
  if (problem.verdict === 'unknown') {
    const doubt = rule.kind === 'reach' ? { from, to: to.length > 0 ? to : [target] } : undefined
    return { ...part, ...toUnverifiedPart(rule.name, part.finding.reason, doubt) }
  }
  const flows = [rule.name]
  if (problem.probe) {
    const title = `${labelFlow(plan)}: ${problem.reason}`
    const lost = { from, to: to.length > 0 ? to : [target] }
    const diagnosis: Diagnosis =
      problem.probe === 'refused'
        ? { kind: 'other', title, signatures: flows }
        : { kind: 'probe', title, isUnanswered: true, loss: lost, flows, hasPorts: true }
    const server = problem.probe === 'refused' && example.destination.owner?.hostname
    return { ...part, hostname: server || hostname, subject: `${part.subject} ${problem.probe}`, diagnosis }
  }
  if (rule.kind === 'never' || !stop) return { ...part, diagnosis: { kind: 'other', signatures: flows } }
  if (rule.protocol) {
    const { subject, ...found } = createTally(snapshot).describePart(toFailedFlows(plan, problem, stop))
    const blamed = getFact(stop, 'hostname')
    return {
      ...part,
      ...found,
      hostname: snapshot.hasAgent(blamed) ? blamed : hostname,
      subject: `${rule.name} ${subject}`,
    }
  }
  if (isGap(stop, snapshot))
    return {
      ...part,
      diagnosis: { kind: 'host-gap', loss, flows, gap: { target, nodes: [hostname], origins: to } },
    }
  const drop = diagnoseDrop(stop)
  return {
    ...part,
    ...drop,
    subject: `${rule.name} ${drop.subject}`,
    diagnosis: { ...drop.diagnosis, loss, flows },
  }
}
