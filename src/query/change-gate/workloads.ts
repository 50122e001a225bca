import { type IpPrefix, parsePrefix, toNetworkAddress } from '../../base/text/net/ip.ts'
import type { ParsedChange } from '../../history/read/parsed-change.ts'
import { isDynamicRoute } from '../../protocol/query/routine-changes.ts'
import type { StoreReader } from '../../protocol/read-model.ts'
import { toListItems } from '../../tables/core/table.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { routeTable } from '../../tables/l3/route.ts'
import { linkTable } from '../../tables/link/link.ts'
import { listChangedFields } from '../changes/causes/row-timeline.ts'

const isHost = ({ version, length }: IpPrefix) => length === (version === 4 ? 32 : 128)
const toKey = (prefix: IpPrefix) => `${prefix.version} ${toNetworkAddress(prefix)}/${prefix.length}`

/**
 * Returns a test for the learned route to a host in a monitored subnet. EVPN adds, moves and withdraws such a
 * route with the host's neighbor entry.
 */
export async function createWorkloadTest(store: StoreReader): Promise<(change: ParsedChange) => boolean> {
  const hostnames = (await store.agents()).map(({ hostname }) => hostname)
  const [rows = []] = await store.rows([addressTable.name], hostnames)
  const addresses = rows.flatMap(({ row }) => parsePrefix(String(row.address)) ?? [])
  const subnets = new Set(addresses.map(toKey))
  const lengths = new Set(addresses.map(({ length }) => length))
  return ({ table, before, after }) => {
    const prefix = table.name === routeTable.name && parsePrefix(String((after ?? before)!.row.prefix))
    // A loopback is its own subnet.
    if (!prefix || !isHost(prefix) || subnets.has(toKey(prefix))) return false
    return (
      [before, after].every((one) => !one || (one.row.type === 'unicast' && isDynamicRoute(one.row))) &&
      lengths.values().some((length) => length < prefix.length && subnets.has(toKey({ ...prefix, length })))
    )
  }
}

/** The names that Docker, Podman, LXC, Calico, Cilium, libvirt and Proxmox give the ports of their guests. */
const GUEST_PREFIXES = ['veth', 'cali', 'lxc', 'vnet', 'tap', 'fwbr', 'fwpr', 'fwln']
const CONTAINER_TABLES: readonly string[] = [
  'docker-container',
  'docker-service',
  'docker-summary',
  'containerd',
]

const isGuest = (name: unknown) => GUEST_PREFIXES.some((prefix) => String(name).startsWith(prefix))

/** True if a container, or the port of a container or a virtual machine, came or went. */
export function isWorkload(change: ParsedChange): boolean {
  const { table, before, after } = change
  if (table.name !== linkTable.name) return CONTAINER_TABLES.includes(table.name)
  const { interface: name, type } = (after ?? before)!.row
  if (!before || !after) return isGuest(name) && (type !== 'bridge' || String(name).startsWith('fw'))
  const was = new Set(toListItems(before.row.members))
  const is = new Set(toListItems(after.row.members))
  const moved = [...was.symmetricDifference(is)]
  // A bridge takes its carrier and its MAC address from its ports.
  const derived: unknown[] = ['members', 'macAddress', ...([...was, ...is].every(isGuest) ? ['state'] : [])]
  return (
    moved.length > 0 &&
    moved.every(isGuest) &&
    listChangedFields(change).every((one) => derived.includes(one))
  )
}
