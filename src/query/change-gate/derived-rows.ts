/** Finds the rows that came or went with an interface, a VNI or a subnet. */

import {
  containsSubnet,
  formatIp,
  type IpPrefix,
  isLinkLocal,
  isRoutable,
  parsePrefix,
  toNetworkAddress,
} from '../../base/text/net/ip.ts'
import type { ParsedChange } from '../../history/read/parsed-change.ts'
import { isHostPrefix } from '../../network/expectations/intent/prefix-samples.ts'
import { isDynamicRoute } from '../../protocol/query/routine-changes.ts'
import { type Row, toListItems } from '../../tables/core/table.ts'
import { parseNexthop } from '../../tables/l3/route.ts'
import { isWorkload } from './workloads.ts'

/** The tables whose rows an operator creates, and from which others follow. */
const OBJECT_TABLES: readonly string[] = ['link', 'address', 'vxlan', 'vlan', 'evpn']
/** These rows are decisions of their own, also if they name a new interface. */
const INDEPENDENT_TABLES: readonly string[] = ['filter', 'rule']
const INTERFACE_FIELDS = ['interface', 'master', 'parent', 'bridge', 'egressPort', 'svi']

interface Subnet {
  readonly prefix: IpPrefix
  readonly name: string
}

const getRow = ({ before, after }: ParsedChange): Row => (after ?? before)!.row

/**
 * Returns, for each row that follows from an expected object, that object. Only additions follow from an
 * addition, and removals from a removal. Other nodes only learn routes and MAC addresses of it.
 */
export function findDerivedRows(
  changes: readonly ParsedChange[],
  isExpected: (change: ParsedChange) => boolean,
): Map<ParsedChange, ParsedChange> {
  const origins = new Map<ParsedChange, ParsedChange>()
  for (const side of ['before', 'after'] as const) {
    const rows = changes.filter((change) => !change[side] && !INDEPENDENT_TABLES.includes(change.table.name))
    const objects = rows.filter(({ table }) => OBJECT_TABLES.includes(table.name))
    const expected = objects.filter(isExpected)
    if (expected.length === 0) continue
    const subnets = [...new Map(objects.flatMap(listSubnets).map((one) => [one.name, one])).values()]
    const names = new Set(objects.flatMap(listOwnNames))
    const users = Map.groupBy(
      rows.flatMap((change) => listUsedNames(change, subnets).map((name) => ({ name, change }))),
      ({ name }) => name,
    )
    const reached = new Map(expected.map((object) => [object, object]))
    for (const [change, origin] of reached) {
      if (change !== origin) origins.set(change, origin)
      if (!OBJECT_TABLES.includes(change.table.name)) continue
      // A guest does not account for its bridge.
      const used = isWorkload(origin) ? [] : listUsedNames(change, subnets)
      for (const name of [...listOwnNames(change), ...used])
        for (const { change: user } of (names.delete(name) && users.get(name)) || [])
          if (!reached.has(user)) reached.set(user, origin)
    }
  }
  return origins
}

function listSubnets(change: ParsedChange): Subnet[] {
  const prefix = change.table.name === 'address' && parsePrefix(String(getRow(change).address))
  if (!prefix || isLinkLocal(formatIp(prefix))) return []
  return [{ prefix, name: `subnet ${toNetworkAddress(prefix)}/${prefix.length}` }]
}

function listOwnNames(change: ParsedChange): string[] {
  const { hostname, table } = change
  const row = getRow(change)
  if (table.name === 'link') return [`interface ${hostname} ${row.interface}`]
  return row.vni ? [`vni ${hostname} ${row.vni}`] : listSubnets(change).map(({ name }) => name)
}

function listUsedNames(change: ParsedChange, subnets: readonly Subnet[]): string[] {
  const { hostname, table } = change
  const row = getRow(change)
  if (table.name === 'route') {
    const prefix = parsePrefix(String(row.prefix))
    const hops = toListItems(row.nexthops).map(parseNexthop)
    const isDirect = hops.length > 0 && hops.every((hop) => hop && !hop.gateway)
    if (!prefix || !(isDirect || (row.type === 'unicast' && isDynamicRoute(row)))) return []
    const isLocal = isDirect && (isHostPrefix(prefix) || !isRoutable(prefix) || isLinkLocal(formatIp(prefix)))
    return [
      ...subnets.flatMap((one) =>
        (isHostPrefix(prefix) || prefix.length === one.prefix.length) && containsSubnet(one.prefix, prefix)
          ? one.name
          : [],
      ),
      ...(isLocal ? hops.map((hop) => `interface ${hostname} ${hop!.interface}`) : []),
    ]
  }
  // A remote MAC address has its VTEP after the port.
  const ports = INTERFACE_FIELDS.flatMap((field) => (row[field] ? String(row[field]).split(/[: ]/)[0]! : []))
  return [...ports.map((port) => `interface ${hostname} ${port}`), `vni ${hostname} ${row.vni}`]
}
