import { containsSubnet, isInSubnet, parsePrefix } from '../../base/text/net/ip.ts'
import { listAgentlessEndpoints, recallAgentless } from '../../network/expectations/agentless-endpoints.ts'
import { Baseline } from '../../network/expectations/baseline.ts'
import type { BaselineSource, DestinationKey } from '../../network/expectations/baseline-keys.ts'
import { getFirstAddress, type VrfPrefix } from '../../network/expectations/route-holdings.ts'
import { findLinkPorts } from '../../network/expectations/route-losses.ts'
import { getExampleAddress } from '../../network/expectations/route-paths.ts'
import { getIpVersion } from '../../network/forwarding/packet.ts'
import type { PathStop } from '../../network/forwarding/path.ts'
import { toDrop } from '../../network/forwarding/path-outcomes.ts'
import { DISCARD_TYPES } from '../../network/forwarding/policy-rules.ts'
import { getFact } from '../../network/forwarding/stop-traits.ts'
import { findSubnetOwners, findSubnetVrfs } from '../../network/graph/endpoints.ts'
import { findLastEdges } from '../../network/graph/last-edges.ts'
import { findPaths } from '../../network/graph/path-model.ts'
import { IdentityCache, memoizeByIdentity } from '../../network/memo/identity-cache.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import type { TrafficLoss } from '../../protocol/alerts/diagnosis.ts'
import { formatVrfSuffix } from '../../tables/core/event-builder.ts'
import type { FindingPart, TestFinding } from '../engine/types.ts'
import { createTally } from './forwarding-paths.ts'
import { type AttachedHost, evaluateGateways, toEndpointKey } from './gateways.ts'
import { findOverriddenDefault } from './overridden-default.ts'
import { diagnoseDrop, groupIntoParts, isGap, listDistinct } from './stop-diagnosis.ts'
import { toUnverifiedPart } from './unverified-paths.ts'

/** What is wrong with one prefix. */
export interface RouteProblem extends VrfPrefix {
  readonly key: DestinationKey
  readonly code: 'lost' | 'astray' | 'discarded' | 'unverified' | 'unknown'
  readonly culprit: string
  readonly nodes: readonly string[]
  readonly reason: string
  readonly origins: readonly string[]
  readonly stop?: PathStop | undefined
}

/** Splits the problems of one finding into the rules and routes that drop a prefix, and the gaps. */
export function toRouteParts(
  problems: readonly RouteProblem[],
  toFinding: (problems: readonly RouteProblem[]) => TestFinding,
  snapshot: NetworkState,
): FindingPart[] {
  if (problems[0]!.code === 'unverified') {
    const finding = toFinding(problems)
    const doubt = toLoss(problems, snapshot)
    return [{ ...toUnverifiedPart(formatTarget(problems[0]!), `a route: ${finding.reason}`, doubt), finding }]
  }
  const { network, graphs } = findPaths(snapshot)
  const parts: FindingPart[] = []
  const gaps: RouteProblem[] = []
  for (const problem of problems) {
    const { vrf, prefix } = problem
    const findDiscard = (hostname: string) => {
      const type = network.getRoutes(hostname)?.find(vrf, prefix)?.type ?? ''
      if (!DISCARD_TYPES.includes(type)) return undefined
      return toDrop('route-to-nowhere', { hostname, vrf, prefix: prefix.text, type })
    }
    const byDrop = Map.groupBy(problem.nodes, (hostname) => {
      const stop = problem.stop ?? findDiscard(hostname)
      return stop && !isGap(stop, snapshot) ? stop : undefined
    })
    for (const [stop, nodes] of byDrop) {
      const some = [{ ...problem, nodes }]
      if (!stop) {
        gaps.push(...some)
        continue
      }
      const drop = diagnoseDrop(stop)
      const diagnosis = { ...drop.diagnosis, loss: toLoss(some, snapshot) }
      parts.push({ ...drop, hostname: getFact(stop, 'hostname'), finding: toFinding(some), diagnosis })
    }
  }
  for (const [subject, some] of groupIntoParts(gaps, formatTarget, `other ${problems[0]!.culprit}`)) {
    const first = some[0]!
    const loss = toLoss(some, snapshot)
    const isSubnet = findSubnetOwners(snapshot).has(first.prefix.text)
    const destination = { ip: getExampleAddress(first.prefix), isPrefix: !first.prefix.isHost }
    const starts = first.nodes.map((hostname) => ({ hostname, vrf: first.vrf }))
    const gap = {
      ...findLastEdges(graphs, destination, starts),
      target: formatTarget(first),
      nodes: loss.from,
      origins: loss.to,
      ...(isSubnet && { isSubnet }),
    }
    const kind = first.prefix.isHost ? 'loopback-gap' : 'prefix-gap'
    const override = loss.from.length === 1 && findOverriddenDefault(snapshot, loss.from[0]!, first)
    const title = override
      ? diagnoseDrop(override).diagnosis.title
      : first.stop && `${first.stop.reason.sentence} for ${gap.target}`
    parts.push({ subject, finding: toFinding(some), diagnosis: { kind, loss, gap, ...(title && { title }) } })
  }
  return parts
}

