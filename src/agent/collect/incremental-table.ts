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
const NAMES_PER_SLICE = 1000
/** Objects that were left out are looked for when so much of the room is free again. */
const REDUMP_FREE_FRACTION = 0.1

/** Objects by their names, as JSON text: a third of the memory of the objects themselves. */
type ObjectsByName = Map<string, string>

/** The objects of a followed table, as a program listed them and the kernel changed them since. */
export class IncrementalTable {
  private readonly table: Table
  private readonly sink: RowSink
  private readonly maxNames: number
  private readonly objectsByKind = new Map<KernelObjectKind, ObjectsByName>()
  /** How many objects there was no room for. */
  private readonly droppedByKind = new Map<KernelObjectKind, number>()
  private toRows: ((name: string, items: readonly JsonObject[]) => Row[]) | undefined

  /** @param maxNames how many names are kept at most; there is always room for what is the host's own */
  constructor(table: Table, rowSink: RowSink, maxNames: number) {
    this.table = table
    this.sink = rowSink
    this.maxNames = maxNames
  }

  /** How many objects are not in the rows, as there was no room for them. */
  get droppedCount(): number {
    return [...this.droppedByKind.values()].reduce((sum, n) => sum + n, 0)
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
    const previous = this.objectsByKind.get(kind)
    const objects: ObjectsByName = new Map()
    let dropped = 0
    // Joined at the end: the address of a port is there once for each of 4,000 VLANs.
    const sharedNames = new Map<string, string[]>()
    const store = (name: string, text: string) => {
      // The text that is known already, so that this one is soon no memory any more.
      const previousText = previous?.get(name)
      objects.set(name, previousText === text ? previousText : text)
    }
    const addItem = (item: JsonObject) => {
      const name = this.table.incremental!.groupKey(item, kind)
      if (name === undefined) return
      const first = objects.get(name)
      if (first !== undefined) {
        if (!sharedNames.has(name)) sharedNames.set(name, [first.slice(1, -1)])
        sharedNames.get(name)!.push(JSON.stringify(item))
      } else if (this.hasCapacity(objects.size, kind, item)) store(name, JSON.stringify([item]))
      else dropped++
    }
    const result = await run({
      write: (bytes) => stream.push(bytes).forEach(addItem),
      end: () => stream.end(),
    })
    if (result.kind === 'failed') return result
    for (const [name, texts] of sharedNames) store(name, `[${texts.join()}]`)
    this.objectsByKind.set(kind, objects)
    this.droppedByKind.set(kind, dropped)
    return result
  }

  /** Gives all rows, made with these outputs of the other sources (in their places). */
  async emitSnapshot(outputs: readonly (string | undefined)[], signal: AbortSignal): Promise<void> {
    const toRows = this.table.incremental!.createRowBuilder(outputs, [])
    const snapshot = this.sink.beginSnapshot(this.table)
    for (const objects of this.objectsByKind.values()) {
      let rows: Row[] = []
      let nameCount = 0
      for (const [name, text] of objects) {
        rows.push(...toRows(name, parseItems(text)))
        if (++nameCount % NAMES_PER_SLICE !== 0) continue
        snapshot.add(rows)
        rows = []
        await others()
        if (signal.aborted) return
      }
      snapshot.add(rows)
    }
    snapshot.end()
    this.toRows = toRows
  }

  /**
   * Follows the news, in their order, and gives the rows that are others now.
   * @returns of which kinds the objects must be listed again, as the news do not say how they are
   */
  applyEvents(events: readonly KernelEvent[]): ReadonlySet<KernelObjectKind> {
    const needsDump = new Set<KernelObjectKind>()
    const { toRows } = this
    const before = new Map<string, readonly [KernelObjectKind, readonly Row[]]>()
    const currentRows = (kind: KernelObjectKind, name: string) => {
      const text = this.objectsByKind.get(kind)?.get(name)
      return text === undefined || !toRows ? [] : toRows(name, parseItems(text))
    }
    for (const event of events) {
      const name = this.table.incremental!.groupKey(event.item, event.kind)
      if (name === undefined) continue
      if (!before.has(name)) before.set(name, [event.kind, currentRows(event.kind, name)])
      if (!this.applyEvent(name, event)) needsDump.add(event.kind)
    }
    const after = [...before].flatMap(([name, [kind]]) => currentRows(kind, name))
    const rowsBefore = [...before.values()].flatMap(([, rows]) => rows)
    if (toRows) this.sink.update(this.table, rowsBefore, after)
    return needsDump
  }

  /** Returns whether it is known how the objects of the name are now. */
  private applyEvent(name: string, event: KernelEvent): boolean {
    const { kind, op, item } = event
    const objects = this.objectsByKind.get(kind)
    if (!objects) return true
    const text = objects.get(name)
    if (text === undefined && !this.hasCapacity(objects.size, kind, item)) {
      const dropped = this.droppedByKind.get(kind) ?? 0
      this.droppedByKind.set(kind, Math.max(0, dropped + (op === 'gone' ? -1 : op === 'added' ? 1 : 0)))
      return true
    }
    const after = this.table.incremental!.applyEvent(parseItems(text), event)
    if (!after) return false
    if (after.length > 0) objects.set(name, JSON.stringify(after))
    else objects.delete(name)
    return (
      this.droppedCount === 0 ||
      this.countNames(objects.size, kind) > (1 - REDUMP_FREE_FRACTION) * this.maxNames
    )
  }

  private hasCapacity(size: number, kind: KernelObjectKind, item: JsonObject): boolean {
    return this.countNames(size, kind) < this.maxNames || this.table.incremental!.isEssential?.(item) === true
  }

  /** How many names there are, if so many are of this kind. */
  private countNames(size: number, kind: KernelObjectKind): number {
    let total = size
    for (const [otherKind, objects] of this.objectsByKind) if (otherKind !== kind) total += objects.size
    return total
  }
}

function parseItems(text: string | undefined): JsonObject[] {
  return text === undefined ? [] : (JSON.parse(text) as JsonObject[])
}
