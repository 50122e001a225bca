/**
 * Lists what is expected between the groups of endpoints: the required pairs, and those that can be learned.
 */

import { listAgentlessEndpoints } from '../../network/expectations/agentless-endpoints.ts'
import { toAddressKey } from '../../network/expectations/baseline-keys.ts'
import { RouteHoldings } from '../../network/expectations/route-holdings.ts'
import { MAX_REENTRIES } from '../../network/forwarding/gaps.ts'
import { getIpVersion } from '../../network/forwarding/packet.ts'
import { findSubnetVrfs, getEndpointName, type HostEndpoint } from '../../network/graph/endpoints.ts'
import { PING } from '../../network/graph/packet-kinds.ts'
import { SourceSet } from '../../network/graph/source-set.ts'
import { toEndpointKey } from './gateways.ts'
import type { PairContext } from './pair-context.ts'
import type { PairExpectation } from './pair-groups.ts'
import { type PairEnd, PairGroup, type PairTarget } from './pair-groups.ts'

/** Returns the group of the endpoints without an agent, and of the hosts behind a router without one. */
export function groupOthers(context: PairContext, hosts: readonly HostEndpoint[], version: 4 | 6): PairGroup {
  const ends: PairEnd[] = []
  const targets: PairTarget[] = []
  const isWanted = ({ ip }: { ip: string }) => getIpVersion(ip) === version
  for (const host of hosts.filter(isWanted)) {
    const key = toEndpointKey(host)
    const end = { ...host, source: key, tenant: undefined, subnet: host.subnetText }
    const repliers = [ends.push(end) - 1]
    targets.push({ ip: host.ip, owners: [host.hostname], repliers, key, end, isLearned: true })
  }
  const all = listAgentlessEndpoints(context.snapshot, context, context.agentless)
  for (const agentless of all.filter(isWanted)) {
    const { key, ip, entries, isAttached, vrf, attachment } = agentless
    const fields = {
      source: isAttached && key.kind === 'endpoint' ? key : undefined,
      tenant: isAttached ? vrf : undefined,
      subnet: attachment.subnet,
      isOutside: !isAttached,
    }
    targets.push({
      ip,
      owners: [getEndpointName(agentless)],
      isOutside: !isAttached,
      isPrefix: key.kind === 'outside',
      repliers: entries.map((entry) => ends.push({ ...entry, ...fields }) - 1),
      accessPorts: isAttached ? attachment.ports : undefined,
      key,
      end: { ...agentless, ...fields },
      isLearned: true,
      agentless,
    })
  }
  return new PairGroup(context.graphs.getSourceList(ends, version), ends, targets)
}

/** Returns one expectation for each set of targets of which the same is expected. */
export function listPairExpectations(
  context: PairContext,
  senders: readonly PairGroup[],
  to: PairGroup,
): PairExpectation[] {
  const classes = classifyTargets(context, to.targets)
  return senders.flatMap((from) =>
    classes.flatMap((targets) => toExpectation(context, from, to, targets) ?? []),
  )
}

function classifyTargets({ baseline }: PairContext, all: readonly PairTarget[]): (readonly PairTarget[])[] {
  const criteria: readonly ((target: PairTarget) => unknown)[] = [
    // The pairs of a host without an agent are evaluated by its own ports and entries.
    (target) => target.requirement ?? (target.agentless && target),
    ({ key }) => baseline.getSources(key),
    ({ end, isLearned }) => `${isLearned} ${end.tenant} ${end.subnet}`,
  ]
  let classes = [all]
  for (const criterion of criteria)
    classes = classes.flatMap((targets) => [...Map.groupBy(targets, criterion).values()])
  return classes
}

