import { type IpPrefix, parsePrefix } from '../../text/net/ip.ts'
import { fieldColumns, hostnameColumn, lastChangedColumn } from '../core/columns.ts'
import {
  createNameFilter,
  matchesAddressFilter,
  parsePrefixArgument,
  TIME_ARGS_USAGE,
} from '../core/filters.ts'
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
    usage: `show ${family} addresses [<remote-interface>] [<ip>|<ip/prefixlen>] [vrf <vrf>] ${TIME_ARGS_USAGE} [count] [json]`,
    summary: `IPv${version} interface addresses, optionally within a prefix`,
    columns: [
      ...fieldColumns('Address'),
      hostnameColumn,
      ...fieldColumns('Interface', 'VRF'),
      lastChangedColumn,
    ],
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
    matchesPrefix(prefix, String(row.address))
}

function matchesPrefix(prefix: IpPrefix | undefined, text: string): boolean {
  const parsed = prefix && parsePrefix(text)
  return !prefix || (parsed !== undefined && matchesAddressFilter(prefix, parsed))
}
