import {
  containsSubnet,
  type IpPrefix,
  isLinkLocal,
  parsePrefix,
  toNetworkAddress,
} from '../../base/text/net/ip.ts'
import { isHostPrefix, SortedPrefixes } from '../../network/expectations/intent/prefix-samples.ts'
import { IdentityCache, memoizeByIdentity } from '../../network/memo/identity-cache.ts'
import { memoizeByHost } from '../../network/state/host-memo.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { findUntaggedUnit } from '../../network/state/polled-nodes.ts'
import { createRowIndex } from '../../network/state/row-index.ts'
import type { FieldValue, Row } from '../../tables/core/table.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { linkTable } from '../../tables/link/link.ts'

const getFirstVlan = ({ vlans }: Row) => (Array.isArray(vlans) ? vlans[0] : undefined)

const findByVlan = createRowIndex((row) => row.type === 'vlan' && getFirstVlan(row))

/** A longer list is abridged in a reason. It is cached, as is that of a VLAN, which all its ports share. */
const SHORT_LIST_LENGTH = 16
const getLists = memoizeByHost([linkTable, addressTable], () => new Map<string, readonly string[]>())

/**
 * Returns the subnets of a port's untagged traffic: its own or, for a bridge port, those of the SVI of its
 * PVID. Link-local and host addresses are ignored.
 */
export function listUntaggedSubnets(
  snapshot: NetworkState,
  hostname: string,
  port: Row,
  version: 4 | 6,
): readonly string[] {
  const master = snapshot.findLink(hostname, port.master)
  const isBridged = master?.type === 'bridge'
  const key = `${version} ${isBridged ? `${master.interface} ${port.pvid}` : port.interface}`
  const lists = getLists(snapshot, hostname)
  if (lists.has(key)) return lists.get(key)!
  const l3Interfaces = new Set<FieldValue | undefined>()
  if (!isBridged)
    l3Interfaces
      .add(port.interface)
      .add(findUntaggedUnit(snapshot, hostname, port.interface) ?? port.interface)
  else {
    if ((master.pvid ?? null) === (port.pvid ?? null)) l3Interfaces.add(master.interface)
    const children = snapshot.findRows(linkTable, hostname, 'parent', master.interface)
    for (const { row } of findByVlan(children, String(port.pvid))) l3Interfaces.add(row.interface)
  }
  const addresses = [...l3Interfaces].flatMap((name) =>
    snapshot.findRows(addressTable, hostname, 'interface', name),
  )
  const subnets = addresses
    .map(({ row }) => String(row.address))
    .filter((text) => {
      const prefix = text.includes(':') === (version === 6) && !isLinkLocal(text) && parsePrefix(text)
      return prefix && !isHostPrefix(prefix)
    })
  if (isBridged || l3Interfaces.size + addresses.length > SHORT_LIST_LENGTH) lists.set(key, subnets)
  return subnets
}

export const formatSubnets = (subnets: readonly string[]): string =>
  `${subnets.slice(0, SHORT_LIST_LENGTH).join(' ')}${subnets.length > SHORT_LIST_LENGTH ? ' ...' : ''}`

/** How the two most similar subnets of two lists relate. */
type SubnetRelation = 'equal' | 'overlapping' | 'disjoint'

const toNetworkKey = (prefix: IpPrefix) => `${toNetworkAddress(prefix)}/${prefix.length}`

/** Compares one list with many others, at a cost that depends only on the length of those. */
class SubnetIndex {
  private readonly keys: ReadonlySet<string>
  private readonly lengths: readonly number[]
  private readonly sorted: SortedPrefixes
  private readonly results = new IdentityCache<readonly string[], SubnetRelation>()

  constructor(subnets: readonly string[]) {
    const networks = toNetworks(subnets)
    this.keys = new Set(networks.map(toNetworkKey))
    this.lengths = [...new Set(networks.map(({ length }) => length))]
    this.sorted = new SortedPrefixes(networks)
  }

  compare(subnets: readonly string[]): SubnetRelation {
    return this.results.get(subnets, () => {
      const networks = toNetworks(subnets)
      const overlaps = (one: IpPrefix) =>
        !this.sorted.listWithin(one).next().done ||
        this.lengths.some((length) => length < one.length && this.keys.has(toNetworkKey({ ...one, length })))
      const isEqual = networks.some((one) => this.keys.has(toNetworkKey(one)))
      return isEqual ? 'equal' : networks.some(overlaps) ? 'overlapping' : 'disjoint'
    })
  }
}

const toNetworks = (subnets: readonly string[]): IpPrefix[] =>
  subnets.map((text) => parsePrefix(text)!).map((prefix) => ({ ...prefix, bits: toNetworkAddress(prefix) }))

const getIndex = memoizeByIdentity((subnets: readonly string[]) => new SubnetIndex(subnets))

/** Returns undefined if either list is empty. */
export function compareSubnets(a: readonly string[], b: readonly string[]): SubnetRelation | undefined {
  const shorter = a.length < b.length ? a : b
  const longer = a.length < b.length ? b : a
  if (shorter.length === 0) return undefined
  // The usual case needs no index.
  if (longer.length === 1) {
    const one = parsePrefix(a[0]!)!
    const other = parsePrefix(b[0]!)!
    if (!containsSubnet(one, other) && !containsSubnet(other, one)) return 'disjoint'
    return one.length === other.length ? 'equal' : 'overlapping'
  }
  return getIndex(longer).compare(shorter)
}
