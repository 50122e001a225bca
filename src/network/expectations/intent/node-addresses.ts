import { naturalCompare } from '../../../base/text/format/natural-sort.ts'
import { normalizeHostname } from '../../../base/text/net/hostname.ts'
import { type IpPrefix, isLinkLocal, parsePrefix, toNetworkAddress } from '../../../base/text/net/ip.ts'
import { createNodeMatcher } from '../../../base/text/net/node-selector.ts'
import { addressTable } from '../../../tables/l3/address.ts'
import type { ForwardingView } from '../../forwarding/forwarding-view.ts'
import { type FlowEndpoint, findEndpoints } from '../../graph/endpoints.ts'
import { IdentityCache } from '../../memo/identity-cache.ts'
import type { NetworkState } from '../../state/network-state.ts'
import { isNodeLoopback } from '../../state/polled-nodes.ts'
import { SortedPrefixes } from './prefix-samples.ts'

/** An interface's address, as a full-length prefix. */
export interface NodeAddress extends FlowEndpoint, IpPrefix {
  readonly interface: string
  readonly subnet: IpPrefix
}

const addressesByRows = new IdentityCache<object, readonly NodeAddress[]>()

function readAddresses(snapshot: NetworkState, hostname: string): readonly NodeAddress[] {
  const held = snapshot.identifyHeldRows(addressTable, hostname)
  snapshot.noteRead(addressTable, hostname)
  if (held === 'oversized') return []
  return addressesByRows.get(held, () =>
    snapshot.getLastKnownRows(addressTable, hostname).flatMap(({ row }) => {
      const [ip = ''] = String(row.address).split('/')
      const own = parsePrefix(ip)
      const prefix = parsePrefix(String(row.address))
      if (!own || !prefix || isLinkLocal(ip)) return []
      const subnet = { ...prefix, bits: toNetworkAddress(prefix) }
      return { ...own, hostname, ip, vrf: String(row.vrf), interface: String(row.interface), subnet }
    }),
  )
}

/**
 * Finds nodes and their addresses. A silent node has its last known ones, so that a rule does not pass
 * because the node is missing from it.
 */
export class NodeAddresses {
  private readonly snapshot: NetworkState
  private readonly network: ForwardingView
  readonly hostnames: readonly string[]
  private readonly addresses: SortedPrefixes<NodeAddress>
  readonly subnets: SortedPrefixes
  /** The addresses in each subnet. The longest subnets come first. */
  private readonly membersByLength: readonly (readonly [number, ReadonlyMap<string, NodeAddress[]>])[]
  private readonly primaries: ReadonlySet<string>
  private readonly mainAddresses = new Map<string, readonly NodeAddress[]>()
  private readonly matches = new Map<string, readonly string[]>()

  constructor(snapshot: NetworkState, network: ForwardingView) {
    this.snapshot = snapshot
    this.network = network
    this.hostnames = snapshot.hostnames.toSorted(naturalCompare)
    const all = this.hostnames.flatMap((hostname) => this.listAll(hostname))
    this.addresses = new SortedPrefixes(all)
    this.subnets = new SortedPrefixes(all.map(({ subnet }) => subnet))
    this.membersByLength = [...Map.groupBy(all, ({ subnet }) => subnet.length)]
      .sort(([a], [b]) => b - a)
      .map(([length, group]) => [
        length,
        Map.groupBy(group, ({ subnet }) => `${subnet.version} ${subnet.bits}`),
      ])
    this.primaries = new Set(
      findEndpoints(snapshot).routers.flatMap(({ ip, isPrimary }) => (isPrimary ? ip : [])),
    )
  }

  /** Lists the nodes that a hostname, a glob or a label selector matches. */
  selectNodes(pattern: string): readonly string[] {
    const { snapshot } = this
    if (snapshot.hasAgent(normalizeHostname(pattern))) return [normalizeHostname(pattern)]
    if (!this.matches.has(pattern)) {
      const isMatch = createNodeMatcher(pattern)
      this.matches.set(
        pattern,
        this.hostnames.filter((hostname) => isMatch({ hostname, labels: snapshot.getLabels(hostname) })),
      )
    }
    return this.matches.get(pattern)!
  }

  listAll(hostname: string): readonly NodeAddress[] {
    return readAddresses(this.snapshot, hostname)
  }

  listWithin(prefix: IpPrefix): NodeAddress[] {
    return [...this.addresses.listWithin(prefix)]
  }

  /** Lists the addresses of the smallest subnet of an interface that contains the prefix. */
  listAttached(prefix: IpPrefix): readonly NodeAddress[] {
    for (const [length, members] of this.membersByLength) {
      if (length > prefix.length) continue
      const found = members.get(`${prefix.version} ${toNetworkAddress({ ...prefix, length })}`)
      if (found) return found
    }
    return []
  }

  /**
   * Returns the one address per IP version that stands for a node in a VRF: its main loopback, else one on a
   * port that is cabled to a monitored node, which rules out most management ports.
   */
  listMain(hostname: string, vrf: string): readonly NodeAddress[] {
    const key = `${hostname} ${vrf}`
    if (!this.mainAddresses.has(key)) {
      const inVrf = this.listAll(hostname).filter((address) => address.vrf === vrf)
      const byVersion = Map.groupBy(inVrf, ({ version }) => version)
      this.mainAddresses.set(
        key,
        [...byVersion.values()].map((candidates) => this.selectMain(candidates)),
      )
    }
    return this.mainAddresses.get(key)!
  }

  private selectMain(candidates: readonly NodeAddress[]): NodeAddress {
    const primary = candidates.find(
      (address) =>
        this.primaries.has(address.ip) && isNodeLoopback(this.snapshot, address.hostname, address.interface),
    )
    if (primary || candidates.length === 1) return primary ?? candidates[0]!
    const { network } = this
    const ranked = candidates.map((address) => {
      const isShared = this.listWithin(address).some(({ hostname }) => hostname !== address.hostname)
      const isCabled = network.cabling
        .listPeersBelow(address)
        .some((peer) => network.resolveHost(peer.hostname) !== undefined)
      return { address, rank: 2 * Number(isShared) + Number(!isCabled) }
    })
    return ranked.sort((a, b) => a.rank - b.rank || naturalCompare(a.address.ip, b.address.ip))[0]!.address
  }
}
