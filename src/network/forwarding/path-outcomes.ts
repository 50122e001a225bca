/** The message catalogs of a trace. Messages are phrases without a final period. */

import { isDeepStrictEqual } from 'node:util'
import { type CatalogValue, defineCatalog, defineMessage } from '../../protocol/messages/catalog.ts'
import {
  numberFactSchema,
  optionalField,
  safeNameSchema,
  safeTextSchema,
} from '../../protocol/values/schemas.ts'
import { IMPLICIT_BRIDGE } from '../state/polled-links.ts'
import type { NodeRule } from './packet.ts'
import type { PartialPath, PathStop, TracePath } from './path.ts'

const node = { hostname: safeNameSchema }
const bridge = { ...node, bridge: safeNameSchema }
const formatBridge = (f: { readonly hostname: string; readonly bridge: string }) =>
  f.bridge === IMPLICIT_BRIDGE ? f.hostname : `${f.hostname} ${f.bridge}`
const router = { ...node, vrf: safeNameSchema }
const formatRouter = (f: { readonly hostname: string; readonly vrf: string }) =>
  f.vrf === 'default' ? f.hostname : `${f.hostname} in VRF ${f.vrf}`
const getResolutionProtocol = (ip: string) => (ip.includes(':') ? 'NDP' : 'ARP')
const port = { ...node, interface: safeNameSchema }
const rule = { ...node, rule: safeTextSchema }
const queue = { ...port, qdisc: safeNameSchema }
const tunnel = { ...node, vni: numberFactSchema }
const tunnelTo = { ...port, ip: safeNameSchema }
const filterRule = {
  ...node,
  chain: safeTextSchema,
  rule: safeTextSchema,
  service: optionalField(safeTextSchema),
}
const formatFilterRule = ({ service, chain, rule }: Omit<NodeRule, 'hostname'>) =>
  `${service ? `service ${service}, ` : ''}${chain}: ${rule}`
const resolutionRule = { ...filterRule, ip: safeNameSchema }
const formatResolutionDrop = (f: NodeRule & { readonly ip: string }) =>
  `a packet filter on ${f.hostname} drops ${f.ip.includes(':') ? 'neighbor discovery' : 'ARP'} for ${f.ip} (${formatFilterRule(f)})`
const localPrefix = { ...node, prefix: safeNameSchema, owner: safeNameSchema }
const formatLocalPrefix = (f: Readonly<Record<keyof typeof localPrefix, string>>) =>
  `${f.hostname} has all of ${f.prefix} on its loopback, and so takes the packets for ${f.owner}`
