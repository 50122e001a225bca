import type { IntentRule } from '../../contracts/settings/intent.ts'
import { RuleEvaluator, type RuleResult } from '../../network/expectations/intent/rule-evaluator.ts'
import type { RuleProblem } from '../../network/expectations/intent/rule-parts.ts'
import { type RulePlan, RulePlanner } from '../../network/expectations/intent/rule-plan.ts'
import { selectReachabilityRows } from '../../network/expectations/load-rows.ts'
import { getEndpointName } from '../../network/graph/endpoints.ts'
import { viewLoadedNetwork } from '../../network/graph/loaded-network.ts'
import { findPaths } from '../../network/graph/path-model.ts'
import type { RowSelector } from '../../network/state/network-model.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { formatVrfSuffix } from '../../tables/core/event-builder.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { linkTable } from '../../tables/link/link.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { parsePrefix } from '../../text/net/ip.ts'
import type { CheckTest, FindingPart, TestFinding } from '../engine/types.ts'
import { diagnoseDrop, isGap, listDistinct, listStopNodes } from './stop-diagnosis.ts'
import { isAwaitingData, toUnverifiedPart } from './unverified-paths.ts'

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

/** Checks the declared `reach` and `never` rules. */
export function createIntentTest(declared: readonly IntentRule[]): CheckTest {
  const rules = declared.filter(({ kind }) => kind !== 'anycast')
  const test = { name: unreadIntentTest.name, needs: [] }
  if (rules.length === 0) return { ...test, createEvaluator: () => () => ({ checked: 0, findings: [] }) }
  return {
    ...test,
    selectRows: (snapshot, selector) => selectIntentRows(snapshot, selector, rules),
    createEvaluator(snapshot, hostnames = snapshot.hostnames) {
      const selected = new Set(hostnames.filter((hostname) => snapshot.hasAgent(hostname)))
      const checked = new Map<string | undefined, number>()
      const findings = judgeRules(snapshot, rules).flatMap((judged) => {
        const [anchor] = listRuleHosts(judged).filter((hostname) => selected.has(hostname))
        checked.set(anchor, (checked.get(anchor) ?? 0) + judged.pairs)
        const isAll = selected.size === snapshot.hostCount
        return listFindings(
          judged,
          selected,
          anchor ?? (isAll ? [...selected].sort(naturalCompare)[0] : undefined),
          snapshot,
        )
      })
      const byHost = Map.groupBy(findings, ([hostname]) => hostname)
      return (hostname) => ({
        checked: checked.get(hostname) ?? 0,
        findings: (byHost.get(hostname) ?? []).map(([, finding]) => finding),
      })
    },
  }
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
  for (const rule of rules) {
    const { sources, destinations, entrances } = planner.plan(rule)
    const translated = entrances.map(({ destination }) => destination)
    for (const { ip } of [...sources, ...destinations, ...entrances, ...translated]) ips.add(ip)
  }
  return selectReachabilityRows(routed, selector, { ...needs, ips: [...ips] })
}

export type JudgedRule = RulePlan & RuleResult

/** @param snapshot has the rows of `selectIntentRows` */
export function judgeRules(snapshot: NetworkState, rules: readonly IntentRule[]): JudgedRule[] {
  const paths = findPaths(snapshot)
  const planner = new RulePlanner(snapshot, paths.network)
  const plans = rules.map((rule) => planner.plan(rule))
  const evaluator = new RuleEvaluator(snapshot, paths, plans)
  return plans.map((plan) => ({ ...plan, ...evaluator.evaluate(plan) }))
}

const listRuleHosts = ({ sources, destinations }: RulePlan) => [
  ...sources.map(({ hostname }) => hostname),
  ...destinations.flatMap(({ owner }) => owner?.hostname ?? []),
]

type HostFinding = readonly [hostname: string, finding: TestFinding]

/**
 * @param selected the checked hosts. A problem elsewhere is reported on one that it affects.
 * @param anchor takes what concerns the rule as a whole
 */
