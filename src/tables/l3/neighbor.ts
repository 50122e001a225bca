import { containsSubnet, formatIp, parsePrefix } from '../../base/text/net/ip.ts'
import { toColumns } from '../core/columns.ts'
import {
  COMMON_QUERY_USAGE,
  createNameFilter,
  matchesFilter,
  parseMacArgument,
  parsePrefixArgument,
} from '../core/filters.ts'
import { createIpIndex } from '../core/ip-index.ts'
import type { QueryArguments, StoredRow, Table, TableQuerySpec } from '../core/table.ts'

/** Neighbors with a resolved MAC address. The NUD state changes every few seconds and is not stored. */
export const neighborTable: Table = {
  name: 'neighbor',
  fields: ['ipAddress', 'interface', 'macAddress', 'vrf', 'remote'],
  types: { boolean: ['remote'] },
  keys: ['ipAddress', 'interface'],
  isLarge: true,
  index: createIpIndex('ipAddress', 'addresses'),
  shows: [createQuerySpec('ip', 4), createQuerySpec('ipv6', 6)],
}

/** The entries that a trace cannot take as learned. `state` is `permanent` or, of a gateway, `failed`. */
export const neighborStateTable: Table = {
  name: 'neighbor-state',
  title: 'neighbor',
  fields: ['ipAddress', 'interface', 'state'],
  keys: ['ipAddress', 'interface'],
  shows: [],
}

function createQuerySpec(family: 'ip' | 'ipv6', version: 4 | 6): TableQuerySpec {
  return {
    name: `${family}-neighbors`,
    usage: `show ${family} neighbors [<remote-interface>] [<ip>] [vrf <vrf>] [<mac>] ${COMMON_QUERY_USAGE}`,
    summary: `IPv${version} neighbors with a resolved MAC address; Remote marks entries learned from another switch`,
    columns: toColumns('IP Address', 'Hostname', 'Interface', 'MAC Address', 'VRF', 'Remote', 'Last Changed'),
    filter: (args) => buildFilter(args, version),
    lookup: (args) => {
      const ip = parsePrefixArgument(args, version)
      return ip?.length === (version === 4 ? 32 : 128) ? [formatIp(ip)] : undefined
    },
    groupArguments: ['remote-interface'],
  }
}

function buildFilter(args: QueryArguments, version: 4 | 6): (stored: StoredRow) => boolean {
  const ip = parsePrefixArgument(args, version)
  const mac = parseMacArgument(args)
  const name = createNameFilter(args, 'remote-interface')
  const vrf = createNameFilter(args, 'vrf')
  const separator = version === 4 ? '.' : ':'
  return ({ row }) => {
    if (!String(row.ipAddress).includes(separator)) return false
    if (!name(row.interface) || !vrf(row.vrf) || !matchesFilter(mac, row.macAddress)) return false
    const address = ip && parsePrefix(String(row.ipAddress))
    return !ip || (address !== undefined && containsSubnet(ip, address))
  }
}
