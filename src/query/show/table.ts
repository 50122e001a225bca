import { ApiError, apiErrors } from '../../model/messages/errors.ts'
import type { Warning } from '../../model/messages/warnings.ts'
import type { AgentRecord, StoreReader } from '../../model/queries/store-reader.ts'
import { errorMessage } from '../../platform/log.ts'
import { buildReplicaWarnings } from '../../store/read/staleness.ts'
import {
  formatRowKey,
  type StoredRow,
  selectView,
  type Table,
  type TableQuerySpec,
} from '../../tables/core/table.ts'
import { getTableTitle } from '../../tables/index.ts'
import { linkTable } from '../../tables/link/link.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { toPrintable } from '../../text/format/table.ts'
import { type ChangeFilter, changeJsonFields, queryTableChanges } from '../changes/table-changes.ts'
import { buildAgentWarnings } from '../core/agent-warnings.ts'
import {
  buildExcludedRowWarnings,
  buildUnreadableWarnings,
  listUnreadableTables,
  MissingRowTracker,
} from '../core/collection-warnings.ts'
import {
  buildHostWarnings,
  createHostFilter,
  type QueryHandler,
  type QueryParams,
  renderResultTable,
} from '../core/handler.ts'
import { buildNotFoundWarnings } from '../core/not-found-warnings.ts'
import { buildResultSchema, buildResultTable } from '../core/result-table.ts'

/** The question that a show of a table is. */
export function createTableHandler(table: Table, show: TableQuerySpec): QueryHandler {
  const { name, fields } = buildResultSchema(table, show)
  const ofChanges = Object.entries(changeJsonFields).map(([field, schema]) => [
    field,
    {
      ...schema,
      description: `present only with the changes option${schema.description ? `: ${schema.description}` : ''}`,
    },
  ])
  return {
    name: show.name,
    command: { line: show, records: { name, fields: { ...fields, ...Object.fromEntries(ofChanges) } } },
    async execute(asked, from, at) {
      const fits = filterOf(show, asked)
      const view = selectView(show, asked.args)
      if (asked.args.changes === true) {
        // What other tables have of a row is not known of each of its changes.
        const about = { table, show: view.joins === show.joins ? view : show }
        return queryTableChanges(about, asksOf(show, fits, asked), asked, from, at)
      }
      const { store } = from
      const [known, health] = await Promise.all([
        store.agents(createHostFilter(asked.hostname)),
        store.health(),
      ])
      const agents = known.sort((a, b) => naturalCompare(a.hostname, b.hostname))
      const unreadable = listUnreadableTables(agents, getTableTitle(table.name))
      const { rows, unknown, missing } = await matching({ table, show: view }, fits, asked, agents, store)
      const notes = [
        ...buildReplicaWarnings(health, at),
        ...buildHostWarnings(agents, asked.hostname, health),
        ...unknown,
        ...buildAgentWarnings(agents, health, at, ['Rotten', 'Waiting']),
        ...buildUnreadableWarnings(unreadable, at),
        ...buildExcludedRowWarnings(agents, getTableTitle(table.name)),
        ...missing.warnings,
      ]
      const listing = {
        ...buildResultTable(table, view, agents, rows, health, at),
        isTruncated: missing.isTruncated,
      }
      return renderResultTable(listing, asked, notes, health, at, unreadable)
    },
  }
}

type Filter = ReturnType<NonNullable<TableQuerySpec['filter']>>

function filterOf(show: TableQuerySpec, { args }: QueryParams): Filter {
  try {
    return show.filter?.(args) ?? (() => true)
  } catch (error) {
    throw new ApiError(apiErrors.create('bad-argument', { problem: toPrintable(errorMessage(error)) }))
  }
}

/** A row that is a part of others is new where it comes to be in it. */
function asksOf(show: TableQuerySpec, fits: Filter, { args }: QueryParams): ChangeFilter {
  const part = show.project?.(args)
  const isAsked = (stored: StoredRow | undefined) => {
    try {
      return stored !== undefined && fits(stored)
    } catch {
      return false
    }
  }
  return ({ before, after, ...change }) => {
    const [was, is] = [isAsked(before), isAsked(after)]
    if (!was && !is) return undefined
    if (!part) return { ...change, ...(before ? { before } : {}), ...(after ? { after } : {}) }
    const parts = { ...(was ? { before: part(before!) } : {}), ...(is ? { after: part(after!) } : {}) }
    const isSame = JSON.stringify(parts.before?.row) === JSON.stringify(parts.after?.row)
    return isSame ? undefined : { ...change, ...parts }
  }
}

async function matching(
  about: { readonly table: Table; readonly show: TableQuerySpec },
  fits: Filter,
  { args }: QueryParams,
  agents: readonly AgentRecord[],
  store: StoreReader,
): Promise<{ rows: StoredRow[]; unknown: Warning[]; missing: MissingRowTracker }> {
  const hostnames = agents.map(({ hostname }) => hostname)
  const { table, show } = about
  const missing = new MissingRowTracker()
  const names = [table, ...(show.joins ?? [])].map(({ name }) => name)
  // What follows for a row from those of all hosts is missing where one of theirs is: one reading, one note.
  const read = show.derived ? (await store.agents()).map(({ hostname }) => hostname) : hostnames
  const [everyone = [], ...others] = await store.rows(names, read, missing.record)
  const isAsked = new Set(hostnames)
  const all = everyone.filter(({ hostname }) => isAsked.has(hostname))
  const part = show.project?.(args) ?? ((stored: StoredRow) => stored)
  const rows = all.flatMap((stored) => {
    try {
      return fits(stored) ? [part(stored)] : []
    } catch {
      // Anybody can send a row without what its table says: it is named, and hides no other.
      missing.record(stored.hostname, 'no-row')
      return []
    }
  })
  const alone = others.reduce((so, other) => completed(table, so, other), rows)
  const complete = show.derived && rows.length > 0 ? related(show.derived, alone, everyone) : alone
  const links = async () => (await store.rows([linkTable.name], hostnames)).flat()
  const unknown = rows.length > 0 ? [] : await buildNotFoundWarnings(about, args, all, links)
  return { rows: complete, unknown, missing }
}

/** The rows with what follows for each from those of all hosts, whichever were asked for. */
function related(
  { compute }: NonNullable<TableQuerySpec['derived']>,
  rows: readonly StoredRow[],
  everyone: readonly StoredRow[],
): StoredRow[] {
  const fieldsOf = compute(everyone)
  return rows.map((stored) => ({ ...stored, row: { ...stored.row, ...fieldsOf(stored) } }))
}

/** The rows, each with the fields of each row of the other table that has the same host and key. */
function completed(table: Table, rows: readonly StoredRow[], others: readonly StoredRow[]): StoredRow[] {
  const identity = ({ hostname, row }: StoredRow) => `${hostname}\t${formatRowKey(table, row)}`
  const byIdentity = Map.groupBy(others, identity)
  const known = new Set<string>()
  return rows.flatMap((stored) => {
    const key = identity(stored)
    const same = byIdentity.get(key) ?? [{ row: {} }]
    // There is one row of a key. Of a host that has pushed a thousand in each table, a million would come.
    const its = known.has(key) ? same.slice(0, 1) : same
    known.add(key)
    return its.map((other) => ({ ...stored, row: { ...other.row, ...stored.row } }))
  })
}
