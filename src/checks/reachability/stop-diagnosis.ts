import { isLinkLocal } from '../../base/text/net/ip.ts'
import { INTERNET_ADDRESSES } from '../../network/expectations/agentless-endpoints.ts'
import { Baseline } from '../../network/expectations/baseline.ts'
import { toDiscardKey, toRouteKey } from '../../network/expectations/baseline-keys.ts'
import type { RoutingPoint } from '../../network/forwarding/packet.ts'
import type { PathStop } from '../../network/forwarding/path.ts'
import { formatReasonWith } from '../../network/forwarding/path-outcomes.ts'
import { getFact, getTraits, isFilterDrop } from '../../network/forwarding/stop-traits.ts'
import { findPaths } from '../../network/graph/path-model.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import type { Diagnosis } from '../../protocol/alerts/diagnosis.ts'
import { formatVrfSuffix } from '../../tables/core/event-builder.ts'
import type { FindingPart } from '../engine/types.ts'

/** Beyond this number, the rest of a finding is one part. A cut-off leaf lacks a route to every other. */
const MAX_PARTS = 20

/** Linux trusts an entry for up to 45 s, waits 5 s, and then sends three requests. */
const NEIGHBOR_TIMEOUT_MS = 53_000

/** The facts that name the object that drops. The others describe one packet. */
const OBJECT_FACTS = ['vrf', 'prefix', 'chain', 'rule', 'version', 'vni', 'vlan', 'ports', 'bridge']

const NODE_FACTS = ['hostname', 'peerHostname', 'peer', 'owner', 'nodes']

/** Lists the nodes that the reason of a stop names. */
export const listStopNodes = (stop: PathStop | undefined): string[] =>
  NODE_FACTS.flatMap(
    (name) => (stop?.reason.facts as Record<string, string | string[]> | undefined)?.[name] ?? [],
  )

/** VRFs usually end in an unreachable default route. */
export const isMissingRoute = (stop: PathStop): boolean =>
  getTraits(stop).lacksRoute === true ||
  (stop.reason.code === 'route-to-nowhere' && getFact(stop, 'prefix').endsWith('/0'))

/** True at a discard route for just this address. */
export const isNullRouted = (stop: PathStop, ip: string): boolean =>
  stop.reason.code === 'route-to-nowhere' &&
  getFact(stop, 'prefix') === `${ip}/${ip.includes(':') ? 128 : 32}`

/** The discard route of an aggregate is normal, and is matched only once a longer route is gone. */
export function isGap(stop: PathStop, { baseline }: NetworkState): boolean {
  if (isMissingRoute(stop) || getTraits(stop).isSymptom) return true
  const prefix = getFact(stop, 'prefix')
  const isLearnedAs = (toKey: typeof toRouteKey | typeof toDiscardKey) =>
    Baseline.of(baseline)
      .getSources(toKey(getFact(stop, 'vrf'), prefix))
      .has(getFact(stop, 'hostname'))
  return (
    isLearnedAs(toDiscardKey) &&
    !isLearnedAs(toRouteKey) &&
    !prefix.endsWith(prefix.includes(':') ? '/128' : '/32')
  )
}

/** Names the prefix by which a node is expected to forward an address, unless that is a host route. */
export function findExpectedPrefix(snapshot: NetworkState, at: RoutingPoint, ip: string): string | undefined {
  const baseline = Baseline.of(snapshot.baseline)
  const vrf = at.vrf || 'default'
  const prefix = findPaths(snapshot)
    .network.routes.registry.listCovering(ip)
    .find(({ text }) => baseline.getSources(toRouteKey(vrf, text)).has(at.hostname))
  return prefix && !prefix.isHost ? `${prefix.text}${formatVrfSuffix(vrf)}` : undefined
}

