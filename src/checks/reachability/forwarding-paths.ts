import { EvaluationContext } from '../../network/evaluate/context.ts'
import { Deadline } from '../../network/evaluate/deadline.ts'
import { recallAgentless } from '../../network/expectations/agentless-endpoints.ts'
import { observeAgentless } from '../../network/expectations/agentless-observer.ts'
import { Baseline, formatLossId, type Loss, NO_SOURCES } from '../../network/expectations/baseline.ts'
import { getSourceHost, qualifySource } from '../../network/expectations/baseline-keys.ts'
import { hasRuleFeed } from '../../network/expectations/discarding-rules.ts'
import { HostCensus } from '../../network/expectations/host-census.ts'
import { observeHostPorts } from '../../network/expectations/host-port-observer.ts'
import { selectReachabilityRows } from '../../network/expectations/load-rows.ts'
import { listMissingHosts, type MissingHost } from '../../network/expectations/missing-hosts.ts'
import { MAX_REENTRIES } from '../../network/forwarding/gaps.ts'
import { findEndpoints } from '../../network/graph/endpoints.ts'
import { findPaths } from '../../network/graph/path-model.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { linkTable } from '../../tables/link/link.ts'
import { WHOLE_NETWORK } from '../engine/evaluate.ts'
import { toFinding, toUnknownOutcome } from '../engine/row-tests.ts'
import type { CheckTest, TestFinding } from '../engine/types.ts'
import { CulpritTally } from './culprits.ts'
import { evaluateGateways, standsForNode } from './gateways.ts'
import { findHiddenInternet } from './hidden-internet.ts'
import { groupHosts } from './host-expectations.ts'
import { evaluateNewDiscards } from './new-discards.ts'
import type { PairContext } from './pair-context.ts'
import { createObserver } from './pair-context.ts'
import { evaluateGroups } from './pair-evaluation.ts'
import { groupFurtherAddresses, groupOthers } from './pair-expectations.ts'
import type { PairGroup } from './pair-groups.ts'
import { CONVERGENCE_TIME_MS } from './required-pairs.ts'
import { groupRouters } from './router-expectations.ts'

/** The result is then cut short, before the whole query is canceled. The next one goes on from there. */
const MAX_DURATION_MS = 15_000

/** These limits last in a healthy network, so they make the result unknown without a lost coverage alert. */
export const LIMIT_REASONS = {
  gaps: `over ${MAX_REENTRIES} gateways have no agent, so the paths across them are not checked`,
  prefixes: 'it has too many outside prefixes, so the filters and replies of the longest are not checked',
  hosts:
    'there are more hosts without an agent than can be watched, so the loss of the others is not checked',
  rules: 'its rules that drop addresses count as a block list, so a new one for the outside is not checked',
}

/** Computes, both ways, whether loopbacks, VTEPs, gateways and hosts reach each other. */
export const forwardingTest: CheckTest = {
  name: 'Forwarding Paths',
  needs: [linkTable, addressTable],
  settleMs: CONVERGENCE_TIME_MS,
  selectRows: selectReachabilityRows,
  createEvaluator(snapshot, hostnames = snapshot.hostnames) {
    const tally = evaluatePairs(snapshot)
    const baseline = Baseline.of(snapshot.baseline)
    const selected = new Set(hostnames)
    const skipped = tally.isComplete
      ? []
      : toUnknownOutcome('some pairs were not evaluated in time', 'deadline').findings
    const evaluatePaths = tally.createEvaluator(selected)
    const missing = listMissingHosts(snapshot, findPaths(snapshot).network, baseline)
    const byHost = Map.groupBy(missing, ({ hostname }) => hostname)
    const hidden = findHiddenInternet(snapshot, baseline)
    const limits = Map.groupBy(listLimits(snapshot, tally, hostnames), ({ hostname }) => hostname)
    return (hostname) => {
      const { findings, ...counts } = evaluatePaths(hostname)
      const lost = (byHost.get(hostname) ?? []).map(toMissingHostFinding)
      if (hidden.has(hostname)) lost.push(hidden.get(hostname)!)
      const limited = (limits.get(hostname) ?? []).map(({ reason }) =>
        toFinding({ unknown: reason }, WHOLE_NETWORK),
      )
      return { ...counts, findings: [...findings, ...lost, ...skipped, ...limited] }
    }
  },
}

