/**
 * What the hosts of one IP version owe each other. A host's peers are its own subnet and its gateways.
 * Subnets of one VRF may not be meant to meet, so they are followed, but are no peers.
 */

import { isLinkLocal } from '../../base/text/net/ip.ts'
import type { BaselineSource, DestinationKey } from '../../network/expectations/baseline-keys.ts'
import { getIpVersion } from '../../network/forwarding/packet.ts'
import type { Endpoints, FlowEndpoint } from '../../network/graph/endpoints.ts'
import type { SourceList } from '../../network/graph/source-list.ts'
import { SourceNames, SourceSet } from '../../network/graph/source-set.ts'
import { memoizeByIdentity } from '../../network/memo/identity-cache.ts'
import { type AttachedHost, standsForNode, toEndpointKey } from './gateways.ts'
import type { PairContext } from './pair-context.ts'
import type { PairEnd, PairTarget, Requirement } from './pair-groups.ts'
import { PairGroup } from './pair-groups.ts'
import { findSeparateSegments } from './reused-subnets.ts'
import { findSpokePlaces } from './spoke-hosts.ts'

const toKey = ({ hostname, vrf, ip }: FlowEndpoint) => `${hostname} ${vrf} ${ip}`

export function groupHosts(context: PairContext, hosts: readonly AttachedHost[], version: 4 | 6): PairGroup {
  const gateways = listGateways(context, hosts, version)
  const list = context.graphs.getSourceList([...hosts, ...gateways], version)
  const keys = hosts.map(toEndpointKey)
  const ends = hosts.map((host, i): PairEnd => {
    const source = standsForNode(context, host) ? keys[i] : undefined
    return { ...host, source, subnet: host.subnetText }
  })
  const findRequirement = createRequirementLookup(context, list, hosts, gateways, keys)
  const targets = hosts.map(
    (host, i): PairTarget => ({
      ip: host.ip,
      owners: [host.hostname],
      repliers: [i],
      key: keys[i]!,
      end: ends[i]!,
      isLearned: ends[i]!.source !== undefined,
      requirement: findRequirement(host, keys[i]!),
    }),
  )
  const gatewayEnds = gateways.map((gateway) => ({ ...gateway, source: undefined, tenant: gateway.vrf }))
  return new PairGroup(list, [...ends, ...gatewayEnds], targets)
}

/**
 * The hosts of a subnet that have the same gateways, and the same sources in the baseline, share one object.
 */
function createRequirementLookup(
  context: PairContext,
  list: SourceList,
  hosts: readonly AttachedHost[],
  gateways: readonly FlowEndpoint[],
  keys: readonly DestinationKey<'host'>[],
): (host: AttachedHost, key: DestinationKey) => Requirement {
  const names = new SourceNames<BaselineSource>(list.items.map((_, i) => keys[i]))
  const gatewayIndexes = new Map(gateways.map((gateway, i) => [toKey(gateway), hosts.length + i]))
  const tenantBySubnet = new Map(
    hosts.flatMap(({ subnetText, tenant }) => (tenant ? [[subnetText, tenant] as const] : [])),
  )
  const indexHosts = (toGroup: (host: AttachedHost) => string | undefined) => {
    const groups = new Map<string | undefined, SourceSet>()
    for (const [name, indexes] of Map.groupBy(hosts.keys(), (i) => toGroup(hosts[i]!)))
      groups.set(name, SourceSet.from(indexes))
    return (host: AttachedHost) => groups.get(toGroup(host))!
  }
  const segments = findSeparateSegments(context, hosts)
  const findSubnet = indexHosts(
    (host) =>
      `${host.tenant ?? tenantBySubnet.get(host.subnetText)} ${host.subnetText} ${segments.get(host)}`,
  )
  const spokes = findSpokePlaces(context, hosts)
  const findTenant = indexHosts(({ tenant }) => tenant)
  const strays = findStraySources(context, hosts)
  const answered = SourceSet.of(list.items, (_, i) => i < hosts.length)
  const create = (host: AttachedHost, remembered: SourceSet): Requirement => {
    const strangers = spokes.get(host)?.strangers ?? new SourceSet()
    const peers = findSubnet(host).subtract(strangers)
    for (const gateway of host.gateways)
      if (!isLinkLocal(gateway.ip)) peers.add(gatewayIndexes.get(toKey(gateway))!)
    const related = host.tenant === undefined ? findSubnet(host) : findTenant(host)
    const sources = related.subtract(strangers).addAll(peers).addAll(remembered)
    const memory = { names, remembered }
    return { why: 'hosts', sources, answered, peers, strays: strays.get(host.subnetText)!, memory }
  }
  const known = new Map<SourceSet, Map<string, Requirement>>()
  return (host, key) => {
    const remembered = names.toSources(context.baseline.getSources(key))
    const segment = `${segments.get(host)} ${spokes.get(host)?.name}`
    const place = `${host.tenant} ${host.subnetText} ${segment} ${host.gateways.map(toKey)}`
    const byPlace = known.get(remembered) ?? known.set(remembered, new Map()).get(remembered)!
    if (!byPlace.has(place)) byPlace.set(place, create(host, remembered))
    return byPlace.get(place)!
  }
}

/** The gateways that have been sources stay so, because another list of sources is solved from the start. */
const getKnownGateways = memoizeByIdentity((_: Endpoints) => new Map<string, FlowEndpoint>())

function listGateways(
  { endpoints }: PairContext,
  hosts: readonly AttachedHost[],
  version: 4 | 6,
): FlowEndpoint[] {
  const known = getKnownGateways(endpoints)
  for (const { gateways } of hosts)
    for (const one of gateways) if (!isLinkLocal(one.ip)) known.set(toKey(one), one)
  return [...known.keys()]
    .sort()
    .map((key) => known.get(key)!)
    .filter(({ ip }) => getIpVersion(ip) === version)
}

/**
 * Returns, for each subnet, the addresses that their host would not send from, because its route to the
 * subnet leaves by another interface. What becomes of such packets says nothing about the design.
 */
function findStraySources(
  { network }: PairContext,
  hosts: readonly AttachedHost[],
): ReadonlyMap<string, SourceSet> {
  const multihomed = [...Map.groupBy(hosts.entries(), ([, { hostname }]) => hostname)]
    .filter(([hostname, own]) => own.length > 1 && !network.findRoutingBlocker('', hostname))
    .flatMap(([, own]) => own)
  const findStrays = (members: readonly AttachedHost[]) => {
    const strays = new SourceSet()
    for (const [i, { hostname, vrf, ip, interface: name }] of multihomed) {
      const destination = members.find((member) => member.hostname !== hostname)?.ip
      if (destination === undefined) continue
      const route = network.getRouter(hostname).selectRoute({ hostname, vrf }, { source: ip, destination })
      if ('action' in route && !route.action.nextHops.some((hop) => hop?.interface === name)) strays.add(i)
    }
    return strays
  }
  const subnets = Map.groupBy(hosts, ({ subnetText }) => subnetText)
  return new Map([...subnets].map(([text, members]) => [text, findStrays(members)]))
}
