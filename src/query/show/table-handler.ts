import { ApiError, apiErrors } from '../../model/messages/errors.ts'
import type { QueryWarning } from '../../model/messages/query-warnings.ts'
import type { AgentRecord, StoreReader } from '../../model/queries/store-reader.ts'
import { errorMessage } from '../../platform/log.ts'
import {
  applyQueryView,
  formatRowKey,
  type StoredRow,
  type Table,
  type TableQuerySpec,
} from '../../tables/core/table.ts'
import { getTableTitle } from '../../tables/index.ts'
import { linkTable } from '../../tables/link/link.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { toPrintable } from '../../text/format/table.ts'
import { type ChangeFilter, changeJsonFields, queryTableChanges } from '../changes/table-changes.ts'
import {
  buildCollectionWarnings,
  listUnreadableTables,
  MissingRowTracker,
} from '../core/collection-warnings.ts'
import {
  defineQuery,
  type QueryHandler,
  type QueryParams,
  readSelectedHosts,
  renderResultTable,
} from '../core/handler.ts'
import { buildNotFoundWarnings } from '../core/not-found-warnings.ts'
import { buildResultSchema, buildResultTable } from '../core/result-table.ts'

/** Creates the handler for one `show` query of a table. */
export function createTableHandler(table: Table, spec: TableQuerySpec): QueryHandler {
  const { name, fields } = buildResultSchema(table, spec)
  const changeFields = Object.entries(changeJsonFields).map(([field, schema]) => {
    const description = `Only with \`changes\`${schema.description ? `: ${schema.description}` : ''}`
    return [field, { ...schema, description }]
  })
  const records = { name, fields: { ...fields, ...Object.fromEntries(changeFields) } }
  return defineQuery(spec, records, async (params, sources, at) => {
    const matches = createRowFilter(spec, params)
    const view = applyQueryView(spec, params.args)
    if (params.args.changes === true) {
      // Fields joined from other tables are not available for historical changes.
      const target = { table, spec: view.joins === spec.joins ? view : spec }
      return queryTableChanges(target, createChangeFilter(spec, matches, params), params, sources, at)
    }
    const { store } = sources
    const { agents, health, hostWarnings } = await readSelectedHosts(store, params, at)
    agents.sort((a, b) => naturalCompare(a.hostname, b.hostname))
    const title = getTableTitle(table.name)
    const unreadable = listUnreadableTables(agents, title)
    const target = { table, spec: view }
    const { rows, notFound, missing } = await readMatchingRows(target, matches, params, agents, store)
    const collectionWarnings = buildCollectionWarnings(agents, health, at, new Set([title]), unreadable)
    const warnings = [...hostWarnings, ...notFound, ...collectionWarnings, ...missing.warnings]
    const { isTruncated } = missing
    const resultTable = { ...buildResultTable(table, view, agents, rows, health, at), isTruncated }
    return renderResultTable(resultTable, params, warnings, { health, at, unreadable })
  })
}

type RowFilter = ReturnType<NonNullable<TableQuerySpec['filter']>>

function createRowFilter(spec: TableQuerySpec, { args }: QueryParams): RowFilter {
  try {
    return spec.filter?.(args) ?? (() => true)
  } catch (error) {
    throw new ApiError(apiErrors.create('bad-argument', { problem: toPrintable(errorMessage(error)) }))
  }
}

/** If a query shows only part of a row, entering or leaving the selection is an add or a delete. */
function createChangeFilter(spec: TableQuerySpec, matches: RowFilter, { args }: QueryParams): ChangeFilter {
  const narrowRow = spec.project?.(args)
  const isMatch = (stored: StoredRow | undefined) => {
    try {
      return stored !== undefined && matches(stored)
    } catch {
      return false
    }
  }
  return ({ before, after, ...change }) => {
    const [matchedBefore, matchesAfter] = [isMatch(before), isMatch(after)]
    if (!matchedBefore && !matchesAfter) return undefined
    if (!narrowRow) return { ...change, ...(before ? { before } : {}), ...(after ? { after } : {}) }
    const narrowed = {
      ...(matchedBefore ? { before: narrowRow(before!) } : {}),
      ...(matchesAfter ? { after: narrowRow(after!) } : {}),
    }
    const isSame = JSON.stringify(narrowed.before?.row) === JSON.stringify(narrowed.after?.row)
    return isSame ? undefined : { ...change, ...narrowed }
  }
}

async function readMatchingRows(
  target: { readonly table: Table; readonly spec: TableQuerySpec },
  matches: RowFilter,
  { args }: QueryParams,
  agents: readonly AgentRecord[],
  store: StoreReader,
): Promise<{ rows: StoredRow[]; notFound: QueryWarning[]; missing: MissingRowTracker }> {
  const hostnames = agents.map(({ hostname }) => hostname)
  const { table, spec } = target
  const missing = new MissingRowTracker()
  const names = [table, ...(spec.joins ?? [])].map(({ name }) => name)
  // Derived fields need the rows of all hosts. Read them once, so that missing rows cause one warning.
  const hostsToRead = spec.derived ? (await store.agents()).map(({ hostname }) => hostname) : hostnames
  const [allRows = [], ...joinedRows] = await store.rows(names, hostsToRead, missing.record)
  const selectedHosts = new Set(hostnames)
  const selectedRows = allRows.filter(({ hostname }) => selectedHosts.has(hostname))
  const narrowRow = spec.project?.(args) ?? ((stored: StoredRow) => stored)
  const rows = selectedRows.flatMap((stored) => {
    try {
      return matches(stored) ? [narrowRow(stored)] : []
    } catch {
      // Any host can push a malformed row. Report it, and still show the others.
      missing.record(stored.hostname, 'no-row')
      return []
    }
  })
  const joined = joinedRows.reduce((accumulated, other) => joinRows(table, accumulated, other), rows)
  const enriched = spec.derived && rows.length > 0 ? addDerivedFields(spec.derived, joined, allRows) : joined
  const readLinks = async () => (await store.rows([linkTable.name], hostnames)).flat()
  const notFound = rows.length > 0 ? [] : await buildNotFoundWarnings(target, args, selectedRows, readLinks)
  return { rows: enriched, notFound, missing }
}

/** Adds the fields that are derived from the rows of all hosts, selected or not. */
function addDerivedFields(
  { compute }: NonNullable<TableQuerySpec['derived']>,
  rows: readonly StoredRow[],
  allRows: readonly StoredRow[],
): StoredRow[] {
  const deriveFields = compute(allRows)
  return rows.map((stored) => ({ ...stored, row: { ...stored.row, ...deriveFields(stored) } }))
}

/** Joins each row with the rows of another table that have the same host and key. */
function joinRows(table: Table, rows: readonly StoredRow[], joinedRows: readonly StoredRow[]): StoredRow[] {
  const toRowKey = ({ hostname, row }: StoredRow) => `${hostname}\t${formatRowKey(table, row)}`
  const byKey = Map.groupBy(joinedRows, toRowKey)
  const seenKeys = new Set<string>()
  return rows.flatMap((stored) => {
    const key = toRowKey(stored)
    const candidates = byKey.get(key) ?? [{ row: {} }]
    // Keys should be unique. If a host pushes 1,000 duplicates to both tables, a full join would yield a
    // million rows.
    const partners = seenKeys.has(key) ? candidates.slice(0, 1) : candidates
    seenKeys.add(key)
    return partners.map((other) => ({ ...stored, row: { ...other.row, ...stored.row } }))
  })
}
