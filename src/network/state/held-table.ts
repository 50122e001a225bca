import { copyText } from '../../base/text/text-cache.ts'
import type { StoreReader } from '../../protocol/read-model.ts'
import type { StoredRow, Table } from '../../tables/core/table.ts'
import { formatRowKey } from '../../tables/core/table.ts'
import { type HostTable, loadHostTables, NO_PAGES, type RowLoadOptions } from './host-tables.ts'
import { PatchedRows } from './patched-rows.ts'

type KeyFilter = (key: string) => boolean

/** Decides on the rows that the filter leaves out, of the hosts that are not held whole. */
export interface RowOverflow {
  /** Forgets a host, whose rows are about to be read again. */
  reset(hostname: string): void
  /** Notes that a row exists or is gone. Returns `counted` if that changes a result without it being held. */
  place(hostname: string, key: string, exists: () => boolean): 'held' | 'counted' | undefined
}

/** Selects a part of a large table. */
export interface RowSelection {
  /** What the rows are needed for, such as addresses. Those of earlier selections stay selected. */
  readonly terms: Iterable<string>
  /** More terms must never select fewer keys. */
  createFilter(terms: ReadonlySet<string>): KeyFilter
  /** A host with at most `maxRows` keeps all, and a change of one that `isRelevant` can affect a result. */
  readonly whole?: {
    readonly maxRows: number
    readonly isRelevant: KeyFilter
    readonly overflow: RowOverflow
  }
}

/** A host with more changes is read again, which packs its rows and applies the limits on their size. */
const MAX_PATCH_ROWS = 256
const MAX_PATCH_CHARS = 1_000_000
/** The selection starts over once it has this many terms that are no longer needed. */
const MAX_SPARE_TERMS = 50_000

interface HeldHost {
  readonly isWhole: boolean
  readonly malformedRows: number
  /** The changes since the last read. */
  pending: Map<string, StoredRow | undefined> | undefined
  patchChars: number
}

/** One table of all hosts. */
export class HeldTable {
  readonly table: Table
  /** Counts the reads after which its rows may differ. */
  revision = 0
  /** A host without rows has no entry. */
  private readonly rows = new Map<string, HostTable>()
  /** The hosts whose rows are up to date. */
  private readonly hosts = new Map<string, HeldHost>()
  private terms: ReadonlySet<string> = new Set()
  private filter: KeyFilter | undefined
  private whole: RowSelection['whole']
  /** The hosts of the last read, if nothing has changed since. */
  private settledHosts: readonly string[] | undefined

  constructor(table: Table) {
    this.table = table
  }

  get isSelected(): boolean {
    return this.filter !== undefined
  }

  /** See `NetworkModel.apply`. */
  apply(hostname: string, key: string, parse: () => StoredRow | undefined | null): boolean {
    const host = this.hosts.get(hostname)
    const isSelected = this.filter?.(key) ?? true
    const isOverflow = !isSelected && host?.isWhole === false
    const place = isOverflow && this.whole?.overflow.place(hostname, key, () => Boolean(parse()))
    const isWanted = isSelected || place === 'held'
    if (host && (isWanted || host.isWhole)) {
      this.settledHosts = undefined
      const parsed = parse()
      // An agent chooses its keys, which may not follow from its rows as they do here.
      const isOwnKey = parsed ? formatRowKey(this.table, parsed.row) === key : this.holds(hostname, host, key)
      const stored = isOwnKey ? parsed : null
      host.pending ??= new Map()
      if (stored !== null) host.pending.set(copyText(key), stored)
      host.patchChars += stored ? JSON.stringify(stored.row).length : 0
      const isFull = host.pending.size > MAX_PATCH_ROWS || host.patchChars > MAX_PATCH_CHARS
      if (stored === null || isFull || host.malformedRows > 0) this.forget(hostname)
    }
    return (
      isWanted || place === 'counted' || (host?.isWhole !== false && this.whole?.isRelevant(key) === true)
    )
  }

  private holds(hostname: string, { pending }: HeldHost, key: string): boolean {
    const { table } = this
    const pages = this.rows.get(hostname) ?? NO_PAGES
    if (pending?.has(key)) return true
    if (pages === 'oversized') return false
    const field = table.index?.field
    const value = field && key.split(' ')[table.keys.indexOf(field)]
    const rows = pages.flatMap((page) => (value ? page.findRows(field, value) : page.toRows()))
    return rows.some(({ row }) => formatRowKey(table, row) === key)
  }

