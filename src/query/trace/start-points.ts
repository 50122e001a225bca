import { macTable } from '../../tables/l2/mac.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { linkTable } from '../../tables/link/link.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { normalizeIp, parsePrefix } from '../../text/net/ip.ts'
import { isInRanges } from '../../text/parse/number-ranges.ts'
import { formatShortList } from '../checks/engine/row-tests.ts'
import { type PartialPath, startPath, type TracePath } from './path.ts'
import {
  addPathWarning,
  markUntraceable,
  pathWarnings,
  type UntraceableReason,
  untraceableReasons,
} from './path-outcomes.ts'
import type { NetworkSnapshot, PortRef, TraceInterface } from './snapshot.ts'

/** The node and VRF where a path starts. */
export interface TraceStart {
  readonly path: PartialPath
  readonly hostname: string
  readonly vrf: string
}

/**
 * Resolves the source argument to a hostname or IP address, or returns an incomplete path. A MAC address
 * resolves to its only IP address, or to its only node if it has none. Several candidates are an error,
 * because they may be in different VRFs.
 * @param version the IP version of the destination; undefined for an L2 trace
 */
export function resolveTraceSource(
  network: NetworkSnapshot,
  from: string,
  version?: 4 | 6,
): string | TracePath {
  if (!/^(..:){5}..$/.test(from) || parsePrefix(from)) return from
  const { hostnames, ips } = network.findByMac(from.toLowerCase())
  const usableIps = ips.filter((ip) => parsePrefix(ip)?.version === (version ?? 4) && !isLinkLocal(ip))
  const isNode = usableIps.length === 0 || (version === undefined && hostnames.length === 1)
  const senders = [...(isNode ? hostnames : usableIps)].sort(naturalCompare)
  if (senders.length === 1) return senders[0]!
  const reason =
    senders.length > 1
      ? untraceableReasons.create('several-sources', { mac: from, senders: formatShortList(senders) })
      : untraceableReasons.create('no-source', { ip: from })
  return markUntraceable(startPath(from), reason)
}

/**
 * Returns the start points for a hostname or IP address, or an incomplete path. An anycast address starts at
 * every node that has it.
 * @param vrf defaults to the VRF of the address, or to the default VRF for a hostname
 */
export function findTraceStarts(
  network: NetworkSnapshot,
  from: string,
  vrf?: string,
): TraceStart[] | TracePath {
  const toUnknownPath = (reason: UntraceableReason) => markUntraceable(startPath(from), reason)
  if (!parsePrefix(from)) {
    const hostname = network.resolveHost(from)
    if (hostname === undefined)
      return toUnknownPath(untraceableReasons.create('no-agent', { hostname: from }))
    const blocker = network.findBlocker(hostname, linkTable)
    if (blocker) return toUnknownPath(blocker)
    const hasVrf = vrf === undefined || vrf === 'default' || network.links(hostname).get(vrf)?.type === 'vrf'
    if (!hasVrf) return toUnknownPath(untraceableReasons.create('no-vrf', { hostname, vrf }))
    return [{ path: startPath(hostname), hostname, vrf: vrf ?? 'default' }]
  }
  const ip = normalizeIp(from)
  const toStarts = (ports: readonly PortRef[], createPath: (port: PortRef) => PartialPath) =>
    ports.flatMap((port) => {
      const portVrf = network.findInterface(port)?.vrf
      if (portVrf === undefined || (vrf !== undefined && vrf !== portVrf)) return []
      return { path: createPath(port), hostname: port.hostname, vrf: portVrf }
    })
  const local = toStarts(network.findPortsByIp(ip), ({ hostname }) => startPath(hostname))
  if (local.length > 0) return local
  const attached = network.findPortsByNeighbor(ip).filter((port) => !leadsToSwitch(network, port))
  const firstHops = toStarts(attached, (port) =>
    addPathWarning(startPath(port.hostname), pathWarnings.create('source-without-agent', { ip, ...port })),
  )
  return firstHops.length > 0 ? firstHops : toUnknownPath(untraceableReasons.create('no-source', { ip }))
}

