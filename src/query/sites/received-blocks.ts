import { TableLayout } from '../../base/text/format/table.ts'
import { isJsonObject } from '../../base/text/parse/json.ts'
import type { Block, BlockContent } from '../core/blocks.ts'

/** No query has half as many. */
const MAX_COLUMNS = 64
const MAX_BLOCKS = 200

/** Returns undefined if the value is malformed. A schema would collect an error for every bad cell. */
export function parseBlockContent(json: unknown): BlockContent | undefined {
  if (!isJsonObject(json)) return undefined
  const { blocks, isEmptyCheck } = json
  if (!Array.isArray(blocks) || blocks.length > MAX_BLOCKS || !blocks.every(isBlock)) return undefined
  return { blocks, isEmptyCheck: isEmptyCheck === true }
}

function isBlock(value: unknown): value is Block {
  if (!isJsonObject(value)) return typeof value === 'string'
  const { title = '', headers, rows } = value
  if (typeof title !== 'string' || !isStringList(headers)) return false
  if (headers.length === 0 || headers.length > MAX_COLUMNS) return false
  return Array.isArray(rows) && rows.every((cells) => isStringList(cells) && cells.length === headers.length)
}

const isStringList = (value: unknown): value is string[] =>
  Array.isArray(value) && value.every((item) => typeof item === 'string')

/** Printing pads every row to the width of its table, so the result can be far larger than the answer. */
export function fitsWhenPrinted(blocks: readonly Block[], maxLines: number, maxChars: number): boolean {
  let lineCount = 0
  let tableChars = 0
  for (const block of blocks) {
    lineCount += typeof block === 'string' ? block.split('\n', maxLines + 2).length - 1 : block.rows.length
    if (lineCount > maxLines) return false
    if (typeof block === 'string') continue
    const layout = new TableLayout(block.headers)
    layout.measure(block.rows)
    tableChars += layout.maxChars
  }
  return tableChars <= maxChars
}
