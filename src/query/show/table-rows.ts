import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { TableLayout } from '../../base/text/format/table.ts'
import { listUnreadableTables } from '../../network/state/unreadable-tables.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import type { StoreReader } from '../../protocol/read-model.ts'
import type { StoredRow } from '../../tables/core/table.ts'
import { getTableTitle } from '../../tables/index.ts'
import { streamTableBlock } from '../core/blocks.ts'
import {
  buildCollectionWarnings,
  buildNotProvidedWarnings,
  MissingRowTracker,
} from '../core/collection-warnings.ts'
import {
  buildResultJson,
  getJsonIndent,
  type QueryParams,
  type QueryResult,
  readSelectedHosts,
  renderResultTable,
  toRecordsBlock,
} from '../core/handler.ts'
import { streamJson } from '../core/json-stream.ts'
import { buildNotFoundWarnings } from '../core/not-found-warnings.ts'
import { decodeCursor, encodeCursor } from '../core/page-cursor.ts'
import { createRowRenderer, type RowRenderer } from '../core/result-table.ts'
import { estimateSelectedChars } from './lowest-keys-buffer.ts'
import { type RowPosition, type RowSelection, RowSelector, type SelectedBatch } from './row-selector.ts'

/** A larger result is streamed, and a page ends here even before its limit. About 20,000 routes. */
const MAX_BUFFERED_CHARS = 8 * 2 ** 20
/** Streaming text would decode the history twice, and its queries run one at a time in their own thread. */
const MAX_BUFFERED_HISTORY_CHARS = 48 * 2 ** 20

/** Rendering a chunk delays other queries by a few milliseconds. */
const CHUNK_CHARS = 128 * 1024

type Batches = AsyncIterable<SelectedBatch>

/** Answers a `show` query with a count, a page, a whole result or, if that is large, a stream. */
export async function queryTableRows(
  target: Pick<RowSelection, 'table' | 'spec' | 'matches'>,
  params: QueryParams,
  store: StoreReader,
  at: number,
): Promise<QueryResult> {
  const { table, spec } = target
  const { args, page } = params
  const request = { ...params, question: spec.name }
  const after = decodeCursor(request)
  const { agents, health, hostWarnings } = await readSelectedHosts(store, params, at)
  agents.sort((a, b) => naturalCompare(a.hostname, b.hostname))
  const hostnames = agents.map(({ hostname }) => hostname)
  const title = getTableTitle(table.name)
  const freshness = { health, at, unreadable: listUnreadableTables(agents, title) }
  const collectionWarnings = [
    ...buildCollectionWarnings(agents, health, at, new Set([title]), freshness.unreadable),
    ...buildNotProvidedWarnings(agents, [table]),
  ]
  const selector = new RowSelector(store, { ...target, args, hostnames })
  const renderer = createRowRenderer(table, spec, agents, health, at)
  const missing = new MissingRowTracker()
  const render = async (count: number, rows: readonly StoredRow[], next?: RowPosition) => {
    const notFound = count > 0 || after ? [] : await buildNotFoundWarnings(target, args, store, hostnames)
    const resultTable = {
      ...renderer,
      count,
      isTruncated: missing.isTruncated,
      ...(next && { nextCursor: encodeCursor(request, { ...next, ...(health.past && { at }) }) }),
      cells: () => rows.map(renderer.toCells),
      records: () => rows.map(renderer.toRecord),
    }
    const warnings = [...hostWarnings, ...notFound, ...collectionWarnings, ...missing.warnings]
    return renderResultTable(resultTable, params, warnings, freshness)
  }
  if (args.count === true) {
    const result = await render(await selector.count(missing.record), [])
    return missing.isTruncated ? { ...result, exit: EXIT_STATUS.indeterminate } : result
  }
  const batches = selector.readSorted(missing.record, after)
  const isHistoryText = health.past && !page && args.json !== true
  const maxChars = isHistoryText ? MAX_BUFFERED_HISTORY_CHARS : MAX_BUFFERED_CHARS
  const { rows, last, all } = await readFirstRows(batches, maxChars, page?.limit)
  if (!all) return render(rows.length, rows)
  if (page) return render(rows.length, rows, last)

  const listWarnings = () => [...hostWarnings, ...collectionWarnings, ...missing.warnings]
  if (args.json === true) {
    const buildRest = () => buildResultJson({}, missing, listWarnings(), freshness)
    const chunks = streamJson(renderer.name, toRecordChunks(renderer, all), buildRest, getJsonIndent(params))
    return { type: 'json', chunks, warnings: listWarnings() }
  }
  // Text takes two passes, because its warnings and column widths precede the rows.
  const measured = new MissingRowTracker()
  const layout = await measureTable(renderer, selector.readUnsorted(measured.record))
  const warnings = [...hostWarnings, ...collectionWarnings, ...measured.warnings]
  if (params.asBlocks)
    return { type: 'blocks', chunks: streamCells(renderer, selector.readSorted(), layout), warnings }
  return { type: 'text', chunks: streamTable(renderer, selector.readSorted(), layout), warnings }
}

