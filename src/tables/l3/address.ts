import { type IpPrefix, parsePrefix } from '../../text/net/ip.ts'
import { fieldColumn, hostnameColumn, lastChangedColumn } from '../core/columns.ts'
import { uniqueRows } from '../core/dedupe.ts'
import {
  createNameFilter,
  matchesAddressFilter,
  parsePrefixArgument,
  TIME_ARGS_USAGE,
} from '../core/filters.ts'
import { getNumber, getString } from '../core/json.ts'
import type { QueryArguments, Row, StoredRow, Table, TableQuerySpec } from '../core/table.ts'
import { createInterfaceVrfLookup, interfaceSource, parseInterfaces } from '../link/ip-link.ts'

const keys = ['address', 'interface']

/** IPv4 and IPv6 interface addresses, excluding 127.0.0.0/8 and ::1. */
export const addressTable: Table = {
  name: 'address',
  sources: [interfaceSource],
  fields: ['address', 'interface', 'vrf'],
  keys,
  parse: ([output]) => (output === undefined ? [] : uniqueRows(keys, parseAddresses(output))),
  shows: [createQuerySpec('ip', 4), createQuerySpec('ipv6', 6)],
}

function parseAddresses(output: string): Row[] {
  const interfaces = parseInterfaces(output)
  const vrf = createInterfaceVrfLookup(interfaces)
  return interfaces.flatMap(({ name, addresses }) =>
    addresses.flatMap((item) => {
      const local = getString(item, 'local')
      // Old iproute2 versions print an empty object for each filtered address.
      if (local === undefined || local === '::1' || local.startsWith('127.')) return []
      const length = getNumber(item, 'prefixlen') ?? (local.includes(':') ? 128 : 32)
      return [{ address: `${local}/${length}`, interface: name, vrf: vrf(name) }]
    }),
  )
}

function createQuerySpec(family: 'ip' | 'ipv6', version: 4 | 6): TableQuerySpec {
  return {
    name: `${family}-addresses`,
    usage: `show ${family} addresses [<remote-interface>] [<ip>|<ip/prefixlen>] [vrf <vrf>] ${TIME_ARGS_USAGE} [count] [json]`,
    summary: `IPv${version} interface addresses, optionally within a prefix`,
    columns: [
      fieldColumn('Address', 'address'),
      hostnameColumn,
      fieldColumn('Interface', 'interface'),
      fieldColumn('VRF', 'vrf'),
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
