import { setImmediate as others } from 'node:timers/promises'
import { JsonArrayStream } from '../../tables/core/json-stream.ts'
import type {
  JsonObject,
  KernelEvent,
  KernelObjectKind,
  Row,
  Table,
  TableSource,
} from '../../tables/core/table.ts'
import type { OutputSink, SourceResult } from '../sources/exec.ts'

/** Takes what is known of a followed table in parts, so that nothing else has to wait for all of it. */
export interface RowSink {
  /** A complete reading of the table: its rows by and by, and their end. */
  beginSnapshot(table: Table): { add(rows: readonly Row[]): void; end(): void }
  /** How some rows were and how they are now; those that are not named are as before. */
  update(table: Table, before: readonly Row[], after: readonly Row[]): void
}

/** Names whose rows are made at once, in some 10 ms; then others have their turn. */
const SLICE = 1000
/** Objects that were left out are looked for when so much of the room is free again. */
const ROOM_AGAIN = 0.1

/** Objects by their names, as JSON text: a third of the memory of the objects themselves. */
type Listed = Map<string, string>

/** The objects of a followed table, as a program listed them and the kernel changed them since. */
export class IncrementalTable {
  private readonly table: Table
  private readonly parts: RowSink
  private readonly most: number
  private readonly lists = new Map<KernelObjectKind, Listed>()
  /** How many objects there was no room for. */
  private readonly left = new Map<KernelObjectKind, number>()
  private rowsOf: ((name: string, items: readonly JsonObject[]) => Row[]) | undefined

  /** @param most how many names are kept at most; there is always room for what is the host's own */
  constructor(table: Table, parts: RowSink, most: number) {
    this.table = table
    this.parts = parts
    this.most = most
  }

  /** How many objects are not in the rows, as there was no room for them. */
  get droppedCount(): number {
    return [...this.left.values()].reduce((sum, n) => sum + n, 0)
  }

  /**
   * Lists the objects of a source again; they stay as they were if that fails.
   * @param run runs its program
   */
  async dump(
    { argv, lists }: TableSource,
    run: (sink: OutputSink) => Promise<SourceResult>,
  ): Promise<SourceResult> {
    const { kind, needed } = lists!
    const stream = new JsonArrayStream(argv, needed)
    const before = this.lists.get(kind)
    const fresh: Listed = new Map()
    let left = 0
    // Joined at the end: the address of a port is there once for each of 4,000 VLANs.
    const several = new Map<string, string[]>()
    const keep = (name: string, text: string) => {
      // The text that is known already, so that this one is soon no memory any more.
      const known = before?.get(name)
      fresh.set(name, known === text ? known : text)
    }
    const take = (item: JsonObject) => {
      const name = this.table.incremental!.groupKey(item, kind)
      if (name === undefined) return
      const first = fresh.get(name)
      if (first !== undefined) {
        if (!several.has(name)) several.set(name, [first.slice(1, -1)])
        several.get(name)!.push(JSON.stringify(item))
      } else if (this.hasRoom(fresh.size, kind, item)) keep(name, JSON.stringify([item]))
      else left++
    }
    const outcome = await run({ write: (bytes) => stream.push(bytes).forEach(take), end: () => stream.end() })
    if (outcome.kind === 'failed') return outcome
    for (const [name, texts] of several) keep(name, `[${texts.join()}]`)
    this.lists.set(kind, fresh)
    this.left.set(kind, left)
    return outcome
  }

  /** Gives all rows, made with these outputs of the other sources (in their places). */
  async emitSnapshot(outputs: readonly (string | undefined)[], signal: AbortSignal): Promise<void> {
    const rowsOf = this.table.incremental!.createRowBuilder(outputs, [])
    const reading = this.parts.beginSnapshot(this.table)
    for (const list of this.lists.values()) {
      let rows: Row[] = []
      let names = 0
      for (const [name, text] of list) {
        rows.push(...rowsOf(name, itemsIn(text)))
        if (++names % SLICE !== 0) continue
        reading.add(rows)
        rows = []
        await others()
        if (signal.aborted) return
      }
      reading.add(rows)
    }
    reading.end()
    this.rowsOf = rowsOf
  }

  /**
   * Follows the news, in their order, and gives the rows that are others now.
   * @returns of which kinds the objects must be listed again, as the news do not say how they are
   */
  applyEvents(news: readonly KernelEvent[]): ReadonlySet<KernelObjectKind> {
    const unclear = new Set<KernelObjectKind>()
    const { rowsOf } = this
    const before = new Map<string, readonly [KernelObjectKind, readonly Row[]]>()
    const rowsNow = (kind: KernelObjectKind, name: string) => {
      const text = this.lists.get(kind)?.get(name)
      return text === undefined || !rowsOf ? [] : rowsOf(name, itemsIn(text))
    }
    for (const one of news) {
      const name = this.table.incremental!.groupKey(one.item, one.kind)
      if (name === undefined) continue
      if (!before.has(name)) before.set(name, [one.kind, rowsNow(one.kind, name)])
      if (!this.note(name, one)) unclear.add(one.kind)
    }
    const after = [...before].flatMap(([name, [kind]]) => rowsNow(kind, name))
    const rowsBefore = [...before.values()].flatMap(([, rows]) => rows)
    if (rowsOf) this.parts.update(this.table, rowsBefore, after)
    return unclear
  }

  /** Returns whether it is known how the objects of the name are now. */
  private note(name: string, news: KernelEvent): boolean {
    const { kind, op, item } = news
    const list = this.lists.get(kind)
    if (!list) return true
    const text = list.get(name)
    if (text === undefined && !this.hasRoom(list.size, kind, item)) {
      const left = this.left.get(kind) ?? 0
      this.left.set(kind, Math.max(0, left + (op === 'gone' ? -1 : op === 'added' ? 1 : 0)))
      return true
    }
    const after = this.table.incremental!.applyEvent(itemsIn(text), news)
    if (!after) return false
    if (after.length > 0) list.set(name, JSON.stringify(after))
    else list.delete(name)
    return this.droppedCount === 0 || this.sizeWith(list.size, kind) > (1 - ROOM_AGAIN) * this.most
  }

  private hasRoom(size: number, kind: KernelObjectKind, item: JsonObject): boolean {
    return this.sizeWith(size, kind) < this.most || this.table.incremental!.isEssential?.(item) === true
  }

  /** How many names there are, if so many are of this kind. */
  private sizeWith(size: number, kind: KernelObjectKind): number {
    let all = size
    for (const [other, list] of this.lists) if (other !== kind) all += list.size
    return all
  }
}

function itemsIn(text: string | undefined): JsonObject[] {
  return text === undefined ? [] : (JSON.parse(text) as JsonObject[])
}