/**
 * True if the interface is cabled to a switch. A neighbor entry there does not mark the ingress node: it may
 * be on the destination, at the far side of the network.
 */
function leadsToSwitch(network: NetworkSnapshot, { hostname, interface: name }: PortRef): boolean {
  if (network.findBlocker(hostname, linkTable)) return false
  const links = network.links(hostname)
  const parent = links.get(name)?.parent ?? name
  const ports = [name, parent, ...(links.get(parent)?.active ?? [])]
  return ports.some((port) => findPeerSwitchPort(network, { hostname, interface: port }) !== undefined)
}

/** Returns the bridge port, or bridged bond, at the other end of a cable. */
function findPeerSwitchPort(network: NetworkSnapshot, local: PortRef): TraceInterface | undefined {
  const peer = network.findLldpPeer(local)
  if (!peer || network.findBlocker(peer.hostname, linkTable)) return undefined
  const findMaster = (candidate: TraceInterface | undefined) =>
    network.links(peer.hostname).get(candidate?.master ?? '')
  const end = network.resolvePort(peer)
  const port = findMaster(end)?.type === 'bond' ? findMaster(end) : end
  return findMaster(port)?.type === 'bridge' ? port : undefined
}

/**
 * Selects the source address: from the egress interface, else the loopback, else anywhere in the VRF. Agents
 * do not report which address is primary, so the lowest is used.
 */
export function selectSourceAddress(
  network: NetworkSnapshot,
  { hostname, vrf }: TraceStart,
  out: string | null,
  version: 4 | 6,
) {
  if (network.findBlocker(hostname, addressTable)) return undefined
  const rows = network.rows(addressTable, hostname).filter((row) => {
    const text = String(row.address)
    return parsePrefix(text)?.version === version && row.vrf === vrf && !isLinkLocal(text)
  })
  const candidates = [out, 'lo'].map((name) => rows.filter((row) => row.interface === name))
  const preferred = candidates.find(({ length }) => length > 0) ?? rows
  const [lowest] = preferred.map((row) => String(row.address)).sort(naturalCompare)
  return lowest?.split('/')[0]
}

const isLinkLocal = (text: string) => /^fe[89ab]/i.test(text)

/**
 * Returns the interfaces through which a node reaches a VLAN, each with the tag it adds: an SVI or
 * subinterface, a VLAN-aware bridge, or a port that faces an access port of the VLAN. A traditional bridge
 * counts if it has learned the destination MAC address.
 */
export function findVlanEgresses(network: NetworkSnapshot, hostname: string, vlan: number, mac: string) {
  const links = [...network.links(hostname).values()].filter(({ isUp }) => isUp)
  const [svi] = links.filter(({ type, vlans }) => type === 'vlan' && vlans[0] === String(vlan))
  if (svi) return [{ out: svi, tag: null }]
  const bridges = links.filter(({ type }) => type === 'bridge')
  const vlanAware = bridges.filter(({ name }) =>
    links.some((port) => (port.name === name || port.master === name) && isInRanges(port.vlans, vlan)),
  )
  if (vlanAware.length > 0) return vlanAware.map((out) => ({ out, tag: vlan }))
  const fdbEntries = network.findBridgingBlocker(mac, hostname)
    ? []
    : network.rows(macTable, hostname).filter((row) => row.macAddress === mac && row.vlan === null)
  const traditional = bridges.filter(({ name }) => fdbEntries.some(({ bridge }) => bridge === name))
  const facesAccessPort = (name: string) =>
    findPeerSwitchPort(network, { hostname, interface: name })?.pvid === vlan
  const access = links.filter(
    ({ name, master, type, active }) =>
      master === null && type !== 'bridge' && [name, ...active].some(facesAccessPort),
  )
  return [...traditional, ...access].map((out) => ({ out, tag: null }))
}
