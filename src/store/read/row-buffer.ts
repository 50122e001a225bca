import type { StoredRowText } from '../../protocol/core/batch.ts'
import type { MissingRowsCallback } from '../../protocol/read-model.ts'
import type { StoredRow } from '../../tables/core/table.ts'
import { parseStoredRow } from './stored-row.ts'

/** The limit on row text per query. Parsed rows use about eight times as much memory. */
const MAX_BUFFERED_CHARS = 64 * 2 ** 20

interface HostRows {
  /** Indexed like the requested tables. */
  readonly rows: readonly StoredRow[][]
  chars: number
}

/**
 * Bounded buffer for the rows of many hosts. On overflow it drops all rows of the largest host: any host can
 * push a quarter of a gigabyte, and that must not hide the others. A host that is alone in the buffer keeps
 * the rows that fit.
 */
export class BoundedRowBuffer {
  private readonly tableCount: number
  private readonly onMissing: MissingRowsCallback
  private readonly hosts = new Map<string, HostRows>()
  private readonly droppedHosts = new Set<string>()
  private chars = 0

  constructor(tableCount: number, onMissing: MissingRowsCallback = () => {}) {
    this.tableCount = tableCount
    this.onMissing = onMissing
  }

  /** True once a host has been dropped or truncated. */
  get isFull(): boolean {
    return this.droppedHosts.size > 0
  }

  /** @param tableIndex the index into the requested tables */
  add(hostname: string, tableIndex: number, stored: StoredRowText): void {
    if (this.droppedHosts.has(hostname)) return
    const row = parseStoredRow(hostname, stored)
    if (!row) {
      this.onMissing(hostname, 'no-row')
      return
    }
    const hostRows = this.hosts.get(hostname) ?? this.addHost(hostname)
    hostRows.rows[tableIndex]!.push(row)
    hostRows.chars += stored.row.length
    this.chars += stored.row.length
    if (this.chars > MAX_BUFFERED_CHARS) this.evictLargestHost()
  }

  /** Reports a host as dropped without reading its rows. */
  skipHost(hostname: string): void {
    if (!this.droppedHosts.has(hostname)) this.markDropped(hostname)
  }

  /** Returns the rows of each table, grouped by host in the given order. */
  collect(hostnames: readonly string[]): StoredRow[][] {
    return Array.from({ length: this.tableCount }, (_, tableIndex) =>
      hostnames.flatMap((hostname) => this.hosts.get(hostname)?.rows[tableIndex] ?? []),
    )
  }

  private addHost(hostname: string): HostRows {
    const hostRows = { rows: Array.from({ length: this.tableCount }, () => []), chars: 0 }
    this.hosts.set(hostname, hostRows)
    return hostRows
  }

  private evictLargestHost(): void {
    const [first, ...others] = this.hosts
    const [hostname, { chars }] = others.reduce((a, b) => (b[1].chars > a[1].chars ? b : a), first!)
    this.markDropped(hostname)
    if (others.length === 0) return
    this.hosts.delete(hostname)
    this.chars -= chars
  }

  private markDropped(hostname: string): void {
    this.droppedHosts.add(hostname)
    this.onMissing(hostname, 'no-room')
  }
}
