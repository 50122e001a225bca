import type { KernelLink } from '../../agent/sources/netlink-requests.ts'
import type { NetworkNamespace } from './network-namespace.ts'

/** A node, or the namespace that has the bridges. */
export interface CabledNamespace {
  readonly namespace: NetworkNamespace
  /** Undefined for the namespace of the bridges. */
  readonly hostname?: string
  readonly managementInterface?: string | undefined
}

export interface Cable {
  readonly interface: string
  readonly peerHostname: string
  readonly peerInterface: string
  readonly peerMtu: number | undefined
}

export interface LabCabling {
  /** By the hostname of a node or bridge. */
  readonly cables: ReadonlyMap<string, readonly Cable[]>
  /** The interface name of each bridge that a node is cabled to, by its hostname. */
  readonly bridges: ReadonlyMap<string, string>
}

interface VethEnd {
  readonly place: CabledNamespace
  readonly link: KernelLink
  readonly hostname: string
  readonly bridge: string | undefined
}

/** Pairs the veth interfaces of the nodes and of the bridges, whether they are up or down. */
export function readCabling(places: readonly CabledNamespace[]): LabCabling {
  const nodeNames = new Set(places.flatMap(({ hostname }) => hostname ?? []))
  const ends = places.flatMap((place) => listVethEnds(place, nodeNames))
  const byIndexes = Map.groupBy(ends, ({ link }) => `${link.index} ${link.peerIndex}`)
  // Every namespace numbers its own interfaces, so the indexes only narrow the search.
  const findPeer = ({ place, link }: VethEnd) =>
    byIndexes
      .get(`${link.peerIndex} ${link.index}`)
      ?.find((other) => place.namespace.hasPeerIn(link, other.place.namespace))
  const cables = new Map<string, Cable[]>()
  const bridges = new Map<string, string>()
  for (const end of ends) {
    const peer = findPeer(end)
    // A cable between two bridges may belong to anything on this machine.
    if (!peer || (end.bridge !== undefined && peer.bridge !== undefined)) continue
    if (end.bridge !== undefined) bridges.set(end.hostname, end.bridge)
    if (!cables.has(end.hostname)) cables.set(end.hostname, [])
    cables.get(end.hostname)!.push({
      interface: end.link.name,
      peerHostname: peer.hostname,
      peerInterface: peer.link.name,
      peerMtu: peer.link.mtu,
    })
  }
  return { cables, bridges }
}

function listVethEnds(place: CabledNamespace, nodeNames: ReadonlySet<string>): VethEnd[] {
  const links = place.namespace.listLinks()
  const bridges = new Map(links.filter(({ kind }) => kind === 'bridge').map((one) => [one.index, one.name]))
  return links
    .filter(({ kind, name }) => kind === 'veth' && name !== place.managementInterface)
    .flatMap((link): VethEnd | [] => {
      if (place.hostname !== undefined) return { place, link, hostname: place.hostname, bridge: undefined }
      const bridge = bridges.get(link.masterIndex ?? 0)
      return bridge === undefined
        ? []
        : { place, link, hostname: toBridgeHostname(bridge, nodeNames), bridge }
    })
}

function toBridgeHostname(bridge: string, nodeNames: ReadonlySet<string>): string {
  const name = bridge.toLowerCase().replace(/[^\w.-]|\.$/g, '-')
  return nodeNames.has(name) || !/^[a-z\d]/.test(name) ? `bridge-${name}` : name
}