const filters = { ...node, filters: safeTextSchema }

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
  'taken-locally': defineMessage(localPrefix, formatLocalPrefix),
  'interface-down': defineMessage(port, (f) => `${f.hostname} ${f.interface} is down`),
  'routing-loop': defineMessage(router, (f) => `routing loop at ${formatRouter(f)}`),
  'bridging-loop': defineMessage(bridge, (f) => `bridging loop at ${formatBridge(f)}`),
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
    (f) => `${formatBridge(f)}: unknown MAC ${f.mac}; not found behind any flooded port or VTEP`,
  ),
  'forwarding-off': defineMessage(
    { ...port, version: numberFactSchema },
    (f) => `IPv${f.version} forwarding is disabled on ${f.hostname} ${f.interface}`,
  ),
  'rule-discards': defineMessage(rule, (f) => `${f.hostname} matched the policy rule ${f.rule}`),
  'filter-rule': defineMessage(
    filterRule,
    (f) => `a packet filter on ${f.hostname} drops it (${formatFilterRule(f)})`,
  ),
  'resolution-filtered': defineMessage(resolutionRule, formatResolutionDrop),
  'rp-filter': defineMessage(
    { ...port, ip: safeNameSchema },
    (f) => `rp_filter on ${f.hostname} ${f.interface} rejects the source ${f.ip}`,
  ),
  'arp-off': defineMessage(port, (f) => `ARP is disabled on ${f.hostname} ${f.interface}`),
  'arp-ignored': defineMessage(
    port,
    (f) => `${f.hostname} ${f.interface} ignores ARP requests (arp_ignore=8)`,
  ),
  'wrong-neighbor': defineMessage(
    { ...port, ip: safeNameSchema, mac: safeNameSchema, owner: safeNameSchema },
    (f) =>
      `the ${getResolutionProtocol(f.ip)} entry for ${f.ip} on ${f.hostname} ${f.interface} has ${f.mac}, which is not a MAC address of ${f.owner}`,
  ),
  'next-hop-dead': defineMessage(
    tunnelTo,
    (f) =>
      `the next hop ${f.ip} of ${f.hostname} ${f.interface} does not answer ${getResolutionProtocol(f.ip)}`,
  ),
  'not-flooded': defineMessage(
    tunnelTo,
    (f) => `${f.hostname} ${f.interface} does not flood to the VTEP ${f.ip}, so ARP and NDP do not get there`,
  ),
  'off-link': defineMessage(
    tunnelTo,
    (f) =>
      `the route to ${f.ip} on ${f.hostname} has no gateway, and nothing on ${f.interface} answers ${getResolutionProtocol(f.ip)} for that address`,
  ),
  'sent-outside': defineMessage(
    { ...router, ip: safeNameSchema, gateway: safeNameSchema },
    (f) =>
      `${formatRouter(f)} has only its default route for ${f.ip}, and sends it out to ${f.gateway}, which has no other way into the network`,
  ),
  'port-cut-off': defineMessage(
    { ...port, mac: safeNameSchema, sender: safeNameSchema },
    (f) =>
      `${f.hostname} ${f.interface}, the port of ${f.mac}, is no longer in the VLAN or bridge of ${f.sender}`,
  ),
  'subnet-clash': defineMessage(
    { ...tunnelTo, peerHostname: safeNameSchema },
    (f) =>
      `${f.hostname} ${f.interface} has a subnet that contains ${f.ip}, so the packets never leave for ${f.peerHostname}`,
  ),
  'reply-untranslated': defineMessage(
    { ...node, ip: safeNameSchema, source: safeNameSchema },
    (f) =>
      `the reply bypasses the NAT on ${f.hostname}, and comes from ${f.source} instead of ${f.ip}; hairpin NAT is missing`,
  ),
  'ttl-expired': defineMessage(
    { ...port, ttl: numberFactSchema },
    (f) => `the TTL of ${f.ttl} that ${f.hostname} ${f.interface} gives it expires on the way`,
  ),
  'wrong-receiver': defineMessage(
    { hostname: safeNameSchema, ip: safeNameSchema, owner: safeNameSchema },
    (f) => `${f.hostname} takes the packets for ${f.ip} itself, so they do not get to ${f.owner}`,
  ),
  'service-unserved': defineMessage(
    { hostname: safeNameSchema, ip: safeNameSchema },
    (f) => `${f.hostname} receives the packets for ${f.ip}, and no rule sends them to an endpoint`,
  ),
  'service-not-local': defineMessage(
    { hostname: safeNameSchema, ip: safeNameSchema },
    (f) => `${f.hostname} receives the packets for ${f.ip}, and has no local endpoint`,
  ),
  'service-outdated': defineMessage(
    { hostname: safeNameSchema, ip: safeNameSchema },
    (f) =>
      `${f.hostname} has outdated rules, and sends the packets to ${f.ip}, which is no longer an endpoint`,
  ),
  'service-unrouted': defineMessage(
    { hostname: safeNameSchema, ip: safeNameSchema },
    (f) => `${f.hostname} has only its default route for the service address ${f.ip}`,
  ),
  untranslated: defineMessage(
    port,
    (f) =>
      `${f.hostname} ${f.interface} sends it out with its private source address, which NAT used to replace`,
  ),
  'port-state': defineMessage(
    { ...port, state: safeNameSchema },
    (f) => `bridge port ${f.hostname} ${f.interface} is in the state ${f.state}`,
  ),
  'ports-isolated': defineMessage(
    { ...node, ports: safeNameSchema },
    (f) => `bridge ports ${f.ports} on ${f.hostname} are isolated`,
  ),
  'port-locked': defineMessage(
    { ...port, mac: safeNameSchema },
    (f) => `bridge port ${f.hostname} ${f.interface} is locked, and has no FDB entry for ${f.mac}`,
  ),
  'flooding-off': defineMessage(
    port,
    (f) => `bridge port ${f.hostname} ${f.interface} has flooding disabled, and cannot learn the destination`,
  ),
  'queue-drops': defineMessage(
    queue,
    (f) => `qdisc ${f.qdisc} on ${f.hostname} ${f.interface} drops all packets`,
  ),
  'vxlan-port': defineMessage(
    { ...tunnel, port: numberFactSchema, peerHostname: safeNameSchema, peerPort: numberFactSchema },
    (f) => `VNI ${f.vni} uses UDP port ${f.port} on ${f.hostname}, but ${f.peerPort} on ${f.peerHostname}`,
  ),
  'vtep-address-missing': defineMessage(
    { ...tunnel, ip: safeNameSchema },
    (f) => `${f.hostname} does not have the address ${f.ip}, the source of VNI ${f.vni}`,
  ),
  'no-router-mac': defineMessage(
    { ...tunnel, ip: safeNameSchema },
    (f) => `${f.hostname} has no router MAC for the VTEP ${f.ip} in VNI ${f.vni}`,
  ),
  'gateway-unknown': defineMessage(
    { ...port, ip: safeNameSchema, usual: safeNameSchema },
    (f) =>
      `gateway ${f.ip} of ${f.hostname} ${f.interface} is unresolved and belongs to no node; other hosts in the subnet use ${f.usual}`,
  ),
  'tunnel-mismatch': defineMessage(
    { ...port, peerHostname: safeNameSchema, problem: safeTextSchema },
    (f) => `tunnel ${f.interface} of ${f.hostname} leads to ${f.peerHostname}, which ${f.problem}`,
  ),
  'tunnel-address-missing': defineMessage(
    tunnelTo,
    (f) => `${f.hostname} does not have the address ${f.ip}, the source of tunnel ${f.interface}`,
  ),
  'tunnel-loop': defineMessage(
    tunnelTo,
    (f) =>
      `the route to ${f.ip}, the endpoint of tunnel ${f.interface} of ${f.hostname}, leads into that tunnel`,
  ),
  'tunnel-expires': defineMessage(
    { ...tunnelTo, ttl: numberFactSchema },
    (f) => `tunnel ${f.interface} of ${f.hostname} has TTL ${f.ttl}, which expires before ${f.ip}`,
  ),
  'wireguard-no-peer': defineMessage(
    tunnelTo,
    (f) => `no WireGuard peer of ${f.hostname} ${f.interface} has ${f.ip} among its allowed addresses`,
  ),
  'wireguard-source': defineMessage(
    { ...tunnelTo, peerHostname: safeNameSchema },
    (f) =>
      `WireGuard on ${f.hostname} ${f.interface} does not allow the source ${f.ip} from ${f.peerHostname}`,
  ),
  'wireguard-no-endpoint': defineMessage(
    { ...port, peer: safeNameSchema },
    (f) => `WireGuard peer ${f.peer} of ${f.hostname} ${f.interface} has no endpoint, and has not connected`,
  ),
  'wireguard-down': defineMessage(
    tunnelTo,
    (f) => `the WireGuard peer of ${f.hostname} ${f.interface} at ${f.ip} does not answer`,
  ),
  'tunnel-ttl': defineMessage(
    { ...tunnel, ttl: numberFactSchema, ip: safeNameSchema },
    (f) => `VNI ${f.vni} on ${f.hostname} has TTL ${f.ttl}, which expires before VTEP ${f.ip}`,
  ),
})

