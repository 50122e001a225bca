/** The message catalogs of a trace. Messages are phrases without a final period. */

import { type CatalogValue, defineCatalog, defineMessage } from '../../model/messages/catalog.ts'
import { numberFactSchema, optionalField, safeNameSchema, safeTextSchema } from '../../model/schemas.ts'
import type { PartialPath, TracePath } from './path.ts'

const node = { hostname: safeNameSchema }
const bridge = { ...node, bridge: safeNameSchema }
const router = { ...node, vrf: safeNameSchema }
const formatRouter = (f: { readonly hostname: string; readonly vrf: string }) =>
  f.vrf === 'default' ? f.hostname : `${f.hostname} in VRF ${f.vrf}`
const getResolutionProtocol = (ip: string) => (ip.includes(':') ? 'NDP' : 'ARP')
const port = { ...node, interface: safeNameSchema }

/** Reasons why a packet is dropped. */
export const dropReasons = defineCatalog({
  'no-route': defineMessage(
    { ...router, ip: safeNameSchema },
    (f) => `${formatRouter(f)} has no route to ${f.ip}`,
  ),
  'route-to-nowhere': defineMessage(
    { ...router, prefix: safeNameSchema, type: safeNameSchema },
    (f) => `${formatRouter(f)} matched the ${f.type} route for ${f.prefix}`,
  ),
  'interface-down': defineMessage(port, (f) => `${f.hostname} ${f.interface} is down`),
  'routing-loop': defineMessage(router, (f) => `routing loop at ${formatRouter(f)}`),
  'bridging-loop': defineMessage(bridge, (f) => `bridging loop at ${f.hostname} ${f.bridge}`),
  'vlan-missing': defineMessage(
    { ...port, vlan: optionalField(numberFactSchema) },
    (f) =>
      `${f.hostname} ${f.interface} ${f.vlan === undefined ? 'has no PVID for untagged frames' : `is not in VLAN ${f.vlan}`}`,
  ),
  'vni-missing': defineMessage(
    { ...node, vni: numberFactSchema },
    (f) => `${f.hostname} has no VNI ${f.vni}`,
  ),
  'mac-elsewhere': defineMessage(
    { ...port, mac: safeNameSchema },
    (f) => `destination MAC ${f.mac} does not match ${f.hostname} ${f.interface}`,
  ),
  blocked: defineMessage(port, (f) => `${f.hostname} ${f.interface} is blocked by STP`),
  'sent-back': defineMessage(
    port,
    (f) => `${f.hostname} learned the destination MAC on the ingress port ${f.interface}`,
  ),
  'mac-nowhere': defineMessage(
    { ...bridge, mac: safeNameSchema },
    (f) => `${f.hostname} ${f.bridge}: unknown MAC ${f.mac}; not found behind any flooded port or VTEP`,
  ),
})

/** Reasons why a path cannot be traced further. */
export const untraceableReasons = defineCatalog({
  'no-agent': defineMessage(node, (f) => `${f.hostname} has no agent`),
  'not-current': defineMessage(
    { ...node, why: safeTextSchema },
    (f) => `no current data from ${f.hostname}: ${f.why}`,
  ),
  'not-read': defineMessage(
    node,
    (f) => `trace limit reached before ${f.hostname} was examined: too many paths`,
  ),
  'no-neighbor': defineMessage(
    { ...port, ip: safeNameSchema },
    (f) =>
      `no ${getResolutionProtocol(f.ip)} entry for ${f.ip} on ${f.hostname} ${f.interface}: the address is unused or not resolved yet`,
  ),
  'no-cable': defineMessage(
    { ...port, mac: safeNameSchema },
    (f) => `no LLDP neighbor on ${f.hostname} ${f.interface}, and the owner of ${f.mac} is unknown`,
  ),
  'no-interface': defineMessage(port, (f) => `${f.hostname} has not reported an interface ${f.interface}`),
  'not-followed': defineMessage(
    { ...node, way: safeNameSchema },
    (f) => `${f.hostname} forwards via ${f.way}, which cannot be traced`,
  ),
  'no-vrf': defineMessage(router, (f) => `${f.hostname} has no VRF ${f.vrf}`),
  'not-in-vlan': defineMessage(
    { ...node, vlan: numberFactSchema },
    (f) => `${f.hostname} is not in VLAN ${f.vlan}`,
  ),
  'no-way-back': defineMessage(
    { name: safeNameSchema },
    (f) => `cannot determine the return address of ${f.name}`,
  ),
  'several-sources': defineMessage(
    { mac: safeNameSchema, senders: safeTextSchema },
    (f) => `source ${f.mac} is ambiguous (${f.senders}); specify one of them`,
  ),
  'no-source': defineMessage(
    { ip: safeNameSchema },
    (f) => `no active agent reports ${f.ip} as a local address or a neighbor; specify the source hostname`,
  ),
})

