import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { formatShortList } from '../../base/text/format/short-list.ts'
import { isLinkLocal, normalizeIp, parsePrefix } from '../../base/text/net/ip.ts'
import { parseTypedHostIp, parseTypedMac } from '../../base/text/net/typed-address.ts'
import { isInRanges } from '../../base/text/parse/number-ranges.ts'
import { macTable } from '../../tables/l2/mac.ts'
import { linkTable } from '../../tables/link/link.ts'
import { preferAccepted } from '../state/address-claims.ts'
import { findIngressPoints, type IngressPoint } from './agentless-source.ts'
import type { ForwardingView } from './forwarding-view.ts'
import { type PartialPath, startPath, type TracePath } from './path.ts'
import {
  addPathWarning,
  markUntraceable,
  pathWarnings,
  type UntraceableReason,
  untraceableReasons,
} from './path-outcomes.ts'

/** The node and VRF where a path starts. */
export interface TraceStart {
  readonly path: PartialPath
  readonly hostname: string
  readonly vrf: string
  /** Set if the sender has no agent, and this node is where its packets enter. */
  readonly ingress?: IngressPoint
}

/**
 * Resolves the source argument to a hostname or IP address, or returns an incomplete path. A MAC address
 * resolves to its only IP address, or to its only node if it has none. Several candidates are an error,
 * because they may be in different VRFs.
 * @param version the IP version of the destination; undefined for an L2 trace
 */
export function resolveTraceSource(
  network: ForwardingView,
  from: string,
  version?: 4 | 6,
): string | TracePath {
  const mac = parseTypedMac(from)
  if (mac === undefined || network.resolveHost(from) !== undefined) return parseTypedHostIp(from) ?? from
  const { hostnames, ips } = network.findByMac(mac)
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
  network: ForwardingView,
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
    const links = network.links(hostname)
    const hasVrf =
      vrf === undefined ||
      vrf === 'default' ||
      links.get(vrf)?.type === 'vrf' ||
      (network.isPolled(hostname) && links.values().some((link) => link.vrf === vrf))
    if (!hasVrf) return toUnknownPath(untraceableReasons.create('no-vrf', { hostname, vrf }))
    return [{ path: startPath(hostname), hostname, vrf: vrf ?? 'default' }]
  }
  const ip = normalizeIp(from)
  const isInVrf = (start: TraceStart) => vrf === undefined || vrf === start.vrf
  const owners = network.findPortsByIp(ip)
  const local = owners.flatMap((port) => {
    const { hostname } = port
    const portVrf = network.findInterface(port)?.vrf
    return portVrf === undefined ? [] : { path: startPath(hostname), hostname, vrf: portVrf }
  })
  // The search for a sender without an agent reads the neighbors of all nodes, so it waits for the owners.
  const unread = owners
    .map(({ hostname }) => network.findBlocker(hostname))
    .find((blocker) => blocker?.code === 'not-read')
  if (unread && !local.some(isInVrf)) return toUnknownPath(unread)
  const attach = (ingress: IngressPoint): TraceStart => {
    const { hostname, interface: name } = ingress
    const warning = pathWarnings.create('source-without-agent', { ip, hostname, interface: name })
    return { path: addPathWarning(startPath(hostname), warning), hostname, vrf: ingress.vrf, ingress }
  }
  const found = local.some(isInVrf)
    ? preferAccepted(local.filter(isInVrf), network)
    : findIngressPoints(network, ip).map(attach)
  // An unnumbered link repeats the loopback's address, and a virtual gateway its SVI's neighbors.
  const starts = new Map(found.filter(isInVrf).map((start) => [`${start.hostname} ${start.vrf}`, start]))
  return starts.size > 0
    ? [...starts.values()]
    : toUnknownPath(untraceableReasons.create('no-source', { ip }))
}

/**
 * Returns the interfaces through which a node reaches a VLAN, each with the tag it adds: an SVI or
 * subinterface, a VLAN-aware bridge, or a port that faces an access port of the VLAN. A traditional bridge
 * counts if it has learned the destination MAC address.
 */
export function findVlanEgresses(network: ForwardingView, hostname: string, vlan: number, mac: string) {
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
    network.cabling.findPeerSwitchPort({ hostname, interface: name })?.pvid === vlan
  const access = links.filter(
    ({ name, master, parent, type }) =>
      master === null && parent === null && type !== 'bridge' && facesAccessPort(name),
  )
  return [...traditional, ...access].map((out) => ({ out, tag: null }))
}
