import { Component } from 'preact'
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import { HostLink, StatusBadge, type StatusLevel } from './common.tsx'

export interface TableCell {
  readonly text: string
  readonly sortKey: string | number
  /** Tooltip text. */
  readonly title?: string
  readonly level?: StatusLevel
  /** The text is a hostname, and links to its node page. */
  readonly isHost?: boolean
  /** The text is a placeholder for a missing value, and is not exported. */
  readonly isEmpty?: boolean
}

/** Builds the cells of a row on demand, because few of 50,000 rows are ever displayed. */
export type LazyTableRow = (column: number) => TableCell

export const toLazyRow =
  (cells: readonly TableCell[]): LazyTableRow =>
  (column) =>
    cells[column]!

export interface DataTableProps {
  readonly name: string
  readonly headers: readonly string[]
  readonly rows: readonly LazyTableRow[]
  /** The sort column, prefixed with `-` for descending order. Empty keeps the original order. */
  readonly sort: string
  readonly onSort: (sort: string) => void
}

/** Must match tables.css. The table is virtualized: only visible rows are rendered. */
const ROW_HEIGHT_PX = 34
/** Rows rendered beyond each edge of the viewport, which advances in steps of SCROLL_STEP_ROWS. */
const OVERSCAN_ROWS = 16
const SCROLL_STEP_ROWS = 8
/** A column is as wide as its longest cell, up to this limit. */
const MAX_COLUMN_CHARS = 44
/** Column widths are estimated from this many evenly spaced rows. */
const WIDTH_SAMPLE_ROWS = 500
/** Extra width for a plain cell, a cell with a status icon, and a header with its sort arrow. */
const PADDING_CHARS = { plain: 3, badge: 5, header: 5 }
/** Status columns sort problems first. */
const LEVEL_SORT_ORDER: readonly (StatusLevel | undefined)[] = [
  'bad',
  'warning',
  'unknown',
  undefined,
  'good',
]

const collator = new Intl.Collator('en', { numeric: true })
const compareCells = (a: TableCell, b: TableCell) =>
  LEVEL_SORT_ORDER.indexOf(a.level) - LEVEL_SORT_ORDER.indexOf(b.level) ||
  (typeof a.sortKey === 'number' && typeof b.sortKey === 'number'
    ? a.sortKey - b.sortKey
    : collator.compare(String(a.sortKey), String(b.sortKey)))

const FIELD_LABELS = new Map([
  ['judged', 'checked'],
  ['what', 'item'],
  ['why', 'reason'],
])

/** Turns a JSON key into a column label: `peerHostname` becomes `peer hostname`. */
export const humanizeField = (field: string) =>
  FIELD_LABELS.get(field) ??
  field.replace(/(?<=[a-z\d])[A-Z](?![A-Z])/g, (letter) => ` ${letter.toLowerCase()}`)

/** Returns the width of a cell in characters. */
const measureCell = ({ text, level }: TableCell) =>
  text.length + (level ? PADDING_CHARS.badge : PADDING_CHARS.plain)

export function DataTable({ name, headers, rows, sort, onSort }: DataTableProps) {
  const container = useRef<HTMLDivElement>(null)
  const [viewport, setViewport] = useState({ first: 0, count: 40 })
  const column = headers.indexOf(sort.replace(/^-/, ''))
  const sorted = useMemo(() => {
    if (column < 0) return rows
    const direction = sort.startsWith('-') ? -1 : 1
    const cells = rows.map((row) => ({ row, cell: row(column) }))
    return cells.sort((a, b) => direction * compareCells(a.cell, b.cell)).map(({ row }) => row)
  }, [rows, sort, column])
  const widths = useMemo(() => {
    const stride = Math.ceil(rows.length / WIDTH_SAMPLE_ROWS)
    const sample = rows.filter((_, i) => i % stride === 0)
    return headers.map((header, i) => {
      const widest = sample.reduce((max, row) => Math.max(max, measureCell(row(i))), 0)
      return Math.max(humanizeField(header).length + PADDING_CHARS.header, Math.min(MAX_COLUMN_CHARS, widest))
    })
  }, [headers, rows])
  const updateViewport = () => {
    const { scrollTop = 0, clientHeight = 0 } = container.current ?? {}
    const first = Math.max(
      0,
      Math.floor(scrollTop / ROW_HEIGHT_PX / SCROLL_STEP_ROWS) * SCROLL_STEP_ROWS - OVERSCAN_ROWS,
    )
    const count = Math.ceil(clientHeight / ROW_HEIGHT_PX) + 2 * OVERSCAN_ROWS + SCROLL_STEP_ROWS
    setViewport((previous) =>
      previous.first === first && previous.count === count ? previous : { first, count },
    )
  }
  useEffect(updateViewport, [rows])
  useEffect(() => {
    addEventListener('resize', updateViewport)
    return () => removeEventListener('resize', updateViewport)
  }, [])
  const first = Math.min(viewport.first, Math.max(0, sorted.length - viewport.count))
  const visible = sorted.slice(first, first + viewport.count)
  const rowsBelow = sorted.length - first - visible.length
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, and is to scroll by keys
    <section class="table" ref={container} onScroll={updateViewport} tabIndex={0} aria-label={name}>
      <table
        aria-rowcount={rows.length + 1}
        style={{ width: `${widths.reduce((sum, width) => sum + width, 0)}ch` }}
      >
        <colgroup>
          {headers.map((header, i) => (
            <col key={header} style={{ width: `${widths[i]!}ch` }} />
          ))}
        </colgroup>
        <thead>
          <tr>
            {headers.map((header, i) => (
              <th key={header} scope="col" aria-sort={toAriaSort(sort, i === column)}>
                <button type="button" onClick={() => onSort(sort === header ? `-${header}` : header)}>
                  {humanizeField(header)}
                </button>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {first > 0 && <tr key="above" style={{ height: `${first * ROW_HEIGHT_PX}px` }} />}
          {visible.map((row, i) => (
            // Keyed by index, so that rows that stay visible during scrolling are not rendered again.
            <TableRow key={first + i} row={row} index={first + i} headers={headers} widths={widths} />
          ))}
          {rowsBelow > 0 && <tr key="below" style={{ height: `${rowsBelow * ROW_HEIGHT_PX}px` }} />}
        </tbody>
      </table>
    </section>
  )
}

interface TableRowProps {
  readonly row: LazyTableRow
  readonly index: number
  readonly headers: readonly string[]
  /** Column widths in characters. */
  readonly widths: readonly number[]
}

class TableRow extends Component<TableRowProps> {
  override shouldComponentUpdate(next: TableRowProps): boolean {
    // `widths` is recomputed whenever the headers or rows change.
    return next.row !== this.props.row || next.widths !== this.props.widths
  }

  render({ row, index, headers, widths }: TableRowProps) {
    return (
      <tr aria-rowindex={index + 2}>
        {headers.map((header, i) => {
          const cell = row(i)
          const { text, title, level, isHost } = cell
          const isClipped = measureCell(cell) > widths[i]!
          return (
            <td key={header} title={title ?? (isClipped ? text : undefined)}>
              {level ? (
                <StatusBadge level={level}>{text}</StatusBadge>
              ) : isHost ? (
                <HostLink name={text} />
              ) : (
                text
              )}
            </td>
          )
        })}
      </tr>
    )
  }
}

const toAriaSort = (sort: string, isColumn: boolean) =>
  isColumn ? (sort.startsWith('-') ? 'descending' : 'ascending') : 'none'
