import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import type { MissingRowsCallback, RowPage, ScanOptions, StoreReader } from '../../protocol/read-model.ts'
import {
  formatRowKey,
  type QueryArguments,
  type StoredRow,
  type Table,
  type TableQuerySpec,
} from '../../tables/core/table.ts'
import { estimateRowChars, LowestKeysBuffer, type SelectedRow } from './lowest-keys-buffer.ts'

/** The limit on the rows that one host has in the joined tables. */
const MAX_JOINED_CHARS = 64 * 2 ** 20
/** These arguments select no rows. */
const OUTPUT_ARGUMENTS: readonly string[] = ['count', 'json']

export type RowFilter = (stored: StoredRow) => boolean

/** What a `show` query selects. */
export interface RowSelection {
  readonly table: Table
  readonly spec: TableQuerySpec
  readonly args: QueryArguments
  readonly matches: RowFilter
  /** In natural order. */
  readonly hostnames: readonly string[]
}

/** Identifies a row, and thereby a position in a result. */
export interface RowPosition {
  readonly hostname: string
  readonly key: string
}

/** Selected rows of one host. */
export interface SelectedBatch {
  readonly hostname: string
  readonly selected: readonly SelectedRow[]
}

/** Reads the rows that a `show` query selects, in bounded memory however many it has to read. */
export class RowSelector {
  private readonly store: StoreReader
  private readonly selection: RowSelection

  constructor(store: StoreReader, selection: RowSelection) {
    this.store = store
    this.selection = selection
  }

  async count(onMissing: MissingRowsCallback): Promise<number> {
    const { spec, args, matches, hostnames } = this.selection
    let count = 0
    const onGroup: ScanOptions['onGroup'] = (hostname, group) => {
      if (matches({ hostname, row: group.sample, agentTime: 0, serverTime: 0 })) count += group.count
    }
    const isGrouped = (name: string) => OUTPUT_ARGUMENTS.includes(name) || spec.groupArguments?.includes(name)
    const options = {
      onMissing,
      ...(spec.groupArguments && Object.keys(args).every(isGrouped) ? { onGroup } : {}),
    }
    for await (const { selected } of this.select(this.scan(hostnames, options), onMissing))
      for (const { rows } of selected) count += rows.length
    return count
  }

  /** Yields the rows host by host, but in no order within a host. */
  async *readUnsorted(
    onMissing: MissingRowsCallback | undefined,
    hostnames = this.selection.hostnames,
  ): AsyncGenerator<SelectedBatch> {
    const { table, spec } = this.selection
    if (!spec.derived) return yield* this.select(this.scan(hostnames, { onMissing }), onMissing)
    // Derived fields need the rows of all hosts. Read them once, so that missing rows cause one warning.
    const allHosts = (await this.store.agents()).map(({ hostname }) => hostname)
    const [allRows = []] = await this.store.rows([table.name], allHosts, onMissing)
    const byHost = Map.groupBy(allRows, ({ hostname }) => hostname)
    const pages = hostnames.map((hostname) => {
      const rows = byHost.get(hostname) ?? []
      return { hostname, table: table.name, rows, keys: rows.map(({ row }) => formatRowKey(table, row)) }
    })
    const deriveFields = spec.derived.compute(allRows)
    const derive = (stored: StoredRow) => ({ ...stored, row: { ...stored.row, ...deriveFields(stored) } })
    for await (const { hostname, selected } of this.select(pages, onMissing))
      yield { hostname, selected: selected.map((item) => ({ ...item, rows: item.rows.map(derive) })) }
  }

  /** Yields the rows by host and then by key, both in natural order. Yields no empty batch. */
  async *readSorted(onMissing?: MissingRowsCallback, after?: RowPosition): AsyncGenerator<SelectedBatch> {
    const isAhead = (hostname: string) => !after || naturalCompare(hostname, after.hostname) >= 0
    let current: { readonly hostname: string; readonly buffer: LowestKeysBuffer } | undefined
    for await (const { hostname, selected } of this.readUnsorted(
      onMissing,
      this.selection.hostnames.filter(isAhead),
    )) {
      if (current?.hostname !== hostname) {
        if (current) yield* this.drainHost(current.hostname, current.buffer)
        current = {
          hostname,
          buffer: new LowestKeysBuffer(hostname === after?.hostname ? after.key : undefined),
        }
      }
      current.buffer.add(selected)
    }
    if (current) yield* this.drainHost(current.hostname, current.buffer)
  }