/** Lists the limits that are reached, each with a checked host to report it on. */
function listLimits(
  snapshot: NetworkState,
  tally: CulpritTally,
  hostnames: readonly string[],
): { readonly reason: string; readonly hostname: string }[] {
  const baseline = Baseline.of(snapshot.baseline)
  const selected = new Set(hostnames)
  const behindGap = tally.leftOut.values().find((hostname) => selected.has(hostname))
  const hasOutside = baseline.list('outside').length > 0
  const nodesByLimit = {
    gaps: behindGap === undefined ? [] : [behindGap],
    prefixes: [...new Set(baseline.boundedExits)],
    hosts: snapshot.keep(HostCensus).isFull(snapshot) ? hostnames.slice(0, 1) : [],
    rules: hasOutside ? hostnames.filter((hostname) => hasRuleFeed(snapshot, hostname)) : [],
  }
  return Object.entries(nodesByLimit).flatMap(([limit, nodes]) =>
    nodes.map((hostname) => ({ reason: LIMIT_REASONS[limit as keyof typeof nodesByLimit], hostname })),
  )
}

function toMissingHostFinding(host: MissingHost): TestFinding {
  const { key, hostname, interface: port, ip, sources, hasAddress } = host
  const others = [...sources].map(getSourceHost).filter((name) => name !== hostname)
  const [from = hostname] = others
  const title = `${hostname} ${port} has lost its ${hasAddress && key.kind === 'host' ? `subnet ${key.subnet}` : `address ${ip}`}`
  const diagnosis = { kind: 'drop', title, loss: { from: others, to: [hostname] } } as const
  const losses: Loss[] = [[key, sources]]
  return {
    verdict: 'failed',
    about: { pairs: String(sources.size - 1), example: `${from} to ${ip}`, lossId: formatLossId(ip, losses) },
    reason: `${title}, and has no ${hasAddress ? 'gateway' : 'other'}`,
    pathStop: { code: 'no-address' },
    listLosses: () => losses,
    listParts: () => [{ subject: key.text, interface: port, diagnosis }],
  }
}

export const createTally = (snapshot: NetworkState): CulpritTally =>
  new CulpritTally(
    snapshot,
    findEndpoints(snapshot).routers.filter(({ vnis }) => vnis.length > 0),
  )

export function evaluatePairs(
  snapshot: NetworkState,
  outputs: Pick<PairContext, 'observations' | 'neverWorked' | 'mislearned' | 'onMirroredLoss'> = {},
): CulpritTally {
  const deadline = new Deadline(MAX_DURATION_MS)
  const { hasTime } = deadline
  const tally = createTally(snapshot)
  const baseline = Baseline.of(snapshot.baseline)
  const paths = findPaths(snapshot)
  const { observations } = outputs
  const agentless = observations
    ? observeAgentless(snapshot, paths, baseline, observations)
    : recallAgentless(paths, baseline)
  const ended = observations
    ? observeHostPorts(snapshot, paths.network, baseline, agentless, observations)
    : []
  for (const loss of ended) outputs.mislearned?.push(loss)
  const context: PairContext = {
    ...paths,
    ...outputs,
    snapshot,
    baseline,
    tally,
    hasTime,
    agentless,
    evaluation: new EvaluationContext(snapshot, paths, agentless.gateways, hasTime),
    observe: createObserver(observations),
  }
  const hosts = evaluateGateways(context, context.endpoints.hosts)
  const attached = new Set(hosts.map(({ ip }) => ip))
  const unattached = paths.endpoints.hosts.filter(
    (host) => !attached.has(host.ip) && standsForNode(context, host),
  )
  const grouped = ([4, 6] as const).map((version) => {
    const ownHosts = hosts.filter(({ subnet }) => subnet.version === version)
    const others = groupOthers(context, unattached, version)
    const groups = [groupRouters(context, version), groupHosts(context, ownHosts, version), others]
    evaluateGroups(context, groups, [...groups, groupFurtherAddresses(context, groups, version)])
    if (observations) observeOwnSources(context, others)
    return { groups, version }
  })
  for (const { groups, version } of grouped) evaluateNewDiscards(context, groups, version)
  tally.isComplete = !deadline.isMissed
  return tally
}

/** The baseline keeps a source only while it is a destination too, so each is its own source. */
function observeOwnSources({ observations, observe }: PairContext, { targets }: PairGroup): void {
  for (const target of targets) {
    const { key } = target
    const own = key.kind === 'host' ? qualifySource('gap', key) : key.kind === 'endpoint' && key
    const isKnown = !own || observations!.get(key)?.working.has(own)
    observe(target, isKnown ? NO_SOURCES : new Set([own]))
  }
}