/** Conditions worth reporting that do not end a path. */
export const pathWarnings = defineCatalog({
  'mtu-differs': defineMessage(
    {
      ...port,
      mtu: numberFactSchema,
      peerHostname: safeNameSchema,
      peerInterface: safeNameSchema,
      peerMtu: numberFactSchema,
    },
    (f) =>
      `MTU mismatch: ${f.mtu} on ${f.hostname} ${f.interface}, ${f.peerMtu} on ${f.peerHostname} ${f.peerInterface}`,
  ),
  'tunnel-mtu': defineMessage(
    { vni: numberFactSchema, mtu: numberFactSchema },
    (f) => `path MTU is limited to ${f.mtu} by the VXLAN tunnel (VNI ${f.vni})`,
  ),
  'no-lldp': defineMessage(
    port,
    (f) => `no LLDP neighbor on ${f.hostname} ${f.interface}; the peer was inferred from MAC addresses`,
  ),
  'not-asked': defineMessage(
    { ...port, ip: safeNameSchema },
    (f) => `${getResolutionProtocol(f.ip)} not resolved yet for ${f.ip} on ${f.hostname} ${f.interface}`,
  ),
  flooded: defineMessage(
    { ...bridge, mac: safeNameSchema },
    (f) => `${f.hostname} ${f.bridge}: unknown MAC ${f.mac}; the frame is flooded`,
  ),
  'bond-part': defineMessage(
    { ...port, idle: safeNameSchema },
    (f) => `bond ${f.interface} on ${f.hostname} is degraded; inactive members: ${f.idle}`,
  ),
  'single-homed': defineMessage(
    { ...port, peer: safeNameSchema },
    (f) => `MLAG bond ${f.interface} on ${f.hostname} is singly attached: not connected to ${f.peer}`,
  ),
  longer: defineMessage(
    { nodes: numberFactSchema, fewest: numberFactSchema },
    (f) => `ECMP paths differ in hop count: one has ${f.nodes} nodes, the shortest ${f.fewest}`,
  ),
  'rules-not-followed': defineMessage(
    node,
    (f) => `${f.hostname} has policy routing rules, which the trace does not evaluate`,
  ),
  'source-without-agent': defineMessage(
    { ip: safeNameSchema, ...port },
    (f) =>
      `${f.ip} has no agent; the path starts at ${f.hostname}, which has a neighbor entry for it on ${f.interface}`,
  ),
})

export type UntraceableReason = CatalogValue<typeof untraceableReasons>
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

export function markUntraceable(path: PartialPath, reason: UntraceableReason): TracePath {
  return { ...path, end: { verdict: 'unknown', reason: untraceableReasons.toMessage(reason) } }
}

export function addPathWarning(path: PartialPath, warning: PathWarning): PartialPath {
  const message = pathWarnings.toMessage(warning)
  const isDuplicate = path.warnings.some(({ sentence }) => sentence === message.sentence)
  return isDuplicate ? path : { ...path, warnings: [...path.warnings, message] }
}
