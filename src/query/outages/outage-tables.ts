import { formatMarkdownHeading, formatMarkdownTable } from '../../base/text/format/markdown.ts'
import type { GapJson, OutageJson } from '../../protocol/outages/outage-json.ts'
import {
  formatAffected,
  formatGapNodes,
  formatLength,
  formatStart,
  type TimeFormatter,
} from '../../protocol/outages/outage-text.ts'
import type { Block, TableBlock } from '../core/blocks.ts'
import { toHeaders } from '../core/result-columns.ts'
import { GAP_COLUMNS, OUTAGES_SCHEMA } from './json.ts'

type TitledTable = Required<TableBlock>

/** With tenths of a second. */
export const formatTime: TimeFormatter = (seconds) =>
  `${new Date(1000 * seconds).toISOString().slice(0, 21)}Z`

export const toOutageTable = (outages: readonly OutageJson[]): TitledTable => ({
  title: 'Matching outages records',
  headers: toHeaders(OUTAGES_SCHEMA.columns),
  rows: outages.map((outage) => {
    const { id, summary, cause } = outage
    const text = cause ? `${summary}; cause: ${cause.hostname} ${cause.text}` : summary
    return [id, formatStart(outage, formatTime), formatLength(outage), formatAffected(outage, 1), text]
  }),
})

export const toGapTable = (gaps: readonly GapJson[]): TitledTable => ({
  title: 'Unknown periods',
  headers: toHeaders(GAP_COLUMNS),
  rows: gaps.map((gap) => [
    formatTime(gap.start),
    gap.end === null ? 'now' : formatTime(gap.end),
    formatGapNodes(gap),
    gap.reason,
  ]),
})

/** Returns a block for each table that has rows. */
export const renderTables = (tables: readonly TitledTable[], isMarkdown: boolean): Block[] =>
  tables
    .filter(({ rows }) => rows.length > 0)
    .map(({ title, headers, rows }) =>
      isMarkdown
        ? `${formatMarkdownHeading(2, title)}\n${formatMarkdownTable(headers, rows)}`
        : { title, headers, rows },
    )
