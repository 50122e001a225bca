import { amount, kind, name, optional, text, type Value, vocabulary } from '../../model/messages/catalog.ts'
import { type Path, type Trail, warned } from './path.ts'

/** Who looks into what: `leaf01`, or `leaf01 in VRF red`. */
const router = { hostname: name, vrf: name }
const at = (f: { readonly hostname: string; readonly vrf: string }) =>
  f.vrf === 'default' ? f.hostname : `${f.hostname} in VRF ${f.vrf}`
const port = { hostname: name, interface: name }

/** Why a packet gets no further. Words without a full stop. */
export const drops = vocabulary({
  'no-route': kind({ ...router, ip: name }, (f) => `${at(f)} has no route to ${f.ip}`),
  'route-to-nowhere': kind(
    { ...router, prefix: name, type: name },
    (f) => `${at(f)} has a route to ${f.prefix} that leads nowhere: ${f.type}`,
  ),
  'interface-down': kind(port, (f) => `${f.interface} of ${f.hostname} is down`),
  'routing-loop': kind(router, (f) => `routing loop: it comes to ${at(f)} a second time`),
  'bridging-loop': kind(
    { hostname: name, bridge: name },
    (f) => `bridging loop: it comes to ${f.bridge} of ${f.hostname} a second time`,
  ),
  'vlan-missing': kind(
    { ...port, vlan: optional(amount) },
    (f) =>
      `${f.interface} of ${f.hostname} is not in ${f.vlan === undefined ? 'any VLAN for untagged frames' : `VLAN ${f.vlan}`}`,
  ),
  'vni-missing': kind({ hostname: name, vni: amount }, (f) => `${f.hostname} has no VNI ${f.vni}`),
  'mac-elsewhere': kind(
    { ...port, mac: name },
    (f) => `it is sent to ${f.mac}, which is not the MAC address of ${f.interface} of ${f.hostname}`,
  ),
  blocked: kind(port, (f) => `the spanning tree blocks ${f.interface} of ${f.hostname}`),
  'sent-back': kind(
    port,
    (f) => `${f.hostname} has learned the MAC address on ${f.interface}, where it comes from, and drops it`,
  ),
  'mac-nowhere': kind(
    { hostname: name, bridge: name, mac: name },
    (f) => `${f.bridge} of ${f.hostname} has not learned ${f.mac}, and nobody to whom it floods has it`,
  ),
})

/** Why it is not known what becomes of a packet, and where it would go on. Words without a full stop. */
export const gaps = vocabulary({
  'no-agent': kind({ hostname: name }, (f) => `${f.hostname} has no agent`),
  'not-current': kind(
    { hostname: name, why: text },
    (f) => `of ${f.hostname} nothing is known now: ${f.why}`,
  ),
  'not-read': kind(
    { hostname: name },
    (f) => `what ${f.hostname} tells was not looked at any more: there are too many ways to it`,
  ),
  'no-neighbor': kind(
    { ...port, ip: name },
    (f) =>
      `${f.hostname} has no neighbour ${f.ip} on ${f.interface}: nobody has that address, or it was not asked for`,
  ),
  'no-cable': kind(
    { ...port, mac: name },
    (f) => `it leaves ${f.hostname} by ${f.interface} for ${f.mac}, and no agent tells who that is`,
  ),
  'no-interface': kind(port, (f) => `${f.hostname} has told nothing of an interface ${f.interface}`),
  'not-followed': kind(
    { hostname: name, way: name },
    (f) => `it leaves ${f.hostname} by ${f.way}, and what becomes of that is not told by agents`,
  ),
  'no-vrf': kind(router, (f) => `${f.hostname} has no VRF ${f.vrf}`),
  'not-in-vlan': kind({ hostname: name, vlan: amount }, (f) => `${f.hostname} is not in VLAN ${f.vlan}`),
  'no-way-back': kind({ name }, (f) => `to which address ${f.name} would be answered is not known`),
  'several-sources': kind(
    { mac: name, senders: text },
    (f) => `${f.mac} may be ${f.senders}: name the one that sends`,
  ),
  'no-source': kind(
    { ip: name },
    (f) => `no agent that is heard has ${f.ip}, or is next to who has it: name the host that sends`,
  ),
})

/** What to know of a way that is no reason for it to end. Words without a full stop. */
export const remarks = vocabulary({
  'mtu-differs': kind(
    { ...port, mtu: amount, peerHostname: name, peerInterface: name, peerMtu: amount },
    (f) =>
      `the MTU is ${f.mtu} at ${f.hostname} ${f.interface}, and ${f.peerMtu} at ${f.peerHostname} ${f.peerInterface}`,
  ),
  'tunnel-mtu': kind(
    { vni: amount, mtu: amount },
    (f) => `packets of more than ${f.mtu} bytes do not pass the tunnel of VNI ${f.vni} in one piece`,
  ),
  'no-lldp': kind(
    port,
    (f) => `nobody is heard by LLDP on ${f.interface} of ${f.hostname}: who has the MAC address was taken`,
  ),
  'not-asked': kind(
    { ...port, ip: name },
    (f) => `${f.hostname} has no neighbour ${f.ip} on ${f.interface} yet: it has to ask for the MAC address`,
  ),
  flooded: kind(
    { hostname: name, bridge: name, mac: name },
    (f) => `${f.bridge} of ${f.hostname} has not learned ${f.mac}: it floods`,
  ),
  'bond-part': kind(
    { ...port, idle: name },
    (f) => `${f.interface} of ${f.hostname} does without ${f.idle}: what is left carries all`,
  ),
  'single-homed': kind(
    { ...port, peer: name },
    (f) => `${f.interface} of ${f.hostname} is not connected to ${f.peer}, the other switch of the pair`,
  ),
  longer: kind(
    { nodes: amount, fewest: amount },
    (f) => `the ways are of unequal length: one has ${f.nodes} nodes, the shortest ${f.fewest}`,
  ),
  'rules-not-followed': kind(
    { hostname: name },
    (f) => `${f.hostname} has rules that choose the route by more than the address: they were not followed`,
  ),
  'source-without-agent': kind(
    { ip: name, ...port },
    (f) =>
      `${f.ip} has no agent: the way begins at ${f.hostname}, which has it as a neighbour on ${f.interface}`,
  ),
})

export type Gap = Value<typeof gaps>
export type Remark = Value<typeof remarks>

export const delivered = (trail: Trail, name: string): Path => ({
  ...trail,
  end: { verdict: 'delivered', interface: name },
})
export const dropped = (trail: Trail, drop: Value<typeof drops>): Path => ({
  ...trail,
  end: { verdict: 'dropped', why: drops.json(drop) },
})
export const open = (trail: Trail, why: Gap): Path => ({
  ...trail,
  end: { verdict: 'unknown', why: gaps.json(why) },
})
export const remarked = (trail: Trail, remark: Remark): Trail => warned(trail, remarks.json(remark))
