import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import { formatShortList } from '../../base/text/format/short-list.ts'
import { Baseline, formatLossId, type Loss } from '../../network/expectations/baseline.ts'
import { toPathSource, toRouterKey } from '../../network/expectations/baseline-keys.ts'
import { selectReachabilityRows } from '../../network/expectations/load-rows.ts'
import type { PrefixFate } from '../../network/expectations/prefix-fates.ts'
import { getFirstAddress, type VrfPrefix } from '../../network/expectations/route-holdings.ts'
import {
  compareExpectedRoutes,
  type ExpectedRoute,
  listNewDiscards,
  type NewDiscard,
} from '../../network/expectations/route-losses.ts'
import { getExampleAddress, RoutePathFollower } from '../../network/expectations/route-paths.ts'
import type { LagDetector } from '../../network/forwarding/lag-detector.ts'
import { ROUTING_TABLES } from '../../network/forwarding/network-tables.ts'
import { getTraits } from '../../network/forwarding/stop-traits.ts'
import { findPaths, type NetworkPaths } from '../../network/graph/path-model.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { formatVrfSuffix } from '../../tables/core/event-builder.ts'
import { toFinding, toUnknownOutcome } from '../engine/row-tests.ts'
import type { CheckTest, TestFinding } from '../engine/types.ts'
import { listTableFindings } from './lost-tables.ts'
import { type RouteProblem, toRouteParts } from './route-parts.ts'
import { listStopNodes } from './stop-diagnosis.ts'
import { listWithdrawalFindings } from './withdrawals.ts'

/** A node's first few prefixes are separate findings, so that an old one does not hide a new one. */
export const MAX_LISTED_PREFIXES = 5

/** Checks that the routers still forward the prefixes in the baseline. */
export const expectedRoutesTest: CheckTest = {
  name: 'Expected Routes',
  // A prefix that is lost everywhere fails on its origin, whose agent is often silent too.
  needs: [],
  selectRows: selectReachabilityRows,
  createEvaluator(snapshot, hostnames = snapshot.hostnames) {
    const baseline = Baseline.of(snapshot.baseline)
    if (baseline.isUnreadable)
      return () => toUnknownOutcome('the baseline is damaged, or from a later release')
    const others = [...baseline.list('table'), ...baseline.list('announcement')]
    if (baseline.prefixes.length + others.length === 0) return () => ({ checked: 0, findings: [] })
    const paths = findPaths(snapshot)
    const routes = compareExpectedRoutes(snapshot, paths, baseline)
    const loopbacks = new Set(paths.endpoints.routers.map(({ ip, vrf }) => `${vrf} ${ip}`))
    const follower = new RoutePathFollower(snapshot, paths)
    const problems = [
      ...routes.flatMap((route) => listProblems(route, snapshot, baseline, loopbacks)),
      ...routes.flatMap((route) => listPathProblems(route, follower)),
      ...listNewDiscards(snapshot, paths, baseline).map((discard) => toDiscardProblem(discard, paths)),
    ]
    const lag = paths.network.createLagDetector(snapshot)
    const findings = groupProblems(
      problems.map((problem) => doubtLagging(problem, lag)),
      new Set(hostnames),
      snapshot,
    )
    for (const [hostname, finding] of [
      ...listWithdrawalFindings(snapshot, paths.network, baseline),
      ...listTableFindings(snapshot, paths.network, baseline, new Set(hostnames)),
    ])
      findings.set(hostname, [finding, ...(findings.get(hostname) ?? [])])
    const groups = [
      ...Map.groupBy([...routes, ...others.map(([, expected]) => expected)], ({ sources }) => sources),
    ]
    return (hostname) => {
      const checked = groups.reduce(
        (sum, [sources, { length }]) => sum + (sources.has(hostname) ? length : 0),
        0,
      )
      const unknown = checked > 0 ? snapshot.explainStale(ROUTING_TABLES, hostname) : undefined
      const own = findings.get(hostname) ?? []
      return unknown === undefined
        ? { checked, findings: own }
        : { checked: 0, findings: [...own, toFinding({ unknown })] }
    }
  },
}

function doubtLagging(problem: RouteProblem, lag: LagDetector): RouteProblem {
  const { stop, culprit, prefix } = problem
  const doubted = stop && lag.doubt(culprit, stop, getExampleAddress(prefix))
  return doubted === stop
    ? problem
    : { ...problem, code: 'unknown', reason: doubted!.reason.sentence, stop: doubted }
}

const describePrefix = ({ vrf, prefix }: VrfPrefix) =>
  `${prefix.length === 0 ? `the default route ${prefix.text}` : prefix.text}${formatVrfSuffix(vrf)}`

