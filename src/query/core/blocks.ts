/** The output for people, before its tables are laid out. A server that merges sites receives it as JSON. */

import { toSafeJson } from '../../base/text/format/json.ts'
import { formatTable, TableLayout, toPrintable } from '../../base/text/format/table.ts'

export interface TableBlock {
  /** Printed above the table, with a colon. */
  readonly title?: string
  readonly headers: readonly string[]
  readonly rows: readonly (readonly string[])[]
}

/** A table, or whole lines that hold no table. */
export type Block = TableBlock | string

export interface BlockContent {
  readonly blocks: readonly Block[]
  /** True if a check found nothing to evaluate, which differs from being unable to evaluate something. */
  readonly isEmptyCheck?: boolean
}

/** Puts an empty line between the sections. */
export const joinSections = (sections: readonly (Block | readonly Block[])[]): Block[] =>
  sections.flatMap((section, i) => (i === 0 ? [section] : ['\n', section]).flat())

export const formatBlocks = (blocks: readonly Block[]): string => blocks.map(formatBlock).join('')

function formatBlock(block: Block): string {
  if (typeof block === 'string') return block
  const { title, headers, rows } = block
  return (title === undefined ? '' : `${toPrintable(title)}:\n`) + formatTable(headers, rows)
}

/** Cuts the cells as printing would, so that one huge row does not make a site's answer too large. */
export function serializeBlocks({ blocks, isEmptyCheck }: BlockContent): string {
  const truncated = blocks.map((block) => {
    if (typeof block === 'string') return block
    const layout = new TableLayout(block.headers)
    layout.measure(block.rows)
    return { ...block, rows: layout.truncateRows(block.rows) }
  })
  return `${toSafeJson({ blocks: truncated, isEmptyCheck })}\n`
}

/**
 * Yields what `serializeBlocks` returns for one table.
 * @param batches the rows. No batch is empty.
 */
export async function* streamTableBlock(
  { title, headers }: Omit<TableBlock, 'rows'>,
  batches: AsyncIterable<TableBlock['rows']>,
): AsyncGenerator<string> {
  yield `{"blocks":[${toSafeJson({ title, headers }).slice(0, -1)},"rows":[`
  let separator = ''
  for await (const rows of batches) {
    yield separator + toSafeJson(rows).slice(1, -1)
    separator = ','
  }
  yield ']}]}\n'
}
