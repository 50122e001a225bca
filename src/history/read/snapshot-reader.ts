import { setImmediate as turnOfLoop } from 'node:timers/promises'
import { parseValidationRow, VALIDATION_KEY_PREFIX } from '../../model/events/validation-events.ts'
import type {
  AgentInfo,
  AgentRecord,
  MissingRowsCallback,
  StoreHealth,
  StoreReader,
} from '../../model/queries/store-reader.ts'
import type { ValidationStatus } from '../../model/settings/validation.ts'
import { RowBuffer } from '../../store/read/row-buffer.ts'
import type { StoredRow } from '../../tables/core/table.ts'
import { getTableTitle, visibleTableTitles } from '../../tables/index.ts'
import { formatIsoSeconds } from '../../text/parse/time.ts'
import { CLUSTER, type PastAgent, type PastCluster } from '../ingest/agent-snapshots.ts'
import { DamagedPiece, type Piece, type State, type Turn, turn } from '../storage/chunk.ts'
import type { HistoryFile } from '../storage/history-db.ts'
import type { Damage } from '../storage/metadata.ts'
import { turnsOfTable } from '../storage/row-changes.ts'

/** Others are answered in between, while many hosts are read; milliseconds. */
export const AT_ONCE_MS = 10

/** The store as it was at a moment, by this server's history: all that is asked of it is of one moment. */
export class PastReader implements StoreReader {
  private readonly file: HistoryFile
  private readonly at: number
  private readonly server: string

  /**
   * @param at ms since the epoch
   * @param server whose past it is, as answers name it
   */
  constructor(file: HistoryFile, at: number, server = 'this server') {
    this.server = server
    this.file = file
    this.at = at
  }

  async agents(fits: (hostname: string) => boolean = () => true): Promise<AgentRecord[]> {
    const found: AgentRecord[] = []
    const forgotten = forgottenAt(this.file, this.at)
    const damaged = Map.groupBy(damagedAt(this.file, this.at), ({ host }) => host)
    const isAsked = (hostname: string) => hostname !== CLUSTER && fits(hostname)
    for (const [hostname, record] of this.file.agentsAt(this.at, isAsked)) {
      const { info, ...agent } = JSON.parse(record) as PastAgent
      const unreadable = {
        ...info.unreadable,
        ...Object.fromEntries(damaged.get(hostname)?.map((damage) => notRead(damage, agent.skew)) ?? []),
        ...asUnreadable(forgotten, hostname, this.at),
      }
      const more = Object.keys(unreadable).length > 0 ? { unreadable } : {}
      found.push({ hostname, mark: 0, seen: this.at, ...agent, info: { ...info, ...more } })
    }
    return found
  }

  /** Who asked to be let in is a matter of now. */
  async asking(): Promise<[]> {
    return []
  }

  async rows(
    tables: readonly string[],
    hostnames: readonly string[],
    onMissing?: MissingRowsCallback,
    isWanted: (key: string) => boolean = () => true,
  ): Promise<StoredRow[][]> {
    const held = new RowBuffer(tables.length, onMissing)
    let since = performance.now()
    for (const host of hostnames) {
      for (const [table, name] of tables.entries())
        for (const [key, stored] of stateAt(this.file, host, name, this.at))
          if (isWanted(key)) held.add(host, table, stored)
      if (performance.now() - since < AT_ONCE_MS) continue
      await turnOfLoop()
      since = performance.now()
    }
    return held.collect(hostnames)
  }

  async health(): Promise<StoreHealth> {
    const cluster = this.file.agentAt(CLUSTER, this.at)
    const { writableSince } = cluster ? (JSON.parse(cluster) as PastCluster) : { writableSince: 0 }
    const gap = this.file.gaps().find(({ from, until }) => from < this.at && this.at < until)
    return {
      markerTime: Math.min(this.at, this.file.marks()?.until ?? 0),
      writableSince,
      past: { at: this.at, server: this.server, ...(gap ? { gap } : {}) },
    }
  }

  /** The notifier's list is one of now. */
  async notifications(): Promise<[]> {
    return []
  }

  async validations(): Promise<ValidationStatus[]> {
    // No agent stands for them, of which it could be said.
    if (damagedAt(this.file, this.at).some(({ table }) => table === 'cluster'))
      throw new DamagedPiece(undefined)
    const rows = [...stateAt(this.file, 'cluster', 'cluster', this.at)]
    return rows
      .filter(([key]) => key.startsWith(VALIDATION_KEY_PREFIX))
      .map(([key, { row }]) => parseValidationRow(key, row))
  }

  async statsEnd(): Promise<undefined> {
    return undefined
  }
}

/** Of what nothing is kept that is as old as a moment, and why that is. */
interface Forgotten {
  /** By the name by which operators know it. */
  readonly tables: ReadonlyMap<string, string>
  readonly hosts: ReadonlyMap<string, string>
}

/** What the past of a moment lacks, though it reaches back to it. */
export function forgottenAt(file: HistoryFile, at: number): Forgotten {
  const sentence = (what: string, since: number, why: string) =>
    `nothing from before ${formatIsoSeconds(since)} is kept of ${what}, ${why}`
  const isLater = ({ since }: { readonly since: number }) => since > at
  return {
    tables: new Map(
      file
        .tablesSince()
        .filter(isLater)
        .map(({ table, since }) => [
          getTableTitle(table),
          sentence(`the table ${getTableTitle(table)}`, since, 'as its limit says'),
        ]),
    ),
    hosts: new Map(
      file
        .shortened()
        .filter(isLater)
        .map(({ host, since }) => [host, sentence(host, since, 'as it took most of the room')]),
    ),
  }
}

/** A host's tables that are forgotten, as if its agent had not read them. */
function asUnreadable({ tables, hosts }: Forgotten, host: string, at: number): AgentInfo['unreadable'] {
  const ofHost = hosts.get(host)
  const all = ofHost === undefined ? tables : new Map(visibleTableTitles.map((table) => [table, ofHost]))
  return Object.fromEntries([...all].map(([table, why]) => [table, { since: at, why, forgotten: true }]))
}

/** Of which tables nothing is known at a moment. */
export const damagedAt = (file: HistoryFile, at: number) =>
  file.damages().filter(({ from, until }) => from <= at && at < until)

/** The rows of a damaged table are from before, as if the agent could not read it. Times by its clock. */
const notRead = ({ table, from }: Damage, skew: number) =>
  [
    getTableTitle(table),
    { since: from - skew, read: from - skew, why: 'its past is damaged on this server' },
  ] as const

/** The rows of a table of a host at a moment, by their keys. */
export function stateAt(file: HistoryFile, host: string, table: string, at: number): State {
  const [piece, entries] = file.atOnce(() => [
    file.pieceAt(host, table, at),
    file.hasPieceAfter(host, table, at) ? [] : file.entriesAbout(host, table, at),
  ])
  return stateIn(piece, turnsOfTable(entries, table), at)
}

/** @param recent what is not packed yet */
export function stateIn(piece: Piece | undefined, recent: readonly Turn[], at: number): State {
  const state: State = new Map(piece?.base)
  for (const turns of [piece?.turns ?? [], recent])
    for (const one of turns) if (one.at <= at) turn(state, one)
  return state
}
