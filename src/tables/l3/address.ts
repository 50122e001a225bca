import { containsSubnet, hasHostBits, type IpPrefix, parsePrefix } from '../../base/text/net/ip.ts'
import { toColumns } from '../core/columns.ts'
import { COMMON_QUERY_USAGE, createNameFilter, parsePrefixArgument } from '../core/filters.ts'
import type { QueryArguments, StoredRow, Table, TableQuerySpec } from '../core/table.ts'

/** IPv4 and IPv6 interface addresses, excluding 127.0.0.0/8 and ::1. */
export const addressTable: Table = {
  name: 'address',
  fields: ['address', 'interface', 'vrf'],
  keys: ['address', 'interface'],
  shows: [createQuerySpec('ip', 4), createQuerySpec('ipv6', 6)],
}

function createQuerySpec(family: 'ip' | 'ipv6', version: 4 | 6): TableQuerySpec {
  return {
    name: `${family}-addresses`,
    usage: `show ${family} addresses [<remote-interface>] [<ip>|<ip/prefixlen>] [vrf <vrf>] ${COMMON_QUERY_USAGE}`,
    summary: `IPv${version} interface addresses, optionally within a prefix`,
    columns: toColumns('Address', 'Hostname', 'Interface', 'VRF', 'Last Changed'),
    filter: (args) => buildFilter(args, version),
  }
}

function buildFilter(args: QueryArguments, version: 4 | 6): (stored: StoredRow) => boolean {
  const prefix = parsePrefixArgument(args, version)
  const name = createNameFilter(args, 'remote-interface')
  const vrf = createNameFilter(args, 'vrf')
  const separator = version === 4 ? '.' : ':'
  return ({ row }) =>
    String(row.address).includes(separator) &&
    name(row.interface) &&
    vrf(row.vrf) &&
    (!prefix || matchesPrefix(prefix, String(row.address)))
}

/**
 * A bare address matches with any prefix length, an address with a length must match both, and a network
 * prefix matches every address in it.
 */
function matchesPrefix(wanted: IpPrefix, text: string): boolean {
  const address = parsePrefix(text)
  if (!address) return false
  if (hasHostBits(wanted)) return wanted.bits === address.bits && wanted.length === address.length
  return containsSubnet(wanted, { ...address, length: address.version === 4 ? 32 : 128 })
}
