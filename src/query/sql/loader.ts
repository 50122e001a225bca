import { eachTransition } from '../../history/read/change-scan.ts'
import type { Note } from '../../model/messages/warnings.ts'
import type { AgentRecord, StoreHealth } from '../../model/queries/store-reader.ts'
import { buildReplicaWarnings, buildStalenessWarnings } from '../../store/read/staleness.ts'
import { parseStoredRow } from '../../store/read/stored-row.ts'
import type { StoredRow } from '../../tables/core/table.ts'
import { shownAs } from '../../tables/index.ts'
import { formatIsoMillis } from '../../text/parse/time.ts'
import { changedIn, knownLately } from '../changes/range.ts'
import { dbState } from '../changes/table-changes.ts'
import { statusOf } from '../core/agent-liveness.ts'
import { agentNotes } from '../core/agent-warnings.ts'
import {
  leftOutNotes,
  Missing,
  type UnreadableTable,
  unreadableNotes,
  unreadableOf,
} from '../core/collection-warnings.ts'
import { type Asked, fitting, hostNotes, type Sources } from '../core/handler.ts'
import { usagesLately } from '../show/interface-stats.ts'
import type { Put } from './engine-client.ts'
import { AFTER, AGENTS, BEFORE, STATISTICS, type View, views } from './views.ts'

/** What is to be known of the rows that a query was answered from. */
export interface About {
  readonly notes: readonly Note[]
  readonly health: StoreHealth
  readonly unreadable: readonly UnreadableTable[]
  /** Whether rows are missing for which there was no room. */
  readonly isCut: boolean
  /** Whose rows or changes were read. */
  readonly hosts: readonly string[]
}

/** Reads what a query needs, and nothing else. */
export class Loading {
  private readonly asked: Asked
  private readonly from: Sources
  private readonly at: number
  private readonly missing = new Missing()
  private readonly notes: Note[] = []
  private changed: readonly string[] = []

  /** @param at ms since the epoch */
  constructor(asked: Asked, from: Sources, at: number) {
    this.asked = asked
    this.from = from
    this.at = at
  }

  /** @param reads the fields of each view that are needed */
  async load(reads: Readonly<Record<string, readonly string[]>>, put: Put): Promise<About> {
    const { store } = this.from
    const [agents, health] = await Promise.all([store.agents(fitting(this.asked.hostname)), store.health()])
    const needed = views.filter(({ name }) => Object.hasOwn(reads, name))
    const ofRows = needed.filter(({ table, ofChanges }) => table && !ofChanges)
    const hostnames = agents.map(({ hostname }) => hostname)
    const names = ofRows.map(({ table }) => table!.name)
    const rows = names.length > 0 ? await store.rows(names, hostnames, this.missing.tell) : []
    for (const [i, { name }] of ofRows.entries()) await put(name, rows[i]!.map(rowWith(reads[name]!)))
    const ofChanges = needed.filter((view) => view.ofChanges)
    if (ofChanges.length > 0) await this.changes(ofChanges, reads, put)
    for (const view of needed) {
      const fields = reads[view.name]!
      if (view === AGENTS)
        await put(
          view.name,
          objects(
            agents.map((agent) => agentIn(agent, health, this.at)),
            fields,
          ),
        )
      else if (view === STATISTICS) await put(view.name, objects(await this.statistics(hostnames), fields))
    }
    return this.about(agents, health, needed)
  }

  private about(agents: readonly AgentRecord[], health: StoreHealth, needed: readonly View[]): About {
    const tables = new Set(needed.flatMap(({ table }) => (table ? [shownAs(table.name)] : [])))
    const unreadable = unreadableOf(agents).filter(({ table }) => tables.has(table))
    const notes = [
      ...buildReplicaWarnings(health, this.at),
      ...hostNotes(agents, this.asked.hostname, health),
      ...agentNotes(agents, health, this.at, ['Rotten', 'Waiting']),
      ...unreadableNotes(unreadable, this.at),
      ...[...tables].flatMap((table) => leftOutNotes(agents, table)),
      ...this.notes,
      ...this.missing.notes,
    ]
    const hosts = [...agents.map(({ hostname }) => hostname), ...this.changed]
    return { notes, health, unreadable, isCut: this.missing.isCut, hosts }
  }

  /** They may be many: those of one host and table are in memory at a time. */
  private async changes(
    all: readonly View[],
    reads: Readonly<Record<string, readonly string[]>>,
    put: Put,
  ): Promise<void> {
    const tables = all.map(({ table }) => table!)
    const { known, notes } = knownLately(this.asked, tables, this.from.past, this.at)
    // Where netq-history is behind, the rows of now may be fresh all the same.
    const health = await known.store.health()
    this.notes.push(
      ...notes,
      ...(this.asked.args.around === true ? [] : buildStalenessWarnings(health, known.to)),
    )
    this.changed = known.hosts.filter(fitting(this.asked.hostname))
    for (const { name, table } of all) {
      const values = changeWith(reads[name]!)
      for (const host of this.changed) {
        const rows: unknown[][] = []
        const read = readOnce()
        eachTransition(known.file, host, [table!.name], known, (transition) => {
          const change = changedIn(transition, read)
          if (change) rows.push(values(change))
          else this.missing.tell(host, 'no-row')
        })
        await put(name, rows)
      }
    }
  }

  private async statistics(hostnames: readonly string[]): Promise<Record<string, unknown>[]> {
    const hosts = new Set(hostnames)
    const found = await usagesLately(this.asked, this.from, this.at)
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

type Change = NonNullable<ReturnType<typeof changedIn>>

function changeWith(fields: readonly string[]): (change: Change) => unknown[] {
  const values = fields.map((field): ((change: Change) => unknown) => {
    if (field === 'hostname') return ({ hostname }) => hostname
    if (field === 'lastChanged') return ({ changed }) => timeOf(changed)
    if (field === 'dbState') return dbState
    const [was, is] = [field.slice(0, -BEFORE.length), field.slice(0, -AFTER.length)]
    if (field.endsWith(BEFORE)) return ({ before }) => before?.row[was] ?? null
    if (field.endsWith(AFTER)) return ({ after }) => after?.row[is] ?? null
    return ({ before, after }) => (after ?? before)!.row[field] ?? null
  })
  return (change) => values.map((value) => value(change))
}

const objects = (all: readonly Readonly<Record<string, unknown>>[], fields: readonly string[]) =>
  all.map((one) => fields.map((field) => one[field] ?? null))

function agentIn(agent: AgentRecord, health: StoreHealth, at: number): Record<string, unknown> {
  const { hostname, info, seen } = agent
  const { status } = statusOf(agent, health, at)
  return { hostname, status, version: info.version, lastHeard: timeOf(seen) }
}