const formatTarget = ({ vrf, prefix }: VrfPrefix) =>
  `${prefix.isHost ? getFirstAddress(prefix) : prefix.text}${formatVrfSuffix(vrf)}`

function toLoss(problems: readonly RouteProblem[], snapshot: NetworkState): TrafficLoss {
  const { vrf, prefix, origins } = problems[0]!
  const from = listDistinct(problems.flatMap(({ nodes }) => nodes))
  const loss = { from, to: listDistinct(problems.flatMap((problem) => problem.origins)) }
  if (prefix.isHost && origins.length > 0) return loss
  const hosts = listHosts(snapshot).filter(({ ip }) => getIpVersion(ip) === prefix.version)
  // A host needs no route of its gateway for a part of its own subnet.
  const pairs = hosts.flatMap(({ hostname, gateways, subnetText }) =>
    gateways.flatMap((one) =>
      one.vrf === vrf && !isInSubnet(subnetText, prefix.text) ? { ...one, sender: hostname } : [],
    ),
  )
  const byGateway = Map.groupBy(pairs, ({ hostname }) => hostname)
  const senders = from.flatMap((node) =>
    byGateway.has(node) ? [[node, listDistinct(byGateway.get(node)!.map(({ sender }) => sender))]] : [],
  )
  const receivers = listDistinct(problems.flatMap((problem) => listReceivers(problem, hosts, snapshot)))
  return { ...loss, prefix: prefix.text, senders: Object.fromEntries(senders), receivers }
}

/** The exit for an outside prefix has lost nothing, and neither has a host that a longer route reaches. */
function listReceivers(
  { key, vrf, prefix, nodes, origins }: RouteProblem,
  hosts: readonly Host[],
  snapshot: NetworkState,
): string[] {
  const tables = findPaths(snapshot).network.getRoutes(nodes[0]!)
  const isLost = ({ key, ip, tenant = vrf }: Host) =>
    containsSubnet(prefix, parsePrefix(ip)!) &&
    (tenant === vrf || listSenderVrfs(snapshot, key).has(vrf)) &&
    (tables?.lookUp(vrf, ip)?.prefix.length ?? 0) <= prefix.length
  const owners = findSubnetOwners(snapshot).get(prefix.text) ?? []
  // A router that leaks a subnet keeps it in its own VRF.
  const isLeaked = findSubnetVrfs(snapshot).get(prefix.text)?.has(vrf) === false
  const attached = origins.filter((name) => owners.includes(name) && !(isLeaked && nodes.includes(name)))
  const lost = prefix.length > 0 ? hosts.filter(isLost).map(({ hostname }) => hostname) : []
  // A link has only the addresses of its routers, of which one may have no agent.
  const { expectations, edges } = Baseline.of(snapshot.baseline)
  const isUplink =
    expectations.get(key)?.address !== undefined ||
    (owners.length > 0 && edges.gateways.some(({ ip }) => containsSubnet(prefix, parsePrefix(ip)!)))
  if (isUplink) return lost
  if (findLinkPorts(snapshot, { prefix, origins }) && lost.every((name) => origins.includes(name))) return []
  if (isLeaked && lost.length > 0) return [...lost, ...attached]
  return [...lost, ...(attached.length > 0 ? attached : [prefix.text])]
}

const getSenderVrfs = memoizeByIdentity(
  (_: NetworkState) => new IdentityCache<ReadonlySet<BaselineSource>, ReadonlySet<string | undefined>>(),
)

/** Returns the VRFs of the hosts that are expected to reach a host. */
function listSenderVrfs(snapshot: NetworkState, key: Host['key']): ReadonlySet<string | undefined> {
  const sources = Baseline.of(snapshot.baseline).getSources(key)
  return getSenderVrfs(snapshot).get(
    sources,
    () => new Set(listHosts(snapshot).flatMap((host) => (sources.has(host.key) ? host.tenant : []))),
  )
}

/** The hostname of one without an agent is its address. */
type Host = Pick<AttachedHost, 'hostname' | 'ip' | 'subnetText' | 'gateways' | 'tenant'> & {
  readonly key: DestinationKey<'host' | 'endpoint'>
}

const listHosts = memoizeByIdentity((snapshot: NetworkState): readonly Host[] => {
  const paths = findPaths(snapshot)
  const baseline = Baseline.of(snapshot.baseline)
  const agentless = recallAgentless(paths, baseline)
  const context = { ...paths, snapshot, baseline, tally: createTally(snapshot) }
  const routerIps = new Set(agentless.gateways.map(({ ip }) => ip))
  return [
    ...evaluateGateways(context, paths.endpoints.hosts).map((host) => ({
      ...host,
      key: toEndpointKey(host),
    })),
    ...listAgentlessEndpoints(snapshot, paths, agentless)
      .filter(({ isAttached, ip }) => isAttached && !routerIps.has(ip))
      .map(({ key, ip, vrf, entries, attachment }) => ({
        key: key as DestinationKey<'endpoint'>,
        hostname: ip,
        ip,
        subnetText: attachment.subnet ?? '',
        gateways: entries,
        tenant: vrf,
      })),
  ]
})
