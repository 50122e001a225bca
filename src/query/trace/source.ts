import { macTable } from '../../tables/l2/mac.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { linkTable } from '../../tables/link/link.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { normalizeIp, parsePrefix } from '../../text/net/ip.ts'
import { isInRanges } from '../../text/parse/ranges.ts'
import { fewOf } from '../checks/engine/consistency.ts'
import { type Gap, gaps, open, remarked, remarks } from './dispositions.ts'
import { type Path, startAt, type Trail } from './path.ts'
import type { Link, Network, Port } from './snapshot.ts'

/** Where a way begins: at a node, in a VRF. */
export interface Start {
  readonly trail: Trail
  readonly hostname: string
  readonly vrf: string
}

/**
 * Who sends, as a host or an IP address; or why that is not known. A MAC address stands for its one IP
 * address, or for its one node where it has none. Of several none is chosen: they may be in several VRFs.
 * @param version of what is sent; undefined: frames
 */
export function senderOf(network: Network, from: string, version: 4 | 6 | undefined): string | Path {
  if (!/^(..:){5}..$/.test(from) || parsePrefix(from)) return from
  const { hostnames, ips } = network.withMac(from.toLowerCase())
  const fitting = ips.filter((ip) => parsePrefix(ip)?.version === (version ?? 4) && !isLinkLocal(ip))
  const isNode = fitting.length === 0 || (version === undefined && hostnames.length === 1)
  const senders = [...(isNode ? hostnames : fitting)].sort(naturalCompare)
  if (senders.length === 1) return senders[0]!
  const several = gaps.create('several-sources', { mac: from, senders: fewOf(senders) })
  return open(startAt(from), senders.length > 1 ? several : gaps.create('no-source', { ip: from }))
}

/**
 * Where packets of a host, or from an address, begin their way; or why that is not known. An address that
 * several nodes have begins at each.
 * @param vrf undefined: that of the address, and of a host the default one
 */
export function startsFrom(network: Network, from: string, vrf: string | undefined): Start[] | Path {
  const unknown = (why: Gap) => open(startAt(from), why)
  if (!parsePrefix(from)) {
    const hostname = network.hostCalled(from)
    const why =
      hostname === undefined ? gaps.create('no-agent', { hostname: from }) : network.gap(hostname, linkTable)
    if (hostname === undefined || why) return unknown(why!)
    const isThere = vrf === undefined || vrf === 'default' || network.links(hostname).get(vrf)?.type === 'vrf'
    if (!isThere) return unknown(gaps.create('no-vrf', { hostname, vrf }))
    return [{ trail: startAt(hostname), hostname, vrf: vrf ?? 'default' }]
  }
  const ip = normalizeIp(from)
  const vrfOf = (port: { hostname: string; interface: string }) =>
    network.gap(port.hostname, linkTable) ? undefined : network.links(port.hostname).get(port.interface)?.vrf
  const starts = (
    ports: ReturnType<Network['withAddress']>,
    trailOf: (port: (typeof ports)[number]) => Trail,
  ) =>
    ports.flatMap((port) => {
      const own = vrfOf(port)
      const fits = own !== undefined && (vrf === undefined || vrf === own)
      return fits ? [{ trail: trailOf(port), hostname: port.hostname, vrf: own }] : []
    })
  const own = starts(network.withAddress(ip), ({ hostname }) => startAt(hostname))
  if (own.length > 0) return own
  const beside = network.withNeighbor(ip).filter((port) => !leadsToSwitch(network, port))
  const behind = starts(beside, (port) =>
    remarked(startAt(port.hostname), remarks.create('source-without-agent', { ip, ...port })),
  )
  return behind.length > 0 ? behind : unknown(gaps.create('no-source', { ip }))
}

/**
 * Whether a switch is at the cable of an interface. Who knows an address there is not where its packets
 * come in: it may be their destination, on the far side of the network.
 */
function leadsToSwitch(network: Network, { hostname, interface: name }: Port): boolean {
  if (network.gap(hostname, linkTable)) return false
  const links = network.links(hostname)
  const below = links.get(name)?.parent ?? name
  const ports = [name, below, ...(links.get(below)?.active ?? [])]
  return ports.some((port) => switchPortAt(network, { hostname, interface: port }) !== undefined)
}

/** The port of a bridge at the other end of a cable, which may be a bond. */
function switchPortAt(network: Network, own: Port): Link | undefined {
  const peer = network.peerOf(own)
  if (!peer || network.gap(peer.hostname, linkTable)) return undefined
  const masterOf = (one: Link | undefined) => network.links(peer.hostname).get(one?.master ?? '')
  const end = network.portCalled(peer)
  const port = masterOf(end)?.type === 'bond' ? masterOf(end) : end
  return masterOf(port)?.type === 'bridge' ? port : undefined
}

/**
 * The address by which a node sends, and is answered: one of the interface by which it does, or else one of
 * its loopback, or of its VRF. Of several it is the lowest, as agents do not tell which was there first.
 */
export function addressOf(network: Network, { hostname, vrf }: Start, out: string | null, version: 4 | 6) {
  if (network.gap(hostname, addressTable)) return undefined
  const rows = network.rows(addressTable, hostname).filter((row) => {
    const text = String(row.address)
    return parsePrefix(text)?.version === version && row.vrf === vrf && !isLinkLocal(text)
  })
  const on = (name: string | null) => rows.filter((row) => row.interface === name)
  const [those = rows] = [on(out), on('lo')].filter((some) => some.length > 0)
  const [lowest] = those.map((row) => String(row.address)).sort(naturalCompare)
  return lowest?.split('/')[0]
}

const isLinkLocal = (text: string) => /^fe[89ab]/i.test(text)

/**
 * The interfaces by which a node sends into a VLAN, each with the tag that it puts on: one of the VLAN
 * itself, a bridge that has it, or a port at whose other end it is the VLAN of untagged frames. A bridge
 * without VLANs counts if it knows the address.
 */
export function interfacesIn(
  network: Network,
  hostname: string,
  vlan: number,
  macAddress: string,
): { readonly out: Link; readonly tag: number | null }[] {
  const links = [...network.links(hostname).values()].filter(({ isUp }) => isUp)
  const [own] = links.filter(({ type, vlans }) => type === 'vlan' && vlans[0] === String(vlan))
  if (own) return [{ out: own, tag: null }]
  const bridges = links.filter(({ type }) => type === 'bridge')
  const aware = bridges.filter(({ name }) =>
    links.some((port) => (port.name === name || port.master === name) && isInRanges(port.vlans, vlan)),
  )
  if (aware.length > 0) return aware.map((out) => ({ out, tag: vlan }))
  const knowing = network.gap(hostname, macTable)
    ? []
    : network.rows(macTable, hostname).filter((row) => row.macAddress === macAddress && row.vlan === null)
  const plain = bridges.filter(({ name }) => knowing.some(({ bridge }) => bridge === name))
  const access = links.filter(
    (port) => port.master === null && port.type !== 'bridge' && isAccess(network, hostname, port, vlan),
  )
  return [...plain, ...access].map((out) => ({ out, tag: null }))
}

function isAccess(network: Network, hostname: string, port: Link, vlan: number): boolean {
  return [port.name, ...port.active].some(
    (name) => switchPortAt(network, { hostname, interface: name })?.pvid === vlan,
  )
}
