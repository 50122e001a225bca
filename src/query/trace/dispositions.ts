/** The message catalogs of a trace. Messages are phrases without a final period. */

import { type CatalogValue, defineCatalog, template } from '../../model/messages/catalog.ts'
import { numberFact, optional, safeName, safeText } from '../../model/schemas.ts'
import type { PartialPath, TracePath } from './path.ts'

const node = { hostname: safeName }
const bridge = { ...node, bridge: safeName }
const router = { ...node, vrf: safeName }
const formatRouter = (f: { readonly hostname: string; readonly vrf: string }) =>
  f.vrf === 'default' ? f.hostname : `${f.hostname} in VRF ${f.vrf}`
const getResolutionProtocol = (ip: string) => (ip.includes(':') ? 'NDP' : 'ARP')
const port = { ...node, interface: safeName }

/** Reasons why a packet is dropped. */
export const dropReasons = defineCatalog({
  'no-route': template({ ...router, ip: safeName }, (f) => `${formatRouter(f)} has no route to ${f.ip}`),
  'route-to-nowhere': template(
    { ...router, prefix: safeName, type: safeName },
    (f) => `${formatRouter(f)} matched the ${f.type} route for ${f.prefix}`,
  ),
  'interface-down': template(port, (f) => `${f.hostname} ${f.interface} is down`),
  'routing-loop': template(router, (f) => `routing loop at ${formatRouter(f)}`),
  'bridging-loop': template(bridge, (f) => `bridging loop at ${f.hostname} ${f.bridge}`),
  'vlan-missing': template(
    { ...port, vlan: optional(numberFact) },
    (f) =>
      `${f.hostname} ${f.interface} ${f.vlan === undefined ? 'has no PVID for untagged frames' : `is not in VLAN ${f.vlan}`}`,
  ),
  'vni-missing': template({ ...node, vni: numberFact }, (f) => `${f.hostname} has no VNI ${f.vni}`),
  'mac-elsewhere': template(
    { ...port, mac: safeName },
    (f) => `destination MAC ${f.mac} does not match ${f.hostname} ${f.interface}`,
  ),
  blocked: template(port, (f) => `${f.hostname} ${f.interface} is blocked by STP`),
  'sent-back': template(
    port,
    (f) => `${f.hostname} learned the destination MAC on the ingress port ${f.interface}`,
  ),
  'mac-nowhere': template(
    { ...bridge, mac: safeName },
    (f) => `${f.hostname} ${f.bridge}: unknown MAC ${f.mac}; not found behind any flooded port or VTEP`,
  ),
})

/** Reasons why a path cannot be traced further. */
export const unknownReasons = defineCatalog({
  'no-agent': template(node, (f) => `${f.hostname} has no agent`),
  'not-current': template({ ...node, why: safeText }, (f) => `no current data from ${f.hostname}: ${f.why}`),
  'not-read': template(node, (f) => `trace limit reached before ${f.hostname} was examined: too many paths`),
  'no-neighbor': template(
    { ...port, ip: safeName },
    (f) =>
      `no ${getResolutionProtocol(f.ip)} entry for ${f.ip} on ${f.hostname} ${f.interface}: the address is unused or not resolved yet`,
  ),
  'no-cable': template(
    { ...port, mac: safeName },
    (f) => `no LLDP neighbor on ${f.hostname} ${f.interface}, and the owner of ${f.mac} is unknown`,
  ),
  'no-interface': template(port, (f) => `${f.hostname} has not reported an interface ${f.interface}`),
  'not-followed': template(
    { ...node, way: safeName },
    (f) => `${f.hostname} forwards via ${f.way}, which cannot be traced`,
  ),
  'no-vrf': template(router, (f) => `${f.hostname} has no VRF ${f.vrf}`),
  'not-in-vlan': template({ ...node, vlan: numberFact }, (f) => `${f.hostname} is not in VLAN ${f.vlan}`),
  'no-way-back': template({ name: safeName }, (f) => `cannot determine the return address of ${f.name}`),
  'several-sources': template(
    { mac: safeName, senders: safeText },
    (f) => `source ${f.mac} is ambiguous (${f.senders}); specify one of them`,
  ),
  'no-source': template(
    { ip: safeName },
    (f) => `no live agent reports ${f.ip} as a local address or a neighbor; specify the source hostname`,
  ),
})

/** Conditions worth reporting that do not end a path. */
export const pathWarnings = defineCatalog({
  'mtu-differs': template(
    { ...port, mtu: numberFact, peerHostname: safeName, peerInterface: safeName, peerMtu: numberFact },
    (f) =>
      `MTU mismatch: ${f.mtu} on ${f.hostname} ${f.interface}, ${f.peerMtu} on ${f.peerHostname} ${f.peerInterface}`,
  ),
  'tunnel-mtu': template(
    { vni: numberFact, mtu: numberFact },
    (f) => `path MTU is limited to ${f.mtu} by the VXLAN tunnel (VNI ${f.vni})`,
  ),
  'no-lldp': template(
    port,
    (f) => `no LLDP neighbor on ${f.hostname} ${f.interface}; the peer was inferred from MAC addresses`,
  ),
  'not-asked': template(
    { ...port, ip: safeName },
    (f) => `${getResolutionProtocol(f.ip)} not resolved yet for ${f.ip} on ${f.hostname} ${f.interface}`,
  ),
  flooded: template(
    { ...bridge, mac: safeName },
    (f) => `${f.hostname} ${f.bridge}: unknown MAC ${f.mac}; the frame is flooded`,
  ),
  'bond-part': template(
    { ...port, idle: safeName },
    (f) => `bond ${f.interface} on ${f.hostname} is degraded; inactive members: ${f.idle}`,
  ),
  'single-homed': template(
    { ...port, peer: safeName },
    (f) => `MLAG bond ${f.interface} on ${f.hostname} is singly attached: not connected to ${f.peer}`,
  ),
  longer: template(
    { nodes: numberFact, fewest: numberFact },
    (f) => `ECMP paths differ in hop count: one has ${f.nodes} nodes, the shortest ${f.fewest}`,
  ),
  'rules-not-followed': template(
    node,
    (f) => `${f.hostname} has policy routing rules, which the trace does not evaluate`,
  ),
  'source-without-agent': template(
    { ip: safeName, ...port },
    (f) =>
      `${f.ip} has no agent; the path starts at ${f.hostname}, which has it as a neighbor on ${f.interface}`,
  ),
})

export type UnknownReason = CatalogValue<typeof unknownReasons>
export type PathWarning = CatalogValue<typeof pathWarnings>
type DropReason = CatalogValue<typeof dropReasons>

export function markDelivered(path: PartialPath, name: string): TracePath {
  return { ...path, end: { verdict: 'delivered', interface: name } }
}

export function markDropped<C extends DropReason['code']>(
  path: PartialPath,
  code: C,
  facts: Extract<DropReason, { code: C }>['facts'],
): TracePath {
  const reason = dropReasons.toMessage({ code, facts } as DropReason)
  return { ...path, end: { verdict: 'dropped', reason } }
}

export function markUnknown(path: PartialPath, reason: UnknownReason): TracePath {
  return { ...path, end: { verdict: 'unknown', reason: unknownReasons.toMessage(reason) } }
}

export function addPathWarning(path: PartialPath, warning: PathWarning): PartialPath {
  const message = pathWarnings.toMessage(warning)
  const isDuplicate = path.warnings.some(({ sentence }) => sentence === message.sentence)
  return isDuplicate ? path : { ...path, warnings: [...path.warnings, message] }
}