/** @param loopbacks as `<vrf> <ip>` */
function listProblems(
  route: ExpectedRoute,
  snapshot: NetworkState,
  baseline: Baseline,
  loopbacks: ReadonlySet<string>,
): RouteProblem[] {
  const { key, vrf, prefix, missing, origins } = route
  if (missing.size === 0) return []
  // `Forwarding Paths` follows the pairs with a loopback, and knows better where they fail.
  const ip = getFirstAddress(prefix)
  const paired =
    prefix.isHost && loopbacks.has(`${vrf} ${ip}`) ? baseline.getSources(toRouterKey(ip)) : undefined
  const listNodes = (...fates: Exclude<PrefixFate, 'routed'>[]) =>
    fates.flatMap((fate) => missing.get(fate) ?? []).sort(naturalCompare)
  const lost = listNodes('lost', 'default').filter(
    (node) => !paired?.has(node) || missing.get('default')?.includes(node),
  )
  const unknown = listNodes('unknown')
  const toProblem = (code: RouteProblem['code'], nodes: readonly string[], reason: string) => {
    // A prefix that several nodes lack is not getting out.
    const origin = nodes.length > 1 ? origins.find((hostname) => snapshot.hasAgent(hostname)) : undefined
    return nodes.length > 0
      ? [{ key, vrf, prefix, code, nodes, reason, origins, culprit: origin ?? nodes[0]! }]
      : []
  }
  const leaves = missing.has('lost') ? '' : '; only a shorter route out of the monitored network remains'
  return [
    ...toProblem(
      'lost',
      lost,
      `${describePrefix(route)} is no longer reachable from ${formatShortList(lost)}${leaves}`,
    ),
    ...toProblem(
      'unverified',
      listNodes('unverified'),
      `the route for ${describePrefix(route)} is gone, and a shorter one crosses a router without an agent`,
    ),
    ...toProblem(
      'unknown',
      unknown,
      `the route for ${describePrefix(route)} is gone, and a shorter one leads to a node without current data`,
    ),
  ]
}

function listPathProblems(route: ExpectedRoute, follower: RoutePathFollower): RouteProblem[] {
  const { key, vrf, prefix, sources, missing, origins } = route
  const reported = new Set([...missing.values()].flat())
  const failures = (follower.follow(route, sources)?.failures ?? []).flatMap((failure) => {
    const nodes = failure.nodes.filter((node) => !reported.has(node))
    return nodes.length > 0 ? { ...failure, nodes } : []
  })
  if (failures.length === 0) return []
  const nodes = failures.flatMap((failure) => failure.nodes).sort(naturalCompare)
  const reason = `${describePrefix(route)} no longer works from ${formatShortList(nodes)}: ${failures[0]!.reason}`
  const { culprit = nodes[0]!, stop } = failures[0]!
  return [{ key, vrf, prefix, code: 'astray', nodes, reason, origins, culprit, stop }]
}

function toDiscardProblem(
  { hostname, within, ...discard }: NewDiscard,
  { network }: NetworkPaths,
): RouteProblem {
  const { type } = network.getRoutes(hostname)!.find(discard.vrf, discard.prefix)!
  const reason = `a new ${type} route for ${describePrefix(discard)} on ${hostname} discards a part of ${within}`
  return { ...discard, code: 'discarded', culprit: hostname, nodes: [hostname], reason, origins: [] }
}

/** @param selected the checked hosts. A problem elsewhere is reported on one that it affects. */
function groupProblems(
  problems: readonly RouteProblem[],
  selected: ReadonlySet<string>,
  snapshot: NetworkState,
): Map<string | undefined, TestFinding[]> {
  const findHost = ({ culprit, nodes }: RouteProblem) =>
    [culprit, ...nodes].find((name) => selected.has(name))
  // Default routes first.
  const sorted = problems.toSorted(
    (a, b) => a.prefix.length - b.prefix.length || naturalCompare(a.key.text, b.key.text),
  )
  const toFindings = (all: readonly RouteProblem[]) =>
    [...Map.groupBy(all, ({ code }) => code).values()].flatMap((group) => {
      const listed = group.length > MAX_LISTED_PREFIXES + 1 ? MAX_LISTED_PREFIXES : group.length
      const parts = [...group.slice(0, listed).map((problem) => [problem]), group.slice(listed)]
      return parts
        .filter(({ length }) => length > 0)
        .map((some) => ({
          ...toRouteFinding(some),
          listParts: () => toRouteParts(some, toRouteFinding, snapshot),
        }))
    })
  return new Map([...Map.groupBy(sorted, findHost)].map(([hostname, all]) => [hostname, toFindings(all)]))
}

function toRouteFinding(problems: readonly RouteProblem[]): TestFinding {
  const { code, vrf, prefix, nodes, reason, stop } = problems[0]!
  const isPending = problems.some(({ stop }) => stop && getTraits(stop).awaitsPoll)
  const isSingle = problems.length === 1
  const to = getExampleAddress(prefix)
  const about = {
    prefix: isSingle ? `${prefix.text}${formatVrfSuffix(vrf)}` : `other ${code}`,
    pairs: String(problems.reduce((sum, problem) => sum + problem.nodes.length, 0)),
    example: `${nodes[0]} to ${to}${formatVrfSuffix(vrf)}`,
  }
  const finding = {
    reason: isSingle
      ? reason
      : `${reason} (and ${pluralize(problems.length - 1, 'more prefix', 'more prefixes')})`,
    namedNodes: [...listStopNodes(stop), ...nodes],
    examplePath: { from: nodes[0]!, to, vrf },
  }
  if (code === 'unknown') return { verdict: 'unknown', about, ...finding, ...(isPending && { isPending }) }
  // The ID hashes the prefixes and nodes, so that it cannot accept a loss that the operator has not seen.
  const lossId = formatLossId(`${code} ${problems.map((problem) => `${problem.key.text} ${problem.nodes}`)}`)
  const toSources = (hostname: string) =>
    code === 'discarded'
      ? hostname
      : code === 'astray'
        ? toPathSource(hostname)
        : [hostname, toPathSource(hostname)]
  const listLosses = () => problems.map((problem): Loss => [problem.key, problem.nodes.flatMap(toSources)])
  return {
    verdict: code === 'unverified' ? 'unknown' : 'failed',
    about: { ...about, lossId },
    ...finding,
    listLosses,
  }
}