function toExpectation(
  context: PairContext,
  from: PairGroup,
  to: PairGroup,
  targets: readonly PairTarget[],
): PairExpectation | undefined {
  const { baseline, observations } = context
  const target = targets[0]!
  const requirement = from === to ? target.requirement : undefined
  const sources = requirement?.sources.clone() ?? new SourceSet()
  const remembered = requirement?.memory?.remembered.clone() ?? new SourceSet()
  let learnable: SourceSet | undefined
  let isLimited = false
  if (target.isLearned) {
    const related = selectRelated(context, from, targets)
    remembered.addAll(from.recall(baseline, target.key).remembered)
    remembered.addAll(from.recall(baseline, target.key, 'gap').remembered)
    learnable = related.intersect(selectAffordable(context, from, target))
    learnable.addAll(remembered.intersect(from.select('all', () => true)))
    sources.addAll(learnable)
    isLimited = !related.isSubsetOf(sources)
  }
  if (sources.isEmpty && !isLimited) return undefined
  return {
    from,
    senders: from,
    sources,
    targets,
    request: PING,
    reply: context.graphs.pingReply,
    repliers: to.repliers,
    answered: requirement?.answered ? sources.intersect(requirement.answered) : sources,
    traced: observations ? undefined : remembered,
    requirement,
    learnable,
    isLimited,
  }
}

/** Subnets of different VRFs are expected to meet only where routes join them. */
function selectRelated(context: PairContext, from: PairGroup, targets: readonly PairTarget[]): SourceSet {
  const { tenant } = targets[0]!.end
  const joined = listJoinedVrfs(context, from.listTenants(), targets)
  return from.select(
    `vrfs ${tenant} ${joined}`,
    (end) => !tenant || !end.tenant || end.tenant === tenant || joined.includes(end.tenant),
  )
}

/**
 * Lists the other VRFs that have a route to some targets, as by leaking or from a CE router. A default route
 * does not count, and neither does a VRF that has their subnet itself.
 */
function listJoinedVrfs(
  { snapshot, network }: PairContext,
  vrfs: readonly string[],
  targets: readonly PairTarget[],
): string[] {
  const others = vrfs.filter((vrf) => vrf !== targets[0]!.end.tenant)
  if (others.length === 0 || targets[0]!.end.tenant === undefined) return []
  const holdings = RouteHoldings.of(snapshot, network)
  const attached = findSubnetVrfs(snapshot)
  const covering = new Set(targets.flatMap(({ ip }) => network.routes.registry.listCovering(ip)))
  const prefixes = [...covering].filter(({ length }) => length > 0)
  return others.filter(
    (vrf) =>
      prefixes.some((prefix) => holdings.isRouted(vrf, prefix)) &&
      !prefixes.some(({ text }) => attached.get(text)?.has(vrf)),
  )
}

/** Among too many gateways, each server would leave by an exit of its own. */
function selectAffordable({ agentless }: PairContext, from: PairGroup, { end, key }: PairTarget): SourceSet {
  const { tenant, subnet } = end
  if (key.kind === 'outside' || agentless.gateways.length <= MAX_REENTRIES)
    return from.select('all', () => true)
  return from.select(`vrf ${tenant} ${subnet}`, (one) =>
    tenant ? one.tenant === tenant : one.subnet === subnet,
  )
}

/**
 * Returns the group of the addresses that a host has besides the oldest of a subnet, and of the VRRP
 * addresses on hosts. They only reply, so that one that comes and goes leaves the results of the other groups
 * alone.
 */
export function groupFurtherAddresses(
  context: PairContext,
  groups: readonly PairGroup[],
  version: 4 | 6,
): PairGroup {
  const further = context.endpoints.furtherAddresses.filter(({ ip }) => getIpVersion(ip) === version)
  const mainTargets = further.length > 0 ? groups.flatMap(({ targets }) => targets) : []
  const byKey = new Map(mainTargets.map((target) => [target.key, target]))
  const targets: PairTarget[] = []
  for (const address of further) {
    const { ip, vrf, hostname, isVirtual } = address
    const main = byKey.get(toEndpointKey(address.main))
    if (!main?.isLearned) continue
    const end = { ...main.end, ip, source: undefined }
    const key = toAddressKey(vrf, ip)
    targets.push({ ip, owners: [hostname], repliers: [targets.length], key, end, isLearned: true, isVirtual })
  }
  const ends = targets.map(({ end }) => end)
  return new PairGroup(context.graphs.getSourceList(ends, version), ends, targets)
}
