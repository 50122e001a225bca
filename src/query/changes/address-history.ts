import { formatAge } from '../../base/text/format/duration.ts'
import { normalizeIp } from '../../base/text/net/ip.ts'
import { forEachHost, type RowTransition } from '../../history/read/change-scan.ts'
import type { AvailableHistoryRange } from '../../history/read/history-access.ts'
import { type ParsedChange, parseTransition } from '../../history/read/parsed-change.ts'
import { readStateAt } from '../../history/read/point-in-time-reader.ts'
import type { RowKeyFilter } from '../../history/storage/chunk.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import { formatFieldForEvent } from '../../tables/core/event-builder.ts'
import { getStringArgument, parseMacArgument, parseVlanArgument } from '../../tables/core/filters.ts'
import type { QuerySpec, Row, Table } from '../../tables/core/table.ts'
import { macTable } from '../../tables/l2/mac.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { neighborTable } from '../../tables/l3/neighbor.ts'
import {
  createHostFilter,
  defineQuery,
  type QueryHandler,
  type QueryParams,
  renderResultTable,
} from '../core/handler.ts'
import {
  createEnumSchema,
  nullableNumberSchema,
  nullableStringSchema,
  stringSchema,
  timestampSchema,
} from '../core/json-schema.ts'
import { defineColumns, toHeaders } from '../core/result-columns.ts'
import {
  ADDRESS_EVENT_ACTIONS,
  type AddressLocation,
  type AddressLocationChange,
  buildAddressTimeline,
  describeAddressEvent,
} from './address-timeline.ts'
import { CHANGE_SCAN_TIMEOUT_MS, defaultToLastDay, scanHistory } from './history-range-scan.ts'

/** Extracts the location of an address from a row, by table. */
const LOCATORS_BY_TABLE: Readonly<Record<string, (row: Row) => AddressLocation>> = {
  [macTable.name]: (row) => ({
    kind: row.origin === true ? 'own' : row.remote === true ? 'far' : 'learned',
    interface: formatFieldForEvent(row, 'egressPort') ?? '?',
  }),
  [addressTable.name]: (row) => ({ kind: 'own', interface: formatFieldForEvent(row, 'interface') ?? '?' }),
  [neighborTable.name]: (row) => ({
    kind: row.remote === true ? 'far' : 'learned',
    interface: formatFieldForEvent(row, 'interface') ?? '?',
    mac: formatFieldForEvent(row, 'macAddress') ?? '?',
  }),
}

const TIMELINE_FIELDS = {
  time: timestampSchema,
  hostname: stringSchema,
  what: { ...createEnumSchema(...ADDRESS_EVENT_ACTIONS), 'x-title': 'Action' },
  vlan: nullableNumberSchema,
  from: nullableStringSchema,
  to: nullableStringSchema,
  sentence: stringSchema,
}

const TIMELINE_COLUMNS = defineColumns({ time: 'When', sentence: 'What' })

/** @param getKeyPrefixes returns the row key prefixes of the requested address */
function createAddressHistoryHandler(
  spec: QuerySpec,
  tables: readonly Table[],
  getKeyPrefixes: (args: QueryParams['args']) => readonly string[],
): QueryHandler {
  const schema = { name: spec.name, fields: TIMELINE_FIELDS, columns: TIMELINE_COLUMNS }
  return defineQuery(spec, schema, async (params, sources, now) => {
    const keyPrefixes = getKeyPrefixes(params.args)
    const vlan = parseVlanArgument(params.args)
    const isKeyWanted = (key: string) => keyPrefixes.some((prefix) => key.startsWith(prefix))
    const select = (transition: RowTransition) => {
      const change = parseTransition(transition)
      return change && (vlan === undefined || getVlan(change) === vlan) ? change : undefined
    }
    const scan = await scanHistory(tables, defaultToLastDay(params), sources, now, select, { isKeyWanted })
    const { items, isTruncated, range, warnings } = scan
    // Include the hosts that had the address throughout the range.
    const initial = await readInitialRows(range, tables, createHostFilter(params), isKeyWanted, select)
    const timeline = buildAddressTimeline([
      ...initial.map((change) => ({ ...toSighting(change), time: range.from, isInitial: true as const })),
      ...items.toReversed().map(toSighting),
    ])
    const isIpv6 = String(params.args.ip).includes(':')
    const resultTable = {
      name: spec.name,
      count: timeline.length,
      isTruncated,
      headers: toHeaders(TIMELINE_COLUMNS),
      cells: () =>
        timeline.map((entry) => [formatAge(now - entry.time), describeAddressEvent(entry, isIpv6)]),
      records: () =>
        timeline.map((entry) => {
          const { isNeighborEntry: _, ...fields } = entry
          return { ...fields, time: entry.time / 1000, sentence: describeAddressEvent(entry, isIpv6) }
        }),
    }
    return renderResultTable(resultTable, params, warnings)
  })
}

/** Reads the selected rows that existed at the start of the range. */
async function readInitialRows(
  { file, from, hosts }: AvailableHistoryRange,
  tables: readonly Table[],
  matchesHost: (hostname: string) => boolean,
  isKeyWanted: RowKeyFilter,
  select: (transition: RowTransition) => ParsedChange | undefined,
): Promise<ParsedChange[]> {
  const changes: ParsedChange[] = []
  const deadline = performance.now() + CHANGE_SCAN_TIMEOUT_MS
  const isComplete = await forEachHost(hosts.filter(matchesHost), deadline, (hostname) => {
    for (const { name: table } of tables)
      for (const [key, { row, changed }] of readStateAt(file, hostname, table, from, isKeyWanted)) {
        const change = select({ hostname, table, key, at: from, changed, after: row })
        if (change) changes.push(change)
      }
  })
  if (!isComplete) throw new ApiError(apiErrors.create('many-changes'))
  return changes
}

function toSighting(change: ParsedChange): AddressLocationChange {
  const locate = LOCATORS_BY_TABLE[change.table.name]!
  return {
    hostname: change.hostname,
    time: change.changed,
    vlan: getVlan(change),
    before: change.before && locate(change.before.row),
    after: change.after && locate(change.after.row),
  }
}

function getVlan({ before, after }: ParsedChange): number | null {
  const { vlan } = (after ?? before)!.row
  return typeof vlan === 'number' ? vlan : null
}

/** Handles `show mac-history`: where a MAC address was learned and where it moved. */
export const macHistoryHandler = createAddressHistoryHandler(
  builtinQueries['mac-history'],
  [macTable],
  (args) => [`${parseMacArgument(args)} `],
)

/** Handles `show address-history`: the interfaces that had an IP address, and its MAC addresses. */
export const addressHistoryHandler = createAddressHistoryHandler(
  builtinQueries['address-history'],
  [addressTable, neighborTable],
  (args) => {
    const ip = normalizeIp(getStringArgument(args, 'ip') ?? '')
    return [`${ip}/`, `${ip} `]
  },
)