function listFindings(
  judged: JudgedRule,
  selected: ReadonlySet<string>,
  anchor: string | undefined,
  snapshot: NetworkState,
): HostFinding[] {
  const { rule, gaps, skipped, pairs, problems } = judged
  const findHost = ({ culprit = '', example, listSources, listDestinations }: RuleProblem) =>
    [culprit, example.source.hostname].find((name) => selected.has(name)) ??
    [...listSources(), ...listDestinations().flatMap(({ owner }) => owner ?? [])].find(({ hostname }) =>
      selected.has(hostname),
    )?.hostname
  const findings = [...Map.groupBy(problems, ({ verdict }) => verdict).values()].flatMap((alike) => {
    const byHost = Map.groupBy(alike, findHost)
    const hosts = [...byHost.keys()].filter((name) => name !== undefined).sort(naturalCompare)
    return hosts.slice(0, MAX_FINDINGS_PER_RULE).map((hostname, i): HostFinding => {
      const covered = i === MAX_FINDINGS_PER_RULE - 1 ? hosts.slice(i) : [hostname]
      return [
        hostname,
        toRuleFinding(
          rule,
          covered.flatMap((name) => byHost.get(name)!),
          snapshot,
        ),
      ]
    })
  })
  const isEmpty = pairs === 0 && problems.length === 0
  const limits = gaps.filter(({ isLimit }) => isLimit)
  const [first, ...others] = new Set([...limits, ...gaps].map(({ reason }) => reason))
  const gap = first && `${first}${others.length > 0 ? ` (and ${others.length} more)` : ''}`
  const reason =
    skipped.length > 0
      ? 'not all targets were checked in time'
      : (gap ?? (isEmpty ? 'it has no pair of a source and another target' : undefined))
  if (reason === undefined || anchor === undefined) return findings
  const cutShortBy = skipped.length > 0 ? 'deadline' : limits.length > 0 && 'limit'
  const unknown = {
    verdict: 'unknown',
    about: { rule: rule.name },
    reason: `rule ${rule.name}: ${reason}`,
  } as const
  const listParts = () => listGapParts(judged, reason, snapshot)
  return [...findings, [anchor, { ...unknown, listParts, ...(cutShortBy && { cutShortBy }) }]]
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
  rule: IntentRule,
  problems: readonly RuleProblem[],
  snapshot: NetworkState,
): TestFinding {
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
  const claim = `${getEndpointName(source)} must ${kind === 'never' ? 'never ' : ''}reach ${destination.target}`
  const more = problems.some((other) => other.reason !== reason) ? ' (and similar)' : ''
  return {
    verdict,
    about,
    reason: `rule ${name}: ${claim}: ${reason}${more}`,
    namedNodes: [...listStopNodes(stop), ...destination.attached.map(({ hostname }) => hostname)],
    examplePath: {
      from: getEndpointName(source),
      to: problems[0]!.entrance ?? destination.ip,
      vrf: source.vrf,
    },
    ...(problems.some((one) => one.stop?.reason.code === 'not-sampled') && { isPending: true }),
    ...(problems.some((one) => one.isLimit) && { cutShortBy: 'limit' }),
    ...(problems.some((one) => one.stop?.reason.code === 'not-read') && { cutShortBy: 'deadline' }),
    // Without it, an unknown finding keeps the rule's condition open.
    ...(stop && verdict === 'failed' && { pathStop: { code: stop.reason.code } }),
    listParts: () =>
      problems.flatMap((one) => (isAwaitingData(one.stop) ? [] : toRulePart(rule, one, snapshot))),
  }
}

function toRulePart(rule: IntentRule, problem: RuleProblem, snapshot: NetworkState): FindingPart {
  const { stop, example, culprit: hostname = example.source.hostname } = problem
  const { target } = example.destination
  const part = {
    hostname,
    subject: `${rule.name} ${target}`,
    finding: toRuleFinding(rule, [problem], snapshot),
  }
  const to = listDistinct(
    problem.listDestinations().flatMap(({ owner, host }) => owner?.hostname ?? host?.name ?? []),
  )
  const from = listDistinct(problem.listSources().map(getEndpointName))
  const loss = { from, to, ...(to.length === 0 && { prefix: target }) }
  if (problem.verdict === 'unknown') {
    const doubt = rule.kind === 'reach' ? { from, to: to.length > 0 ? to : [target] } : undefined
    return { ...part, ...toUnverifiedPart(rule.name, part.finding.reason, doubt) }
  }
  if (rule.kind === 'never' || !stop)
    return { ...part, diagnosis: { kind: 'other', signatures: [rule.name] } }
  if (isGap(stop, snapshot))
    return { ...part, diagnosis: { kind: 'host-gap', loss, gap: { target, nodes: [hostname], origins: to } } }
  const drop = diagnoseDrop(stop)
  return { ...part, ...drop, subject: `${rule.name} ${drop.subject}`, diagnosis: { ...drop.diagnosis, loss } }
}
