import type { FieldValue, Row, StoredRow } from '../../../tables/core/table.ts'
import { addressTable } from '../../../tables/l3/address.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { containsPrefix, parsePrefix } from '../../../text/net/ip.ts'
import type { Evidence } from './snapshot.ts'

const firstVlanOf = ({ vlans }: Row) => (Array.isArray(vlans) ? vlans[0] : undefined)

const grouped = new WeakMap<readonly StoredRow[], ReadonlyMap<unknown, readonly StoredRow[]>>()

/** The interfaces of VLANs among these. Made once: a host may tell 10,000, and as many ports that ask. */
function byVlan(links: readonly StoredRow[]): ReadonlyMap<unknown, readonly StoredRow[]> {
  const found = grouped.get(links) ?? Map.groupBy(links, ({ row }) => row.type === 'vlan' && firstVlanOf(row))
  grouped.set(links, found)
  return found
}

/** An interface with more addresses says nothing: each is compared with each at the other end. */
const ADDRESSES = 16

/**
 * The IP networks, of one version, of what an interface sends and takes untagged: those of the interface
 * itself or, where it is the port of a bridge, of its VLAN's interface. Addresses that are valid on one link
 * only, and those without a network, say nothing.
 */
export function networksOf(evidence: Evidence, hostname: string, port: Row, version: 4 | 6): string[] {
  const linksWith = (field: string, value: FieldValue | undefined) =>
    evidence.rowsWith(linkTable, hostname, field, value)
  const master = linksWith('interface', port.master)[0]?.row
  const homes = new Set<FieldValue | undefined>()
  if (master?.type !== 'bridge') homes.add(port.interface)
  else {
    if ((master.pvid ?? null) === (port.pvid ?? null)) homes.add(master.interface)
    const above = byVlan(linksWith('parent', master.interface)).get(String(port.pvid)) ?? []
    for (const { row } of above.slice(0, ADDRESSES)) homes.add(row.interface)
  }
  const addresses = [...homes].flatMap((name) => evidence.rowsWith(addressTable, hostname, 'interface', name))
  if (addresses.length > ADDRESSES) return []
  return addresses
    .map(({ row }) => String(row.address))
    .filter((text) => {
      const prefix = parsePrefix(text)
      const isWhole = prefix?.length === (version === 4 ? 32 : 128)
      return prefix?.version === version && !isWhole && !/^(169\.254\.|fe80:)/.test(text)
    })
}

/** Whether both have networks, and none in common. */
export function areApart(ours: readonly string[], theirs: readonly string[]): boolean {
  const isShared = (one: string, other: string) => {
    const [a, b] = [parsePrefix(one)!, parsePrefix(other)!]
    return containsPrefix(a, b) || containsPrefix(b, a)
  }
  return (
    ours.length > 0 && theirs.length > 0 && !ours.some((one) => theirs.some((other) => isShared(one, other)))
  )
}
