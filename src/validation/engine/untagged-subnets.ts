import type { NetworkState } from '../../network/state/network-state.ts'
import { findUntaggedUnit } from '../../network/state/polled-nodes.ts'
import { createRowIndex } from '../../network/state/row-index.ts'
import type { FieldValue, Row } from '../../tables/core/table.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { linkTable } from '../../tables/link/link.ts'
import { containsSubnet, isLinkLocal, parsePrefix, toNetworkAddress } from '../../text/net/ip.ts'

const getFirstVlan = ({ vlans }: Row) => (Array.isArray(vlans) ? vlans[0] : undefined)

const findByVlan = createRowIndex((row) => row.type === 'vlan' && getFirstVlan(row))

/** Interfaces with more addresses are skipped, because the comparison is quadratic. */
const MAX_ADDRESSES = 16

/**
 * Returns the subnets of a port's untagged traffic: its own or, for a bridge port, those of the SVI of its
 * PVID. Link-local and host addresses are ignored.
 */
export function listUntaggedSubnets(snapshot: NetworkState, hostname: string, port: Row, version: 4 | 6) {
  const master = snapshot.findLink(hostname, port.master)
  const l3Interfaces = new Set<FieldValue | undefined>()
  if (master?.type !== 'bridge')
    l3Interfaces
      .add(port.interface)
      .add(findUntaggedUnit(snapshot, hostname, port.interface) ?? port.interface)
  else {
    if ((master.pvid ?? null) === (port.pvid ?? null)) l3Interfaces.add(master.interface)
    const children = snapshot.findRows(linkTable, hostname, 'parent', master.interface)
    const svis = findByVlan(children, String(port.pvid))
    for (const { row } of svis.slice(0, MAX_ADDRESSES)) l3Interfaces.add(row.interface)
  }
  const addresses = [...l3Interfaces].flatMap((name) =>
    snapshot.findRows(addressTable, hostname, 'interface', name),
  )
  if (addresses.length > MAX_ADDRESSES) return []
  return addresses
    .map(({ row }) => String(row.address))
    .filter((text) => {
      const prefix = parsePrefix(text)
      const isHostPrefix = prefix?.length === (version === 4 ? 32 : 128)
      return prefix?.version === version && !isHostPrefix && !isLinkLocal(text)
    })
}

/** True if both lists are non-empty and no subnets overlap. */
export function areSubnetsDisjoint(local: readonly string[], remote: readonly string[]): boolean {
  if (local.length === 0 || remote.length === 0) return false
  const parse = (subnets: readonly string[]) => subnets.map((text) => parsePrefix(text)!)
  const others = parse(remote)
  return !parse(local).some((a) => others.some((b) => containsSubnet(a, b) || containsSubnet(b, a)))
}

/** True if two subnets of the lists have the same network and prefix length. */
export function haveEqualSubnet(local: readonly string[], remote: readonly string[]): boolean {
  const toNetwork = (text: string) => `${toNetworkAddress(parsePrefix(text)!)}/${text.split('/')[1]}`
  const networks = new Set(remote.map(toNetwork))
  return local.some((text) => networks.has(toNetwork(text)))
}