  /** A host whose rows do not fit in the buffer is read again for each further part. */
  private async *drainHost(hostname: string, first: LowestKeysBuffer): AsyncGenerator<SelectedBatch> {
    for (let buffer = first; ; ) {
      const selected = buffer.take()
      if (selected.length > 0) yield { hostname, selected }
      if (!buffer.hasDropped) return
      buffer = new LowestKeysBuffer(selected.at(-1)!.key)
      for await (const batch of this.readUnsorted(undefined, [hostname])) buffer.add(batch.selected)
    }
  }

  /** A host's joined tables come before its main table. */
  private scan(hostnames: readonly string[], options: ScanOptions): AsyncIterable<RowPage> {
    const { table, spec, args } = this.selection
    const names = [...(spec.joins ?? []), table].map(({ name }) => name)
    return this.store.scan(names, hostnames, { ...options, lookup: spec.lookup?.(args) })
  }

  /** Filters, narrows and joins the rows. */
  private async *select(
    pages: AsyncIterable<RowPage> | Iterable<RowPage>,
    onMissing: MissingRowsCallback = () => {},
  ): AsyncGenerator<SelectedBatch> {
    const { table, spec, args, matches } = this.selection
    const narrowRow = spec.project?.(args) ?? ((stored: StoredRow) => stored)
    let joiner: RowJoiner | undefined
    for await (const page of pages) {
      const { hostname, keys, rows } = page
      if (joiner?.hostname !== hostname) joiner = new RowJoiner(hostname, table, spec.joins ?? [])
      if (page.table !== table.name) {
        if (!joiner.add(page)) onMissing(hostname, 'no-room')
        continue
      }
      const selected: SelectedRow[] = []
      for (const [i, stored] of rows.entries())
        try {
          if (!matches(stored)) continue
          const joined = joiner.join(narrowRow(stored))
          const key = spec.sortKey ? `${spec.sortKey(joined[0]!.row)} ${keys[i]}` : keys[i]!
          selected.push({ key, rows: joined })
        } catch {
          // Any host can push a malformed row. Report it, and still show the others.
          onMissing(hostname, 'no-row')
        }
      if (selected.length > 0) yield { hostname, selected }
    }
  }
}

/** Joins the rows of one host with its rows in other tables that have the same key. */
class RowJoiner {
  readonly hostname: string
  private readonly table: Table
  /** By table name, then by key. */
  private readonly partners: ReadonlyMap<string, Map<string, StoredRow[]>>
  private chars = 0

  constructor(hostname: string, table: Table, joins: readonly Table[]) {
    this.hostname = hostname
    this.table = table
    this.partners = new Map(joins.map(({ name }) => [name, new Map()]))
  }

  /** Returns false if the rows do not fit. */
  add({ table, rows }: RowPage): boolean {
    const byKey = this.partners.get(table)!
    for (const stored of rows) {
      this.chars += estimateRowChars(stored)
      if (this.chars > MAX_JOINED_CHARS) return false
      const key = formatRowKey(this.table, stored.row)
      if (!byKey.get(key)?.push(stored)) byKey.set(key, [stored])
    }
    return true
  }

  join(main: StoredRow): StoredRow[] {
    let joined = [main]
    for (const byKey of this.partners.values()) {
      const candidates = byKey.get(formatRowKey(this.table, main.row))
      if (!candidates) continue
      // Keys should be unique. If a host pushes 1,000 duplicates to both tables, a full join would yield a
      // million rows. So only the first row with a key gets all its partners.
      joined = joined.flatMap((stored) =>
        [candidates[0]!, ...candidates.splice(1)].map(({ row }) => ({
          ...stored,
          row: { ...row, ...stored.row },
        })),
      )
    }
    return joined
  }
}
