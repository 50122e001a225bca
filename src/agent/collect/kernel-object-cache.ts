import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { JsonArrayStream } from '../../collect/linux/core/json-stream.ts'
import type { LinuxTableDefinition } from '../../collect/linux/core/linux-table.ts'
import { trackSkippedEntries } from '../../collect/linux/core/skipped-entries.ts'
import type {
  JsonObject,
  KernelEvent,
  KernelObjectKind,
  NetlinkSource,
} from '../../tables/core/source-definitions.ts'
import type { Row } from '../../tables/core/table.ts'
import type { RowSink } from '../pipeline-interfaces.ts'
import type { CommandOutputSink, SourceReadResult } from '../sources/exec.ts'

/** A slice takes about 10 ms. Snapshots yield to the event loop between slices. */
const NAMES_PER_SLICE = 1000
/** Dump again to pick up dropped objects once this fraction of the limit is free. */
const REDUMP_FREE_FRACTION = 0.1

/** Objects are stored as JSON text, which needs a third of the memory of parsed objects. */
type ObjectsByName = Map<string, string>

/** Holds the kernel objects of a large table: a dump, kept current by netlink events. */
export class KernelObjectCache {
  private readonly table: LinuxTableDefinition
  private readonly sink: RowSink
  private readonly maxNames: number
  private readonly objectsByKind = new Map<KernelObjectKind, ObjectsByName>()
  /** Number of objects over the limit. */
  private readonly droppedByKind = new Map<KernelObjectKind, number>()
  /** The malformed entries of each dump, and of the other sources. */
  private readonly skippedBySource = new Map<KernelObjectKind | 'context', ReadonlySet<string>>()
  private toRows: ((name: string, items: readonly JsonObject[]) => Row[]) | undefined

  /** @param maxNames limit on stored object names; the host's own objects are exempt */
  constructor(table: LinuxTableDefinition, sink: RowSink, maxNames: number) {
    this.table = table
    this.sink = sink
    this.maxNames = maxNames
  }

  get droppedCount(): number {
    return [...this.droppedByKind.values()].reduce((sum, n) => sum + n, 0)
  }

  get skipped(): ReadonlySet<string> {
    return new Set([...this.skippedBySource.values()].flatMap((entries) => [...entries]))
  }

  /** Replaces a source's objects with the dump that `run` streams. A failed dump changes nothing. */
  async dump(
    source: NetlinkSource,
    run: (sink: CommandOutputSink) => Promise<SourceReadResult>,
  ): Promise<SourceReadResult> {
    const kind = source.objectKind
    const stream = new JsonArrayStream(source)
    const previous = this.objectsByKind.get(kind)
    const objects: ObjectsByName = new Map()
    const skipped = new Set<string>()
    let dropped = 0
    // Objects that share a name are joined once, at the end: a port's MAC address may appear in 4,000 VLANs.
    const sharedNames = new Map<string, string[]>()
    const store = (name: string, text: string) => {
      // Reuse the stored string, so that the new one is garbage collected early.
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
      write: (bytes) => trackSkippedEntries(skipped, () => stream.push(bytes)).forEach(addItem),
      end: () => trackSkippedEntries(skipped, () => stream.end()).forEach(addItem),
    })
    if (result.kind === 'failed') return result
    for (const [name, texts] of sharedNames) store(name, `[${texts.join()}]`)
    this.objectsByKind.set(kind, objects)
    this.droppedByKind.set(kind, dropped)
    this.skippedBySource.set(kind, skipped)
    return result
  }

  /** Emits all rows. `outputs` has the output of each of the table's other sources, by source index. */
  async emitSnapshot(outputs: readonly (string | undefined)[], signal: AbortSignal): Promise<void> {
    const skipped = new Set<string>()
    const toRows = trackSkippedEntries(skipped, () => this.table.incremental!.createRowBuilder(outputs, []))
    this.skippedBySource.set('context', skipped)
    this.sink.onSkipped?.(this.table, this.skipped)
    const snapshot = this.sink.beginSnapshot(this.table)
    for (const objects of this.objectsByKind.values()) {
      let rows: Row[] = []
      let nameCount = 0
      for (const [name, text] of objects) {
        rows.push(...toRows(name, parseItems(text)))
        if (++nameCount % NAMES_PER_SLICE !== 0) continue
        snapshot.add(rows)
        rows = []
        await yieldToEventLoop()
        if (signal.aborted) return
      }
      snapshot.add(rows)
    }
    snapshot.end()
    this.toRows = toRows
  }

  /** Applies events in order and emits the affected rows. Returns the kinds that need a new dump. */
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

  /** Returns false if a new dump is needed. */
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
    const redumpThreshold = (1 - REDUMP_FREE_FRACTION) * this.maxNames
    return this.droppedCount === 0 || this.countNames(objects.size, kind) > redumpThreshold
  }

  private hasCapacity(size: number, kind: KernelObjectKind, item: JsonObject): boolean {
    return this.countNames(size, kind) < this.maxNames || this.table.incremental!.isEssential?.(item) === true
  }

  /** Total number of names, given `size` names of this kind. */
  private countNames(size: number, kind: KernelObjectKind): number {
    let total = size
    for (const [otherKind, objects] of this.objectsByKind) if (otherKind !== kind) total += objects.size
    return total
  }
}

function parseItems(text: string | undefined): JsonObject[] {
  return text === undefined ? [] : (JSON.parse(text) as JsonObject[])
}