/** Reasons why a path cannot be traced further. */
export const untraceableReasons = defineCatalog({
  'no-agent': defineMessage(node, (f) => `${f.hostname} has no agent`),
  'not-current': defineMessage(
    { ...node, why: safeTextSchema },
    (f) => `no current data from ${f.hostname}: ${f.why}`,
  ),
  'not-provided': defineMessage(
    { ...node, what: safeTextSchema },
    (f) => `${f.hostname} is polled, and does not provide ${f.what}`,
  ),
  'not-sampled': defineMessage(
    { ...node, drop: safeTextSchema },
    (f) => `${f.drop}, but the network has just changed; waiting for the next poll of ${f.hostname}`,
  ),
  'program-unknown': defineMessage(
    { ...port, drop: safeTextSchema },
    (f) => `${f.drop}, unless an eBPF program on ${f.hostname} ${f.interface} takes the packet`,
  ),
  'ipvs-unknown': defineMessage(
    { ...node, drop: safeTextSchema },
    (f) => `${f.drop}, unless IPVS on ${f.hostname} takes the packet first`,
  ),
  'no-history': defineMessage({ why: safeTextSchema }, (f) => `no history for this time: ${f.why}`),
  'not-replayed': defineMessage({}, () => 'not examined: the limit on changes or time was reached'),
  'paths-unlisted': defineMessage({}, () => 'the paths are too many, or none crosses the selected hosts'),
  'not-read': defineMessage(
    node,
    (f) => `trace limit reached before ${f.hostname} was examined: too many paths`,
  ),
  'no-neighbor': defineMessage(
    { ...port, ip: safeNameSchema },
    (f) =>
      `no ${getResolutionProtocol(f.ip)} entry for ${f.ip} on ${f.hostname} ${f.interface}: the address is unused or not resolved yet`,
  ),
  'proxy-unknown': defineMessage(
    tunnelTo,
    (f) =>
      `the route through ${f.hostname} ${f.interface} has no gateway, so it works only if ${f.ip}, which has no agent, does proxy ARP`,
  ),
  'pinned-mac': defineMessage(
    { hostname: safeNameSchema, interface: safeNameSchema, mac: safeNameSchema },
    (f) => `a sticky FDB entry on ${f.hostname} sends ${f.mac} to ${f.interface}, where it has not been seen`,
  ),
  'pinned-neighbor': defineMessage(
    { ...tunnelTo, mac: safeNameSchema },
    (f) =>
      `the permanent ${getResolutionProtocol(f.ip)} entry for ${f.ip} on ${f.hostname} ${f.interface} has ${f.mac}, and it last answered from another MAC address`,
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
  'no-return-address': defineMessage(
    tunnelTo,
    (f) => `${f.hostname} ${f.interface} has no address through which its gateway ${f.ip} could reply`,
  ),
  'gateway-gone': defineMessage(
    tunnelTo,
    (f) =>
      `${f.hostname} ${f.interface} no longer has an address in the subnet of ${f.ip}, whose gateway it was`,
  ),
  'gateway-renumbered': defineMessage(
    tunnelTo,
    (f) =>
      `${f.hostname} ${f.interface} no longer has ${f.ip}, which its hosts may still use as their gateway`,
  ),
  'unseen-segment': defineMessage(
    tunnelTo,
    (f) =>
      `${f.ip} is in the sender's subnet behind ${f.hostname} ${f.interface}, where no agent sees the packet`,
  ),
  'rule-unknown': defineMessage(
    rule,
    (f) => `the route on ${f.hostname} depends on a policy rule that cannot be evaluated (${f.rule})`,
  ),
  'nat-unknown': defineMessage(
    filterRule,
    (f) =>
      `the path depends on a rule on ${f.hostname} that may change the addresses, and cannot be evaluated (${formatFilterRule(f)})`,
  ),
  'filter-limit': defineMessage(
    filterRule,
    (f) =>
      `the packet filter on ${f.hostname} is too large or too deeply nested to evaluate (${formatFilterRule(f)})`,
  ),
  'ttl-unknown': defineMessage(
    { ...filterRule, ttl: numberFactSchema },
    (f) =>
      `a packet filter on ${f.hostname} drops it if its sender, which has no agent, uses a TTL of ${f.ttl} (${formatFilterRule(f)})`,
  ),
  'not-modeled': defineMessage(
    { ...port, kind: safeNameSchema },
    (f) => `${f.hostname} ${f.interface} belongs to a device of type ${f.kind}, which cannot be traced`,
  ),
  'mac-unmonitored': defineMessage(
    { ...node, mac: safeNameSchema },
    (f) =>
      `${f.mac} was not found beyond ${f.hostname}; it may be a container, a VM or a host without an agent`,
  ),
  'tunnel-unmonitored': defineMessage(
    port,
    (f) => `no agent reports the far end of tunnel ${f.interface} of ${f.hostname}`,
  ),
  'tunnel-unconfirmed': defineMessage(
    port,
    (f) =>
      `both ends of tunnel ${f.interface} of ${f.hostname} match, but its underlay cannot be followed, and no recent handshake shows that it works`,
  ),
  'source-ambiguous': defineMessage(
    { ...port, peerHostname: safeNameSchema },
    (f) =>
      `WireGuard on ${f.hostname} ${f.interface} allows only some sources from ${f.peerHostname}; specify the source address`,
  ),
  'probes-fail': defineMessage(
    { source: safeNameSchema, target: safeNameSchema },
    (f) => `the forwarding tables deliver the packet, but probes from ${f.source} to ${f.target} are lost`,
  ),
  'no-service': defineMessage(
    { name: safeNameSchema },
    (f) => `no node with current data has an address for ${f.name}; netq show kube-services lists the names`,
  ),
  'no-target': defineMessage(
    router,
    (f) => `${formatRouter(f)} has no address to trace to; specify an IP address`,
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
  'in-underlay': defineMessage(
    tunnelTo,
    (f) => `the path ends in the underlay of tunnel ${f.interface} of ${f.hostname}, on the way to ${f.ip}`,
  ),
  'tunnel-handshake': defineMessage(
    port,
    (f) =>
      `the underlay of tunnel ${f.interface} of ${f.hostname} cannot be followed; a recent handshake shows that it works`,
  ),
  'tunnel-unproven': defineMessage(
    port,
    (f) => `the underlay of tunnel ${f.interface} of ${f.hostname} cannot be followed`,
  ),
  'provider-crossed': defineMessage(
    { ...node, peerHostname: safeNameSchema },
    (f) =>
      `the network between ${f.hostname} and ${f.peerHostname} has no agent; it carries WireGuard between these addresses, but may filter other packets`,
  ),
  'target-without-agent': defineMessage(
    tunnelTo,
    (f) =>
      `${f.ip} has no agent; it is a resolved neighbor behind ${f.hostname} ${f.interface}, and its own filters and routes are not known`,
  ),
  'target-not-seen': defineMessage(
    tunnelTo,
    (f) =>
      `${f.ip} has no agent, and no ${getResolutionProtocol(f.ip)} entry now; it was last seen behind ${f.hostname} ${f.interface}`,
  ),
  'target-outside': defineMessage(
    tunnelTo,
    (f) =>
      `the destination is outside the monitored network; the path ends where ${f.hostname} ${f.interface} hands it to ${f.ip}`,
  ),
  'gap-crossed': defineMessage(
    tunnelTo,
    (f) =>
      `the router ${f.ip}, behind ${f.hostname} ${f.interface}, has no agent; its routes and filters are not known`,
  ),
  'switch-crossed': defineMessage(
    { ...port, peer: safeNameSchema },
    (f) =>
      `the switch ${f.peer}, behind ${f.hostname} ${f.interface}, has no agent; its VLANs and filters are not known`,
  ),
  'answered-locally': defineMessage(localPrefix, formatLocalPrefix),
  'maybe-local': defineMessage(
    { ...node, prefix: safeNameSchema },
    (f) =>
      `${f.hostname} has ${f.prefix} on its loopback, and takes the packet itself if its policy rules have ever changed`,
  ),
  'hairpin-on': defineMessage(
    port,
    (f) =>
      `${f.hostname} ${f.interface} is in hairpin mode, so a switch may learn MAC addresses on the wrong port`,
  ),
  'pinned-port': defineMessage(
    { ...port, mac: safeNameSchema },
    (f) => `a sticky FDB entry on ${f.hostname} sends ${f.mac} to ${f.interface}, which has no LLDP neighbor`,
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
    (f) => `${formatBridge(f)}: unknown MAC ${f.mac}; the frame is flooded`,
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
    (f) =>
      `${f.hostname} has policy rules that select on the protocol, port or TOS; this is the path of a ping`,
  ),
  'filter-present': defineMessage(
    filters,
    (f) => `${f.hostname} has a packet filter, which the trace does not evaluate: ${f.filters}`,
  ),
  'filter-unverified': defineMessage(
    filterRule,
    (f) => `${f.hostname} has a rule that cannot be evaluated (${formatFilterRule(f)})`,
  ),
  'drop-bypassed': defineMessage(
    { ...filterRule, bypass: safeTextSchema },
    (f) => `a rule on ${f.hostname} drops the packet (${formatFilterRule(f)}), but ${f.bypass} may bypass it`,
  ),
  'ipvs-service': defineMessage(
    { ...node, ip: safeNameSchema },
    (f) => `${f.ip} is a virtual address of IPVS on ${f.hostname}, whose real servers are not known`,
  ),
  'asic-unread': defineMessage(
    node,
    (f) => `${f.hostname} runs SONiC, whose ASIC has ACLs and tables that netq does not read`,
  ),
  'resolution-doubtful': defineMessage(
    resolutionRule,
    (f) => `${formatResolutionDrop(f)}, so the address may not stay resolved`,
  ),
  'rule-undecided': defineMessage(
    rule,
    (f) => `a policy rule on ${f.hostname} may or may not match, so both routes are followed (${f.rule})`,
  ),
  'filter-unseen': defineMessage(
    { ...node, why: safeTextSchema },
    (f) => `the packet filter rules of ${f.hostname} are not known: ${f.why}`,
  ),
  'filter-unreadable': defineMessage(node, (f) => `the packet filter rules of ${f.hostname} are not known`),
  'acl-unknown': defineMessage(node, (f) => `${f.hostname} is polled, and its access lists are not known`),
  translated: defineMessage(
    { ...filterRule, side: safeNameSchema, address: safeNameSchema },
    (f) => `${f.hostname} translates the ${f.side} to ${f.address} (${formatFilterRule(f)})`,
  ),
  'exceeds-mtu': defineMessage(
    { size: numberFactSchema, mtu: numberFactSchema },
    (f) => `${f.size} bytes exceed the path MTU of ${f.mtu}: the packet is fragmented or dropped`,
  ),
  'filter-drops': defineMessage(
    filters,
    (f) => `a packet filter on ${f.hostname} is dropping packets: ${f.filters}`,
  ),
  'queue-loss': defineMessage(
    queue,
    (f) => `qdisc ${f.qdisc} on ${f.hostname} ${f.interface} is dropping packets`,
  ),
  'source-without-agent': defineMessage(
    { ip: safeNameSchema, ...port },
    (f) => `${f.ip} has no agent; the path starts at ${f.hostname} ${f.interface}, where it is attached`,
  ),
})

export type UntraceableReason = CatalogValue<typeof untraceableReasons>
export type PathWarning = CatalogValue<typeof pathWarnings>
export type DropReason = CatalogValue<typeof dropReasons>

/** Names the first router or switch without an agent that a path crosses, and the node before it. */
export function findGap({ warnings }: PartialPath): { hostname: string; device: string } | undefined {
  const warning = warnings.find(({ code }) => code === 'gap-crossed' || code === 'switch-crossed')
  const facts = warning?.facts as { hostname: string; ip?: string; peer?: string } | undefined
  return facts && { hostname: facts.hostname, device: facts.ip ?? facts.peer! }
}

export function markDelivered(path: PartialPath, name: string): TracePath {
  return { ...path, end: { verdict: 'delivered', interface: name } }
}

type DropFacts<C> = Extract<DropReason, { code: C }>['facts']

export function toDrop<C extends DropReason['code']>(code: C, facts: DropFacts<C>): PathStop {
  return { verdict: 'dropped', reason: dropReasons.toMessage({ code, facts } as DropReason) }
}

export function toUnknown(reason: UntraceableReason): PathStop {
  return { verdict: 'unknown', reason: untraceableReasons.toMessage(reason) }
}

/** Returns the sentence that the reason of a stop would have with other facts. */
export function formatReasonWith({ reason }: PathStop, facts: Readonly<Record<string, string>>): string {
  const value = { code: reason.code, facts: { ...reason.facts, ...facts } }
  const isDrop = dropReasons.codes.some((code) => code === reason.code)
  const message = isDrop
    ? dropReasons.toMessage(value as DropReason)
    : untraceableReasons.toMessage(value as UntraceableReason)
  return message.sentence
}

export function markDropped<C extends DropReason['code']>(
  path: PartialPath,
  code: C,
  facts: DropFacts<C>,
): TracePath {
  return { ...path, end: toDrop(code, facts) }
}

export function markUntraceable(path: PartialPath, reason: UntraceableReason): TracePath {
  return { ...path, end: toUnknown(reason) }
}

/** @param what such as `its LLDP neighbors` */
export const markNotProvided = (path: PartialPath, hostname: string, what: string): TracePath =>
  markUntraceable(path, untraceableReasons.create('not-provided', { hostname, what }))

export function addPathWarning(path: PartialPath, warning: PathWarning): PartialPath {
  const message = pathWarnings.toMessage(warning)
  const isDuplicate = path.warnings.some(
    ({ code, facts }) => code === message.code && isDeepStrictEqual(facts, message.facts),
  )
  return isDuplicate ? path : { ...path, warnings: [...path.warnings, message] }
}
