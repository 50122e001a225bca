import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import type { StoredRow } from '../../tables/core/table.ts'
import { toSafeJson } from '../../text/format/json.ts'
import { TableLayout } from '../../text/format/table.ts'
import type { RowRenderer } from '../core/result-table.ts'
import { estimateSelectedChars } from './lowest-keys-buffer.ts'
import type { SelectedBatch } from './row-selector.ts'

/** Rendering a chunk delays other queries by a few milliseconds. */
const CHUNK_CHARS = 128 * 1024

type Batches = AsyncIterable<SelectedBatch>

/**
 * Yields the same JSON object that a small result has, but with the list first.
 * @param buildRest returns the other keys. It is called last, when all warnings are known.
 */
export async function* streamJson(
  { name, toRecord }: RowRenderer,
  batches: Batches,
  buildRest: () => object,
  indent: number | undefined,
): AsyncGenerator<string> {
  let listEnd: string | undefined
  for await (const rows of splitIntoChunks(batches)) {
    const text = toSafeJson({ [name]: rows.map(toRecord) }, indent)
    const itemsEnd = text.lastIndexOf('}', text.lastIndexOf(']')) + 1
    yield listEnd === undefined ? text.slice(0, itemsEnd) : `,${text.slice(text.indexOf('[') + 1, itemsEnd)}`
    listEnd ??= text.slice(itemsEnd, text.lastIndexOf(']') + 1)
  }
  if (listEnd === undefined) yield `${toSafeJson({ [name]: [], ...buildRest() }, indent)}\n`
  else yield `${listEnd},${toSafeJson(buildRest(), indent).slice(1)}\n`
}

/** Reads all rows to find the column widths, which the first line of a table already needs. */
export async function measureTable(
  { headers, toCells }: RowRenderer,
  batches: Batches,
): Promise<TableLayout> {
  const layout = new TableLayout(headers)
  for await (const rows of splitIntoChunks(batches)) layout.measure(rows.map(toCells))
  return layout
}

export async function* streamTable(
  { name, toCells }: RowRenderer,
  batches: Batches,
  layout: TableLayout,
): AsyncGenerator<string> {
  yield `Matching ${name} records:\n${layout.formatHead()}`
  for await (const rows of splitIntoChunks(batches)) yield layout.formatRows(rows.map(toCells))
}

async function* splitIntoChunks(batches: Batches): AsyncGenerator<StoredRow[]> {
  let [rows, chars]: [StoredRow[], number] = [[], 0]
  for await (const { selected } of batches)
    for (const item of selected) {
      for (const stored of item.rows) rows.push(stored)
      chars += estimateSelectedChars(item)
      if (chars < CHUNK_CHARS) continue
      yield rows
      ;[rows, chars] = [[], 0]
      await yieldToEventLoop()
    }
  if (rows.length > 0) yield rows
}