interface FirstRows {
  readonly rows: readonly StoredRow[]
  readonly last?: RowPosition | undefined
  /** Set if more rows follow: yields all batches, including those that were already read. */
  readonly all?: AsyncIterable<SelectedBatch>
}

/** Reads rows up to the limit or the size of the buffer. The rows that a join makes of one stay together. */
async function readFirstRows(
  batches: AsyncGenerator<SelectedBatch>,
  maxChars: number,
  limit = Number.POSITIVE_INFINITY,
): Promise<FirstRows> {
  const rows: StoredRow[] = []
  const read: SelectedBatch[] = []
  let last: RowPosition | undefined
  let chars = 0
  // Not `for await`, which would close the generator on return.
  for (let next = await batches.next(); !next.done; next = await batches.next()) {
    read.push(next.value)
    for (const item of next.value.selected) {
      chars += estimateSelectedChars(item)
      const isFull = rows.length + item.rows.length > limit || chars > maxChars
      if (last && isFull) return { rows, last, all: resumeBatches(read, batches) }
      for (const stored of item.rows) rows.push(stored)
      last = { hostname: next.value.hostname, key: item.key }
    }
  }
  return { rows }
}

async function* resumeBatches(
  read: SelectedBatch[],
  rest: AsyncIterable<SelectedBatch>,
): AsyncGenerator<SelectedBatch> {
  while (read.length > 0) yield read.shift()!
  yield* rest
}

async function* toRecordChunks({ toRecord }: RowRenderer, batches: Batches): AsyncGenerator<object[]> {
  for await (const rows of splitIntoChunks(batches)) yield rows.map(toRecord)
}

/** Reads all rows to find the column widths, which the first line of a table already needs. */
async function measureTable({ headers, toCells }: RowRenderer, batches: Batches): Promise<TableLayout> {
  const layout = new TableLayout(headers)
  for await (const rows of splitIntoChunks(batches)) layout.measure(rows.map(toCells))
  return layout
}

async function* streamTable(
  { name, toCells }: RowRenderer,
  batches: Batches,
  layout: TableLayout,
): AsyncGenerator<string> {
  yield `Matching ${name} records:\n${layout.formatHead()}`
  for await (const rows of splitIntoChunks(batches)) yield layout.formatRows(rows.map(toCells))
}

function streamCells(
  { name, headers, toCells }: RowRenderer,
  batches: Batches,
  layout: TableLayout,
): AsyncGenerator<string> {
  async function* readCells(): AsyncGenerator<string[][]> {
    for await (const rows of splitIntoChunks(batches)) yield layout.truncateRows(rows.map(toCells))
  }
  return streamTableBlock(toRecordsBlock(name, headers, []), readCells())
}

async function* splitIntoChunks(batches: Batches): AsyncGenerator<StoredRow[]> {
  let rows: StoredRow[] = []
  let chars: number = 0
  for await (const { selected } of batches)
    for (const item of selected) {
      for (const stored of item.rows) rows.push(stored)
      chars += estimateSelectedChars(item)
      if (chars < CHUNK_CHARS) continue
      yield rows
      rows = []
      chars = 0
      await yieldToEventLoop()
    }
  if (rows.length > 0) yield rows
}
