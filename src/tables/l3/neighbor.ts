import { containsPrefix, parsePrefix } from '../../text/net/ip.ts'
import { fieldColumn, hostnameColumn, lastChangedColumn } from '../core/columns.ts'
import {
  createNameFilter,
  matchesFilter,
  parseMacArgument,
  parsePrefixArgument,
  TIME_ARGS_USAGE,
} from '../core/filters.ts'
import { createFullParser } from '../core/incremental.ts'
import { getString, getStrings } from '../core/json.ts'
import { isMacAddress } from '../core/mac-address.ts'
import type { TableSource } from '../core/source.ts'
import type {
  IncrementalSpec,
  JsonObject,
  QueryArguments,
  Row,
  StoredRow,
  Table,
  TableQuerySpec,
} from '../core/table.ts'
import { createInterfaceVrfLookup, interfaceSource, parseInterfaces } from '../link/ip-link.ts'

// `nud all` includes NOARP entries, which is the state of neighbors learned through EVPN.
const source: TableSource = {
  kind: 'netlink',
  argv: ['ip', '-d', '-j', 'neigh', 'show', 'nud', 'all'],
  triggers: [],
  objectKind: 'neighbor',
  requiredFields: ['dst', 'dev'],
}
const sources: readonly TableSource[] = [source, interfaceSource]
const keys = ['ipAddress', 'interface']

const incremental: IncrementalSpec = {
  dependsOn: 'link',
  groupKey: (item) => `${getString(item, 'dst')} ${getString(item, 'dev')}`,
  applyEvent: (_, { op, item }) => (op === 'gone' ? [] : [item]),
  createRowBuilder: (outputs) => {
    const vrf = createInterfaceVrfLookup(parseInterfaces(outputs[1] ?? '[]'))
    return (_, items) => items.flatMap((item) => toNeighborRows(item, vrf))
  },
}

/**
 * Neighbors with a resolved MAC address. The NUD state (REACHABLE, STALE, DELAY, PROBE) changes every few
 * seconds and is not stored.
 */
export const neighborTable: Table = {
  name: 'neighbor',
  sources,
  fields: ['ipAddress', 'interface', 'macAddress', 'vrf', 'remote'],
  types: { boolean: ['remote'] },
  keys,
  parse: createFullParser(incremental, { sources, keys, requiredSource: 1 }),
  incremental: incremental,
  shows: [createQuerySpec('ip', 4), createQuerySpec('ipv6', 6)],
}

function toNeighborRows(item: JsonObject, vrf: (name: string) => string): Row[] {
  const ipAddress = getString(item, 'dst')!
  const dev = getString(item, 'dev')!
  const macAddress = getString(item, 'lladdr')
  const states = getStrings(item, 'state')
  const remote = 'extern_learn' in item
  // FAILED and INCOMPLETE entries can keep an old address. Multicast and loopback entries are NOARP. On an
  // NHRP tunnel, the link-layer address is an IP address.
  const isResolved =
    macAddress !== undefined &&
    isMacAddress(macAddress) &&
    !states.some((state) => state === 'FAILED' || state === 'INCOMPLETE')
  if (!isResolved || (states.includes('NOARP') && !remote)) return []
  return [{ ipAddress, interface: dev, macAddress, vrf: vrf(dev), remote }]
}

function createQuerySpec(family: 'ip' | 'ipv6', version: 4 | 6): TableQuerySpec {
  return {
    name: `${family}-neighbors`,
    usage: `show ${family} neighbors [<remote-interface>] [<ip>] [vrf <vrf>] [<mac>] ${TIME_ARGS_USAGE} [count] [json]`,
    summary: `IPv${version} neighbors with a resolved MAC address; Remote marks those learned from another switch`,
    columns: [
      fieldColumn('IP Address', 'ipAddress'),
      hostnameColumn,
      fieldColumn('Interface', 'interface'),
      fieldColumn('MAC Address', 'macAddress'),
      fieldColumn('VRF', 'vrf'),
      fieldColumn('Remote', 'remote'),
      lastChangedColumn,
    ],
    filter: (args) => buildFilter(args, version),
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
    return !ip || (address !== undefined && containsPrefix(ip, address))
  }
}
