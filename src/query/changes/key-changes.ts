import { formatAge } from '../../base/text/format/duration.ts'
import type { ParsedChange } from '../../history/read/parsed-change.ts'
import type { HistoryDb } from '../../history/storage/history-db.ts'
import { queryWarnings } from '../../protocol/messages/query-warnings.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import { getTableTitle, tables } from '../../tables/index.ts'
import { defineQuery, renderResultTable } from '../core/handler.ts'
import { createEnumSchema, numberSchema, stringSchema, timestampSchema } from '../core/json-schema.ts'
import { toHeaders } from '../core/result-columns.ts'
import { classifyLayer, isNetworkTable, LAYERS, type Layer, STATE_FIELDS } from './causes/layers.ts'
import { listChangedFields } from './causes/row-timeline.ts'
import { formatRowName, summarizeChange } from './change-summary.ts'
import { readChanges } from './history-range-scan.ts'
import { CHANGE_SUMMARY_COLUMNS } from './show-changes.ts'

/** Routes, neighbors, MAC addresses and probes change all the time, and mostly as effects. */
const KEY_TABLES = tables.filter(({ name, isLarge }) => isNetworkTable(name) && !isLarge && name !== 'probe')
/** Somebody made these changes, so each of them counts. */
const EDIT_LAYERS: readonly Layer[] = ['configuration', 'admin state']
/** In the other layers, only these tables have rows whose coming and going is news. */
const MEMBERSHIP_TABLES = ['services', 'lldp', 'bgp', 'ospf', 'isis', 'rip', 'bfd', 'clag']
const GROUP_WINDOW_MS = 10_000
/** A new agent has reported all its tables by then. */
export const FIRST_REPORT_MS = 60_000
/** Most of that report arrives at once. Decoding it would take seconds in a new network of 1,000 nodes. */
const FIRST_SYNC_MS = 5000
const MAX_GROUPS = 50

const KEY_CHANGES_SCHEMA = {
  name: 'key-changes',
  columns: CHANGE_SUMMARY_COLUMNS,
  fields: {
    hostname: stringSchema,
    table: stringSchema,
    what: stringSchema,
    change: stringSchema,
    layer: createEnumSchema(...LAYERS),
    similar: { ...numberSchema, description: 'the number of similar changes that this one stands for' },
    lastChanged: timestampSchema,
  },
}

interface KeyChangeGroup {
  readonly newest: ParsedChange
  similar: number
}

/** Handles `show key-changes`: a short list of the changes that an operator would want to know of. */
export const keyChangesHandler = defineQuery(
  builtinQueries['key-changes'],
  KEY_CHANGES_SCHEMA,
  async (params, sources, now) => {
    const isFirstReport = createFirstReportFilter()
    const filter = (change: ParsedChange, file: HistoryDb) =>
      isFirstReport(change, file) ? undefined : keepKeyFields(change)
    const scan = await readChanges(KEY_TABLES, params, sources, now, filter, { skipFirstMs: FIRST_SYNC_MS })
    const all = groupChanges(scan.items)
    const groups = all.slice(0, MAX_GROUPS)
    const omitted = all[MAX_GROUPS]?.newest
    const warnings = omitted
      ? [
          ...scan.warnings.filter(({ code }) => code !== 'changes-cut'),
          queryWarnings.create('changes-cut', { time: new Date(omitted.changed).toISOString() }),
        ]
      : scan.warnings
    const toCells = ({ newest, similar }: KeyChangeGroup) => [
      ...[formatAge(now - newest.changed), newest.hostname, getTableTitle(newest.table.name)],
      formatRowName(newest),
      `${summarizeChange(newest)}${similar > 0 ? ` (and ${similar} similar)` : ''}`,
    ]
    const resultTable = {
      name: KEY_CHANGES_SCHEMA.name,
      count: groups.length,
      isTruncated: scan.isTruncated || omitted !== undefined,
      headers: toHeaders(CHANGE_SUMMARY_COLUMNS),
      cells: () => groups.map(toCells),
      records: () => groups.map(toKeyChangeJson),
    }
    return renderResultTable(resultTable, params, warnings)
  },
)

/** Narrows an update to its edits and changes of state. Returns undefined if the change is not a key one. */
function keepKeyFields(change: ParsedChange): ParsedChange | undefined {
  const { table, before, after } = change
  const isEdit = (field?: string) => EDIT_LAYERS.includes(classifyLayer(change, field))
  if (!before || !after) return isEdit() || MEMBERSHIP_TABLES.includes(table.name) ? change : undefined
  // A line of configuration can only move, which it does whenever another is inserted above it.
  if (table.name === 'config') return undefined
  const fields = listChangedFields(change)
    .filter((field) => field !== undefined)
    // An agent of another release reports other fields.
    .filter((field) => field in before.row && field in after.row)
    .filter((field) => STATE_FIELDS.includes(field) || isEdit(field))
  if (fields.length === 0) return undefined
  const oldValues = Object.fromEntries(fields.map((field) => [field, before.row[field] ?? null]))
  return { ...change, before: { ...before, row: { ...after.row, ...oldValues } } }
}

/** The rows of a new agent's first report are new only to netq, and can be more than a scan holds. */
function createFirstReportFilter() {
  const firstSeen = new Map<string, number>()
  return ({ hostname, before, changed }: ParsedChange, { agents }: HistoryDb): boolean => {
    if (before) return false
    if (!firstSeen.has(hostname)) firstSeen.set(hostname, agents.readFirstSeen(hostname) ?? 0)
    return changed <= firstSeen.get(hostname)! + FIRST_REPORT_MS
  }
}

/** Collapses a burst, such as all ports of a line card going down. Both lists are newest first. */
function groupChanges(changes: readonly ParsedChange[]): KeyChangeGroup[] {
  const groups: KeyChangeGroup[] = []
  const latestByKey = new Map<string, KeyChangeGroup>()
  for (const change of changes) {
    const { hostname, table, before, after } = change
    const outcome = before && after ? summarizeChange(change) : String(before === undefined)
    const key = [hostname, table.name, outcome].join('\t')
    const group = latestByKey.get(key)
    if (group && group.newest.changed - change.changed <= GROUP_WINDOW_MS) group.similar++
    else {
      groups.push({ newest: change, similar: 0 })
      latestByKey.set(key, groups.at(-1)!)
    }
  }
  return groups
}

function toKeyChangeJson({ newest, similar }: KeyChangeGroup): Record<string, unknown> {
  const layers = listChangedFields(newest).map((field) => classifyLayer(newest, field))
  return {
    hostname: newest.hostname,
    table: getTableTitle(newest.table.name),
    what: formatRowName(newest),
    change: summarizeChange(newest),
    layer: LAYERS.find((layer) => layers.includes(layer)),
    similar,
    lastChanged: newest.changed / 1000,
  }
}
