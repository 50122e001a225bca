import { truncatePrintable } from '../../base/text/format/table.ts'
import { subtractList } from '../../base/text/parse/subtract-list.ts'
import { toColumns } from '../core/columns.ts'
import { createEventBuilder, formatFieldForEvent, formatListForEvent } from '../core/event-builder.ts'
import { COMMON_QUERY_USAGE, getStringArgument, matchesFilter } from '../core/filters.ts'
import type { EventDraft, QueryArguments, Row, StoredRow, Table, TableChange } from '../core/table.ts'

const keys = ['daemon', 'vni']

const vniColumns = toColumns('Hostname', 'VNI')
const buildFilter = (args: QueryArguments) => {
  const vni = getStringArgument(args, 'text-vni')
  return ({ row }: StoredRow) => matchesFilter(vni, String(row.vni))
}

/**
 * EVPN L2 and L3 VNIs. `daemon` names the zebra instance. `inKernel` is true if the kernel has an interface
 * for the VNI. `vtepIp` is the local VTEP, and `remoteVteps` are the other VTEPs of an L2 VNI. `duplicates`
 * lists the MAC and IP addresses flagged by duplicate address detection. `state` is zebra's state of an L3
 * VNI, `up` or `down`. `missingRouterMacs` lists the remote VTEPs that its routes use although the kernel has
 * no router MAC for them.
 */
export const evpnTable: Table = {
  name: 'evpn',
  fields: [
    ...[...keys, 'type', 'vrf', 'interface', 'svi', 'vtepIp', 'inKernel', 'rd', 'exportRt', 'importRt'],
    ...['remoteVteps', 'multicastGroup', 'routerMac', 'advertiseAll', 'advertiseGateway', 'duplicates'],
    ...['state', 'missingRouterMacs'],
  ],
  types: {
    integer: ['vni'],
    boolean: ['inKernel', 'advertiseAll', 'advertiseGateway'],
    list: ['exportRt', 'importRt', 'remoteVteps', 'duplicates', 'missingRouterMacs'],
  },
  omittedFromSql: ['state', 'missingRouterMacs'],
  keys,
  shows: [
    {
      name: 'evpn',
      usage: `show evpn [vni <text-vni>] ${COMMON_QUERY_USAGE}`,
      summary: 'EVPN VNIs with their route targets and kernel state',
      columns: toColumns(...vniColumns, 'VTEP IP?', 'In Kernel', 'Export RT?', 'Import RT?', 'Last Changed'),
      filter: buildFilter,
    },
    {
      name: 'evpn-duplicates',
      usage: `show evpn duplicates [vni <text-vni>] ${COMMON_QUERY_USAGE}`,
      summary: 'MAC and IP addresses flagged by EVPN duplicate address detection',
      columns: toColumns(...vniColumns, 'VRF?', 'Duplicates', 'Last Changed'),
      filter: (args) => {
        const matches = buildFilter(args)
        return (stored) => matches(stored) && getList(stored.row, 'duplicates').length > 0
      },
    },
  ],
  displayName: (row) => `VNI ${row.vni}`,
  toEvent,
}

function getList(row: Row | undefined, field: string): string[] {
  const list = row?.[field]
  return Array.isArray(list) ? list.map(String) : []
}

/** Reports duplicate addresses, whose owners are only intermittently reachable. */
function toEvent({ hostname, before, after }: TableChange): EventDraft | undefined {
  const vni = formatFieldForEvent(after ?? before, 'vni')
  if (vni === undefined) return undefined
  const previous = getList(before, 'duplicates')
  const current = getList(after, 'duplicates')
  const event = createEventBuilder('EVPN', `EVPN: ${truncatePrintable(hostname)} VNI ${vni}`, `VNI ${vni}`)
  const found = subtractList(current, previous)
  if (found.length > 0)
    return event('ERROR', `duplicate address: ${formatListForEvent(found)} is flapping between hosts`)
  if (previous.length === 0 || current.length > 0) return undefined
  return event('INFO', `no duplicate address any more; there was ${formatListForEvent(previous)}`, true)
}
