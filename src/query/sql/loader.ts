import { forEachTransition } from '../../history/read/change-scan.ts'
import type { Warning } from '../../model/messages/warnings.ts'
import type { AgentRecord, StoreHealth } from '../../model/queries/store-reader.ts'
import { buildReplicaWarnings, buildStalenessWarnings } from '../../store/read/staleness.ts'
import { parseStoredRow } from '../../store/read/stored-row.ts'
import type { StoredRow } from '../../tables/core/table.ts'
import { getTableTitle } from '../../tables/index.ts'
import { formatIsoMillis } from '../../text/parse/time.ts'
import { parseTransition, resolveChangeRange } from '../changes/range.ts'
import { toDbState } from '../changes/table-changes.ts'
import { evaluateLiveness } from '../core/agent-liveness.ts'
import { buildAgentWarnings } from '../core/agent-warnings.ts'
import {
  buildExcludedRowWarnings,
  buildUnreadableWarnings,
  listUnreadableTables,
  MissingRowTracker,
  type UnreadableTable,
} from '../core/collection-warnings.ts'
import { buildHostWarnings, createHostFilter, type QueryParams, type QuerySources } from '../core/handler.ts'
import { readInterfaceUsage } from '../show/interface-stats.ts'
import type { SendRows } from './engine-client.ts'
import {
  AFTER_SUFFIX,
  AGENTS_VIEW,
  BEFORE_SUFFIX,
  INTERFACE_STATS_VIEW,
  type SqlView,
  sqlViews,
} from './views.ts'

/** What is to be known of the rows that a query was answered from. */
export interface SqlLoadSummary {
  readonly warnings: readonly Warning[]
  readonly health: StoreHealth
  readonly unreadable: readonly UnreadableTable[]
  /** Whether rows are missing for which there was no room. */
  readonly isTruncated: boolean
  /** Whose rows or changes were read. */
  readonly hosts: readonly string[]
}

/** Reads what a query needs, and nothing else. */
export class SqlLoader {
  private readonly asked: QueryParams
  private readonly from: QuerySources
  private readonly at: number
  private readonly missing = new MissingRowTracker()
  private readonly notes: Warning[] = []
  private changed: readonly string[] = []

  /** @param at ms since the epoch */
  constructor(asked: QueryParams, from: QuerySources, at: number) {
    this.asked = asked
    this.from = from
    this.at = at
  }

  /** @param reads the fields of each view that are needed */
  async load(reads: Readonly<Record<string, readonly string[]>>, put: SendRows): Promise<SqlLoadSummary> {
    const { store } = this.from
    const [agents, health] = await Promise.all([
      store.agents(createHostFilter(this.asked.hostname)),
      store.health(),
    ])
    const needed = sqlViews.filter(({ name }) => Object.hasOwn(reads, name))
    const ofRows = needed.filter(({ table, isChangeLog }) => table && !isChangeLog)
    const hostnames = agents.map(({ hostname }) => hostname)
    const names = ofRows.map(({ table }) => table!.name)
    const rows = names.length > 0 ? await store.rows(names, hostnames, this.missing.record) : []
    for (const [i, { name }] of ofRows.entries()) await put(name, rows[i]!.map(rowWith(reads[name]!)))
    const ofChanges = needed.filter((view) => view.isChangeLog)
    if (ofChanges.length > 0) await this.changes(ofChanges, reads, put)
    for (const view of needed) {
      const fields = reads[view.name]!
      if (view === AGENTS_VIEW)
        await put(
          view.name,
          objects(
            agents.map((agent) => agentIn(agent, health, this.at)),
            fields,
          ),
        )
      else if (view === INTERFACE_STATS_VIEW)
        await put(view.name, objects(await this.statistics(hostnames), fields))
    }
    return this.about(agents, health, needed)
  }

  private about(
    agents: readonly AgentRecord[],
    health: StoreHealth,
    needed: readonly SqlView[],
  ): SqlLoadSummary {
    const tables = new Set(needed.flatMap(({ table }) => (table ? [getTableTitle(table.name)] : [])))
    const unreadable = listUnreadableTables(agents).filter(({ table }) => tables.has(table))
    const notes = [
      ...buildReplicaWarnings(health, this.at),
      ...buildHostWarnings(agents, this.asked.hostname, health),
      ...buildAgentWarnings(agents, health, this.at, ['Rotten', 'Waiting']),
      ...buildUnreadableWarnings(unreadable, this.at),
      ...[...tables].flatMap((table) => buildExcludedRowWarnings(agents, table)),
      ...this.notes,
      ...this.missing.warnings,
    ]
    const hosts = [...agents.map(({ hostname }) => hostname), ...this.changed]
    return { warnings: notes, health, unreadable, isTruncated: this.missing.isTruncated, hosts }
  }

