import {
  type CatalogValue,
  defineCatalog,
  numberFact,
  optional,
  safeName,
  safeText,
  template,
} from '../../model/messages/catalog.ts'
import { appendWarning, type PartialPath, type TracePath } from './path.ts'

/** Who looks into what: `leaf01`, or `leaf01 in VRF red`. */
const router = { hostname: safeName, vrf: safeName }
const formatRouter = (f: { readonly hostname: string; readonly vrf: string }) =>
  f.vrf === 'default' ? f.hostname : `${f.hostname} in VRF ${f.vrf}`
const port = { hostname: safeName, interface: safeName }

/** Why a packet gets no further. Words without a full stop. */
export const dropReasons = defineCatalog({
  'no-route': template({ ...router, ip: safeName }, (f) => `${formatRouter(f)} has no route to ${f.ip}`),
  'route-to-nowhere': template(
    { ...router, prefix: safeName, type: safeName },
    (f) => `${formatRouter(f)} has a route to ${f.prefix} that leads nowhere: ${f.type}`,
  ),
  'interface-down': template(port, (f) => `${f.interface} of ${f.hostname} is down`),
  'routing-loop': template(router, (f) => `routing loop: it comes to ${formatRouter(f)} a second time`),
  'bridging-loop': template(
    { hostname: safeName, bridge: safeName },
    (f) => `bridging loop: it comes to ${f.bridge} of ${f.hostname} a second time`,
  ),
  'vlan-missing': template(
    { ...port, vlan: optional(numberFact) },
    (f) =>
      `${f.interface} of ${f.hostname} is not in ${f.vlan === undefined ? 'any VLAN for untagged frames' : `VLAN ${f.vlan}`}`,
  ),
  'vni-missing': template(
    { hostname: safeName, vni: numberFact },
    (f) => `${f.hostname} has no VNI ${f.vni}`,
  ),
  'mac-elsewhere': template(
    { ...port, mac: safeName },
    (f) => `it is sent to ${f.mac}, which is not the MAC address of ${f.interface} of ${f.hostname}`,
  ),
  blocked: template(port, (f) => `the spanning tree blocks ${f.interface} of ${f.hostname}`),
  'sent-back': template(
    port,
    (f) => `${f.hostname} has learned the MAC address on ${f.interface}, where it comes from, and drops it`,
  ),
  'mac-nowhere': template(
    { hostname: safeName, bridge: safeName, mac: safeName },
    (f) => `${f.bridge} of ${f.hostname} has not learned ${f.mac}, and nobody to whom it floods has it`,
  ),
})

/** Why it is not known what becomes of a packet, and where it would go on. Words without a full stop. */
export const unknownReasons = defineCatalog({
  'no-agent': template({ hostname: safeName }, (f) => `${f.hostname} has no agent`),
  'not-current': template(
    { hostname: safeName, why: safeText },
    (f) => `of ${f.hostname} nothing is known now: ${f.why}`,
  ),
  'not-read': template(
    { hostname: safeName },
    (f) => `what ${f.hostname} tells was not looked at any more: there are too many ways to it`,
  ),
  'no-neighbor': template(
    { ...port, ip: safeName },
    (f) =>
      `${f.hostname} has no neighbour ${f.ip} on ${f.interface}: nobody has that address, or it was not asked for`,
  ),
  'no-cable': template(
    { ...port, mac: safeName },
    (f) => `it leaves ${f.hostname} by ${f.interface} for ${f.mac}, and no agent tells who that is`,
  ),
  'no-interface': template(port, (f) => `${f.hostname} has told nothing of an interface ${f.interface}`),
  'not-followed': template(
    { hostname: safeName, way: safeName },
    (f) => `it leaves ${f.hostname} by ${f.way}, and what becomes of that is not told by agents`,
  ),
  'no-vrf': template(router, (f) => `${f.hostname} has no VRF ${f.vrf}`),
  'not-in-vlan': template(
    { hostname: safeName, vlan: numberFact },
    (f) => `${f.hostname} is not in VLAN ${f.vlan}`,
  ),
  'no-way-back': template(
    { name: safeName },
    (f) => `to which address ${f.name} would be answered is not known`,
  ),
  'several-sources': template(
    { mac: safeName, senders: safeText },
    (f) => `${f.mac} may be ${f.senders}: name the one that sends`,
  ),
  'no-source': template(
    { ip: safeName },
    (f) => `no agent that is heard has ${f.ip}, or is next to who has it: name the host that sends`,
  ),
})

/** What to know of a way that is no reason for it to end. Words without a full stop. */
export const pathWarnings = defineCatalog({
  'mtu-differs': template(
    { ...port, mtu: numberFact, peerHostname: safeName, peerInterface: safeName, peerMtu: numberFact },
    (f) =>
      `the MTU is ${f.mtu} at ${f.hostname} ${f.interface}, and ${f.peerMtu} at ${f.peerHostname} ${f.peerInterface}`,
  ),
  'tunnel-mtu': template(
    { vni: numberFact, mtu: numberFact },
    (f) => `packets of more than ${f.mtu} bytes do not pass the tunnel of VNI ${f.vni} in one piece`,
  ),
  'no-lldp': template(
    port,
    (f) => `nobody is heard by LLDP on ${f.interface} of ${f.hostname}: who has the MAC address was taken`,
  ),
  'not-asked': template(
    { ...port, ip: safeName },
    (f) => `${f.hostname} has no neighbour ${f.ip} on ${f.interface} yet: it has to ask for the MAC address`,
  ),
  flooded: template(
    { hostname: safeName, bridge: safeName, mac: safeName },
    (f) => `${f.bridge} of ${f.hostname} has not learned ${f.mac}: it floods`,
  ),
  'bond-part': template(
    { ...port, idle: safeName },
    (f) => `${f.interface} of ${f.hostname} does without ${f.idle}: what is left carries all`,
  ),
  'single-homed': template(
    { ...port, peer: safeName },
    (f) => `${f.interface} of ${f.hostname} is not connected to ${f.peer}, the other switch of the pair`,
  ),
  longer: template(
    { nodes: numberFact, fewest: numberFact },
    (f) => `the ways are of unequal length: one has ${f.nodes} nodes, the shortest ${f.fewest}`,
  ),
  'rules-not-followed': template(
    { hostname: safeName },
    (f) => `${f.hostname} has rules that choose the route by more than the address: they were not followed`,
  ),
  'source-without-agent': template(
    { ip: safeName, ...port },
    (f) =>
      `${f.ip} has no agent: the way begins at ${f.hostname}, which has it as a neighbour on ${f.interface}`,
  ),
})

export type UnknownReason = CatalogValue<typeof unknownReasons>
export type PathWarning = CatalogValue<typeof pathWarnings>

export const markDelivered = (path: PartialPath, name: string): TracePath => ({
  ...path,
  end: { verdict: 'delivered', interface: name },
})
export const markDropped = (path: PartialPath, reason: CatalogValue<typeof dropReasons>): TracePath => ({
  ...path,
  end: { verdict: 'dropped', reason: dropReasons.toMessage(reason) },
})
export const markUnknown = (path: PartialPath, reason: UnknownReason): TracePath => ({
  ...path,
  end: { verdict: 'unknown', reason: unknownReasons.toMessage(reason) },
})
export const addPathWarning = (path: PartialPath, warning: PathWarning): PartialPath =>
  appendWarning(path, pathWarnings.toMessage(warning))
