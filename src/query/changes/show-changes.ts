import { formatAge } from '../../base/text/format/duration.ts'
import type { ParsedChange } from '../../history/read/parsed-change.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import { getTableTitle, selectTables } from '../../tables/index.ts'
import { defineQuery, renderResultTable } from '../core/handler.ts'
import { stringSchema, timestampSchema } from '../core/json-schema.ts'
import { defineColumns, toHeaders } from '../core/result-columns.ts'
import { markSampled, sampledSchema } from '../core/result-table.ts'
import { classifyLayer } from './causes/layers.ts'
import { formatRowId, formatRowName, summarizeChange, TEXT_ACTIONS } from './change-summary.ts'
import { readChanges } from './history-range-scan.ts'
import { describeChangeFields, toChangeJson, toDbStateLabel } from './table-changes.ts'

export const changeSummaryFields = {
  hostname: stringSchema,
  table: stringSchema,
  what: stringSchema,
  change: stringSchema,
  ...describeChangeFields(),
}

export const CHANGE_SUMMARY_COLUMNS = defineColumns({
  lastChanged: 'When',
  hostname: 'Hostname',
  table: 'Table',
  what: 'What',
  change: 'Change',
})

const CHANGES_SCHEMA = {
  name: 'changes',
  columns: CHANGE_SUMMARY_COLUMNS,
  fields: { ...changeSummaryFields, lastChanged: timestampSchema, sampled: sampledSchema },
}

/** Handles `show changes`: recent changes across all tables, such as those that preceded an incident. */
export const showChangesHandler = defineQuery(
  builtinQueries.changes,
  CHANGES_SCHEMA,
  async (params, sources, now) => {
    const tables = selectTables(params.args)
    const { items, count, isTruncated, warnings, polledHosts } = await readChanges(
      tables,
      params,
      sources,
      now,
    )
    const resultTable = {
      name: 'changes',
      count,
      isTruncated,
      headers: toHeaders(CHANGE_SUMMARY_COLUMNS),
      cells: () => formatChangeRows(items, polledHosts, now),
      records: () =>
        items.map((change) => ({
          ...toChangeSummaryJson(change),
          ...(polledHosts.has(change.hostname) && { sampled: true }),
        })),
    }
    return renderResultTable(resultTable, params, warnings)
  },
)

/** Scripts match these prefixes of the JSON key `change`. */
const JSON_ACTIONS = { added: 'new', removed: 'gone' }

/** Consecutive similar changes, shown as one line. */
interface ChangeGroup {
  readonly first: ParsedChange
  readonly subject: string
  readonly summary: string
}

/**
 * Collapses consecutive changes that have the same host, table and outcome, such as all routes lost with a
 * link.
 * @param getGroupKey returns an additional value that must be equal within a group
 */
export function groupSimilarChanges(
  changes: readonly ParsedChange[],
  getGroupKey: (change: ParsedChange) => string,
): ChangeGroup[] {
  const groups: { readonly key: string; readonly first: ParsedChange; extraCount: number }[] = []
  for (const change of changes) {
    const { before, after, hostname, table } = change
    // An edit must not disappear in a group of effects, as a blackhole route would among BGP routes.
    const isDistinct = (before && after) || classifyLayer(change) === 'configuration'
    const outcome = isDistinct ? summarizeChange(change) : toDbStateLabel(change)
    const section = table.name === 'config' ? formatRowName(change) : ''
    const key = [hostname, table.name, section, outcome, getGroupKey(change)].join('\t')
    const last = groups.at(-1)
    if (last?.key === key) last.extraCount++
    else groups.push({ key, first: change, extraCount: 0 })
  }
  return groups.map(({ first, extraCount }) => {
    const subject = formatRowName(first)
    const { before, after } = first
    if (extraCount === 0) return { first, subject, summary: summarizeChange(first) }
    return {
      first,
      subject: `${subject} and ${extraCount} more`,
      summary: before && after ? summarizeChange(first) : TEXT_ACTIONS[before ? 'removed' : 'added'],
    }
  })
}

/** Formats changes from any table and host as rows under CHANGE_SUMMARY_COLUMNS. */
function formatChangeRows(
  changes: readonly ParsedChange[],
  polledHosts: ReadonlySet<string>,
  now: number,
): string[][] {
  const formatWhen = ({ hostname, changed }: ParsedChange) =>
    markSampled(formatAge(now - changed), polledHosts.has(hostname))
  return groupSimilarChanges(changes, formatWhen).map(({ first, subject, summary: change }) => [
    formatWhen(first),
    first.hostname,
    getTableTitle(first.table.name),
    subject,
    change,
  ])
}

export function toChangeSummaryJson(change: ParsedChange): Record<string, unknown> {
  const { before, after, lastChanged } = toChangeJson(change)
  const { hostname, table } = change
  return {
    hostname,
    table: getTableTitle(table.name),
    what: formatRowId(change),
    dbState: toDbStateLabel(change),
    change: summarizeChange(change, JSON_ACTIONS),
    before,
    after,
    lastChanged,
  }
}