  /** They may be many: those of one host and table are in memory at a time. */
  private async changes(
    all: readonly SqlView[],
    reads: Readonly<Record<string, readonly string[]>>,
    put: SendRows,
  ): Promise<void> {
    const tables = all.map(({ table }) => table!)
    const { range, warnings } = resolveChangeRange(this.asked, tables, this.from.history, this.at)
    // Where netq-history is behind, the rows of now may be fresh all the same.
    const health = await range.store.health()
    this.notes.push(
      ...warnings,
      ...(this.asked.args.around === true ? [] : buildStalenessWarnings(health, range.to)),
    )
    this.changed = range.hosts.filter(createHostFilter(this.asked.hostname))
    for (const { name, table } of all) {
      const values = changeWith(reads[name]!)
      for (const host of this.changed) {
        const rows: unknown[][] = []
        const read = readOnce()
        forEachTransition(range.file, host, [table!.name], range, (transition) => {
          const change = parseTransition(transition, read)
          if (change) rows.push(values(change))
          else this.missing.record(host, 'no-row')
        })
        await put(name, rows)
      }
    }
  }

  private async statistics(hostnames: readonly string[]): Promise<Record<string, unknown>[]> {
    const hosts = new Set(hostnames)
    const found = await readInterfaceUsage(this.asked, this.from, this.at)
    return found
      .filter(({ hostname }) => hosts.has(hostname))
      .map(({ totals, from, to, ...usage }) => ({
        ...{ ...usage, ...totals },
        firstSample: timeOf(from),
        lastSample: timeOf(to),
      }))
  }
}

/** A time as SQL computes with it; null: there was none, or what a host has sent is none. */
function timeOf(ms: number): string | null {
  return ms > 0 && ms < 8.64e15 ? formatIsoMillis(ms) : null
}

function rowWith(fields: readonly string[]): (stored: StoredRow) => unknown[] {
  const values = fields.map((field) => {
    if (field === 'hostname') return ({ hostname }: StoredRow) => hostname
    if (field === 'lastChanged') return ({ agentTime }: StoredRow) => timeOf(agentTime)
    return ({ row }: StoredRow) => row[field] ?? null
  })
  return (stored) => values.map((value) => value(stored))
}

/**
 * Reads rows as `storedRow` does, each text once: what flaps sends the same ones again and again. The times
 * of a row are those of the first; a change has its own.
 */
function readOnce(): typeof parseStoredRow {
  const known = new Map<string, StoredRow | undefined>()
  return (hostname, stored) => {
    const before = known.get(stored.row)
    if (before || known.has(stored.row)) return before
    const read = parseStoredRow(hostname, stored)
    known.set(stored.row, read)
    return read
  }
}

type Change = NonNullable<ReturnType<typeof parseTransition>>

function changeWith(fields: readonly string[]): (change: Change) => unknown[] {
  const values = fields.map((field): ((change: Change) => unknown) => {
    if (field === 'hostname') return ({ hostname }) => hostname
    if (field === 'lastChanged') return ({ changed }) => timeOf(changed)
    if (field === 'dbState') return toDbState
    const [was, is] = [field.slice(0, -BEFORE_SUFFIX.length), field.slice(0, -AFTER_SUFFIX.length)]
    if (field.endsWith(BEFORE_SUFFIX)) return ({ before }) => before?.row[was] ?? null
    if (field.endsWith(AFTER_SUFFIX)) return ({ after }) => after?.row[is] ?? null
    return ({ before, after }) => (after ?? before)!.row[field] ?? null
  })
  return (change) => values.map((value) => value(change))
}

const objects = (all: readonly Readonly<Record<string, unknown>>[], fields: readonly string[]) =>
  all.map((one) => fields.map((field) => one[field] ?? null))

function agentIn(agent: AgentRecord, health: StoreHealth, at: number): Record<string, unknown> {
  const { hostname, info, seen } = agent
  const { status } = evaluateLiveness(agent, health, at)
  return { hostname, status, version: info.version, lastHeard: timeOf(seen) }
}
