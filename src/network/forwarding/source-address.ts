import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { containsSubnet, parsePrefix } from '../../base/text/net/ip.ts'
import { addressTable } from '../../tables/l3/address.ts'
import type { NetworkTables } from './network-tables.ts'
import type { RoutingPoint } from './packet.ts'

/**
 * Lists the addresses that a node may send from, lowest first: those of the egress interface, preferably in
 * the next hop's subnet, else those of the loopback, else any in the VRF. Agents do not report which is
 * primary.
 */
export function listSourceAddresses(
  network: NetworkTables,
  { hostname, vrf }: Pick<RoutingPoint, 'hostname' | 'vrf'>,
  version: 4 | 6,
  out: string | null | undefined,
  nextHopIp?: string | null,
): readonly string[] {
  const addresses = network.rowsIfKnown(addressTable, hostname).flatMap((row) => {
    const text = String(row.address)
    const prefix = parsePrefix(text)
    const isUsable = prefix?.version === version && row.vrf === vrf && !/^fe[89ab]/i.test(text)
    return isUsable ? { ip: text.split('/')[0]!, prefix, name: row.interface } : []
  })
  const nextHop = parsePrefix(nextHopIp ?? '')
  const onEgress = addresses.filter(({ name }) => name === out)
  const inSubnet = onEgress.filter(({ prefix }) => nextHop && containsSubnet(prefix, nextHop))
  const onLoopback = addresses.filter(({ name }) => network.isLoopback(hostname, name))
  const preferred = [inSubnet, onEgress, onLoopback].find(({ length }) => length > 0) ?? addresses
  return [...new Set(preferred.map(({ ip }) => ip))].sort(naturalCompare)
}
