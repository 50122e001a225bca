import type { StoredRowText } from '../../model/protocol/batch.ts'
import type { MissingRowsCallback } from '../../model/queries/store-reader.ts'
import type { StoredRow } from '../../tables/core/table.ts'
import { parseStoredRow } from './stored-row.ts'

/** Letters of the rows that are read for an answer, at most; in memory they take some eight times as much. */
const MAX_BUFFERED_CHARS = 64 * 2 ** 20

interface HostRows {
  /** By the place of their table among those that were asked for. */
  readonly rows: readonly StoredRow[][]
  chars: number
}

/**
 * The rows of many hosts, as long as there is room for them. Then the host that has most gives way, with all
 * of its rows: any may push a quarter of a gigabyte, and whoever asks is to be shown the others. One that is
 * asked for alone keeps what there is room for.
 */
export class RowBuffer {
  private readonly tableCount: number
  private readonly onMissing: MissingRowsCallback
  private readonly hosts = new Map<string, HostRows>()
  private readonly droppedHosts = new Set<string>()
  private chars = 0

  constructor(tableCount: number, onMissing: MissingRowsCallback = () => {}) {
    this.tableCount = tableCount
    this.onMissing = onMissing
  }

  /** Whether a host had to give way. */
  get isFull(): boolean {
    return this.droppedHosts.size > 0
  }

  /** @param tableIndex its place among those that were asked for */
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

  /** Its rows are not looked at, as there would be no room for them. */
  skipHost(hostname: string): void {
    if (!this.droppedHosts.has(hostname)) this.markDropped(hostname)
  }

  /** By their tables; those of each host together, in this order. */
  collect(hostnames: readonly string[]): StoredRow[][] {
    return Array.from({ length: this.tableCount }, (_, tableIndex) =>
      hostnames.flatMap((hostname) => this.hosts.get(hostname)?.rows[tableIndex] ?? []),
    )
  }

  private addHost(hostname: string): HostRows {
    const hostRows = { rows: Array.from({ length: this.tableCount }, () => []), letters: 0 }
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
