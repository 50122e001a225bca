import type { StoredRowText } from '../../model/protocol/batch.ts'
import type { MissingRowsCallback } from '../../model/queries/store-reader.ts'
import type { StoredRow } from '../../tables/core/table.ts'
import { parseStoredRow } from './stored-row.ts'

/** Letters of the rows that are read for an answer, at most; in memory they take some eight times as much. */
const LETTERS = 64 * 2 ** 20

interface Held {
  /** By the place of their table among those that were asked for. */
  readonly rows: readonly StoredRow[][]
  letters: number
}

/**
 * The rows of many hosts, as long as there is room for them. Then the host that has most gives way, with all
 * of its rows: any may push a quarter of a gigabyte, and whoever asks is to be shown the others. One that is
 * asked for alone keeps what there is room for.
 */
export class RowBuffer {
  private readonly tables: number
  private readonly onMissing: MissingRowsCallback
  private readonly hosts = new Map<string, Held>()
  private readonly closed = new Set<string>()
  private letters = 0

  constructor(tables: number, onMissing: MissingRowsCallback = () => {}) {
    this.tables = tables
    this.onMissing = onMissing
  }

  /** Whether a host had to give way. */
  get isFull(): boolean {
    return this.closed.size > 0
  }

  /** @param table its place among those that were asked for */
  add(hostname: string, table: number, stored: StoredRowText): void {
    if (this.closed.has(hostname)) return
    const row = parseStoredRow(hostname, stored)
    if (!row) {
      this.onMissing(hostname, 'no-row')
      return
    }
    const held = this.hosts.get(hostname) ?? this.begun(hostname)
    held.rows[table]!.push(row)
    held.letters += stored.row.length
    this.letters += stored.row.length
    if (this.letters > LETTERS) this.makeRoom()
  }

  /** Its rows are not looked at, as there would be no room for them. */
  skipHost(hostname: string): void {
    if (!this.closed.has(hostname)) this.close(hostname)
  }

  /** By their tables; those of each host together, in this order. */
  collect(hostnames: readonly string[]): StoredRow[][] {
    return Array.from({ length: this.tables }, (_, table) =>
      hostnames.flatMap((hostname) => this.hosts.get(hostname)?.rows[table] ?? []),
    )
  }

  private begun(hostname: string): Held {
    const held = { rows: Array.from({ length: this.tables }, () => []), letters: 0 }
    this.hosts.set(hostname, held)
    return held
  }

  private makeRoom(): void {
    const [first, ...others] = this.hosts
    const [hostname, { letters }] = others.reduce((a, b) => (b[1].letters > a[1].letters ? b : a), first!)
    this.close(hostname)
    if (others.length === 0) return
    this.hosts.delete(hostname)
    this.letters -= letters
  }

  private close(hostname: string): void {
    this.closed.add(hostname)
    this.onMissing(hostname, 'no-room')
  }
}