/** Names the rule, route, setting or interface that drops a packet. */
export function diagnoseDrop(stop: PathStop): Pick<FindingPart, 'subject' | 'interface' | 'diagnosis'> {
  const { code } = stop.reason
  const port = getFact(stop, 'interface')
  const vni = getFact(stop, 'vni')
  const ip = getFact(stop, 'ip')
  const signature = [code, ...OBJECT_FACTS.map((name) => getFact(stop, name))].filter(Boolean).join(' ')
  const subject = `${signature} ${port}`.trimEnd()
  // The VNIs of a node share their source address.
  const isOfNode = signature === code || code === 'vtep-address-missing'
  const diagnosis: Diagnosis = {
    kind: code === 'interface-down' ? 'link-down' : 'drop',
    object: subject,
    signatures: [
      isOfNode ? `${code} ${getFact(stop, 'hostname')}` : signature,
      // All hosts of a subnet lose their gateway together.
      ...(code === 'next-hop-dead' && !isLinkLocal(ip) ? [`${code} ${ip}`] : []),
      // The nodes of a cluster often lose the rules of a service together.
      ...(code === 'service-unserved' || code === 'service-outdated' ? [`${code} ${ip}`] : []),
    ],
    title: formatDropTitle(stop) ?? formatSentence(stop),
    ...(isFilterDrop(stop) && { isFilter: true }),
    ...(code === 'rp-filter' && { isReversePath: true }),
    ...(vni && { vnis: [vni] }),
    ...(code === 'next-hop-dead' && { timeoutMs: NEIGHBOR_TIMEOUT_MS }),
    ...((code === 'next-hop-dead' || code === 'gateway-unknown') && { isGatewayGone: true }),
    ...(code === 'service-outdated' && { isBehind: true }),
    ...(code === 'mac-elsewhere' && { isUnbridged: true }),
    ...(code === 'vtep-address-missing' && { isVtepMissing: true }),
  }
  return { subject, ...(port && { interface: port }), diagnosis }
}

/** No packet is sent to the address that stands for the Internet. */
export function formatSentence(stop: PathStop): string {
  const isInternet = Object.values(INTERNET_ADDRESSES).includes(getFact(stop, 'ip'))
  return isInternet ? formatReasonWith(stop, { ip: 'the Internet' }) : stop.reason.sentence
}

/** A trace speaks of one packet, and a title of the object. */
function formatDropTitle(stop: PathStop): string | undefined {
  const hostname = getFact(stop, 'hostname')
  const vrf = getFact(stop, 'vrf')
  const type = getFact(stop, 'type')
  const prefix = getFact(stop, 'prefix')
  const rule = getFact(stop, 'rule')
  switch (stop.reason.code) {
    case 'route-to-nowhere':
      return `${hostname} drops ${prefix}${vrf === 'default' ? '' : ` in VRF ${vrf}`} (${type} route)`
    case 'rule-discards':
      return `policy rule ${rule!.split(':')[0]} on ${hostname} drops traffic`
    case 'resolution-filtered':
    case 'filter-rule':
      return `a packet filter on ${hostname} drops traffic (${rule})`
    case 'subnet-clash':
      return `the subnet on ${hostname} ${getFact(stop, 'interface')} hides hosts that are elsewhere`
    case 'gateway-unknown':
      return `${hostname} uses the gateway ${getFact(stop, 'ip')}, which no node has`
    case 'wrong-neighbor':
      return `${hostname} ${getFact(stop, 'interface')} has a wrong MAC address for ${getFact(stop, 'ip')}`
    default:
      return undefined
  }
}

/** Groups the items of a finding by the subject of their part. */
export function groupIntoParts<T>(
  items: readonly T[],
  toSubject: (item: T) => string,
  restSubject: string,
): (readonly [subject: string, items: readonly T[]])[] {
  const groups = [...Map.groupBy(items, toSubject)]
  const rest = groups.splice(MAX_PARTS).flatMap(([, members]) => members)
  return rest.length > 0 ? [...groups, [restSubject, rest]] : groups
}

export const listDistinct = <T>(items: readonly T[]): T[] => [...new Set(items)]