  forget(hostname: string): void {
    this.hosts.delete(hostname)
    this.settledHosts = undefined
  }

  reportMalformed(onMalformed: (hostname: string) => void): void {
    for (const [hostname, { malformedRows }] of this.hosts)
      for (let i = 0; i < malformedRows; i++) onMalformed(hostname)
  }

  /** Returns the rows of these hosts. The result is valid until the next call. */
  async read(
    store: StoreReader,
    hostnames: readonly string[],
    selection?: RowSelection,
  ): Promise<ReadonlyMap<string, HostTable>> {
    if (selection) await this.select(store, selection)
    const { settledHosts } = this
    if (settledHosts?.length === hostnames.length && settledHosts.every((name, i) => name === hostnames[i])) {
      // Identical strings are faster to compare than equal ones.
      this.settledHosts = hostnames
      return this.rows
    }
    this.settledHosts = undefined
    this.revision++
    const wanted = new Set(hostnames)
    for (const [hostname, host] of this.hosts)
      if (!wanted.has(hostname) || (host.pending && !this.patch(hostname, host))) this.forget(hostname)
    for (const hostname of this.rows.keys()) if (!this.hosts.has(hostname)) this.rows.delete(hostname)
    const { filter, whole } = this
    const listOutdated = () => hostnames.filter((hostname) => !this.hosts.has(hostname))
    if (whole) {
      for (const hostname of listOutdated()) whole.overflow.reset(hostname)
      await this.load(store, listOutdated(), { maxRows: whole.maxRows })
      const isWanted = (key: string, _: string, hostname: string) =>
        filter!(key) || whole.overflow.place(hostname, key, () => true) === 'held'
      await this.load(store, listOutdated(), { isWanted, countsKeys: true })
    } else await this.load(store, listOutdated(), { isWanted: filter })
    this.settledHosts = hostnames
    return this.rows
  }

  /** Returns false if the host has to be read again instead. */
  private patch(hostname: string, host: HeldHost): boolean {
    const pages = this.rows.get(hostname) ?? NO_PAGES
    if (pages === 'oversized') return false
    const patched = PatchedRows.apply(this.table, pages, host.pending!)
    host.pending = undefined
    this.rows.set(hostname, [patched])
    return patched.patch.size <= MAX_PATCH_ROWS
  }

  private async load(
    store: StoreReader,
    hostnames: readonly string[],
    options: RowLoadOptions,
  ): Promise<void> {
    if (hostnames.length === 0) return
    const malformed = new Map<string, number>()
    const onMissing = (hostname: string) => malformed.set(hostname, (malformed.get(hostname) ?? 0) + 1)
    const loaded = await loadHostTables(store, [this.table], hostnames, { ...options, onMissing })
    for (const hostname of hostnames) {
      const pages = loaded.get(this.table.name)!.get(hostname)
      if (pages === 'oversized' && options.maxRows !== undefined) continue
      if (pages) this.rows.set(hostname, pages === 'oversized' ? pages : pages.slice())
      const malformedRows = malformed.get(hostname) ?? 0
      this.hosts.set(hostname, {
        isWhole: !options.isWanted,
        malformedRows,
        pending: undefined,
        patchChars: 0,
      })
    }
  }

  /** Widens the selection. Only the hosts that have a newly selected row are read again. */
  private async select(store: StoreReader, { terms, createFilter, whole }: RowSelection): Promise<void> {
    const needed = new Set(terms)
    const earlier = this.filter
    const isBloated = this.terms.size - needed.size > MAX_SPARE_TERMS
    if (earlier && !isBloated && needed.isSubsetOf(this.terms)) return
    const widened = isBloated ? needed : needed.union(this.terms)
    const filter = createFilter(widened)
    const partial = [...this.hosts].flatMap(([hostname, { isWhole }]) => (isWhole ? [] : hostname))
    if (isBloated) for (const hostname of partial) this.forget(hostname)
    else if (earlier && partial.length > 0) {
      const options = { isWanted: (key: string) => filter(key) && !earlier(key), ignoresKeys: true } as const
      for await (const { hostname } of store.scan([this.table.name], partial, options)) this.forget(hostname)
    }
    this.terms = widened
    this.filter = filter
    this.whole = whole
  }
}
