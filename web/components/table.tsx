import { Component } from 'preact'
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import { HostLink, StatusBadge, type StatusLevel } from './common.tsx'

/** A cell as it is shown, and as it is sorted. */
export interface TableCell {
  readonly text: string
  readonly sortKey: string | number
  /** What is shown when one points at it, if that is more. */
  readonly title?: string
  readonly level?: StatusLevel
  /** Its text is the name of a host, which has a page. */
  readonly isHost?: boolean
}

/** A row, by its columns: a cell is made when it is looked at, as few of 50,000 rows ever are. */
export type LazyRow = (column: number) => TableCell

/** A row whose cells are there. */
export const toLazyRow =
  (cells: readonly TableCell[]): LazyRow =>
  (column) =>
    cells[column]!

export interface DataTableProps {
  readonly name: string
  readonly headers: readonly string[]
  readonly rows: readonly LazyRow[]
  /** The head that rows are sorted by, after a minus where the largest comes first; empty: as they came. */
  readonly sort: string
  readonly onSort: (sort: string) => void
}

/** In pixels, as in style.css: only the rows that can be seen are made, of 50,000 as of five. */
const ROW_HEIGHT_PX = 34
/** Rows that are made above and below of those, and how many come at a time. */
const OVERSCAN_ROWS = 16
const SCROLL_STEP_ROWS = 8
/** The width of a column is that of its longest cell, in letters, up to this. */
const MAX_COLUMN_CHARS = 44
/** Of so many rows, spread over all, the longest cells are looked for. */
const WIDTH_SAMPLE_ROWS = 500
/** What stands beside the text of a cell: its space, and of a judged one its mark; of a head, the arrow. */
const PADDING_CHARS = { plain: 3, badge: 5, header: 5 }
/** In this order a column of what is judged is sorted: what is wrong is looked for. */
const LEVEL_SORT_ORDER: readonly (StatusLevel | undefined)[] = ['bad', 'coming', 'unknown', undefined, 'good']

const collator = new Intl.Collator('en', { numeric: true })
const compareCells = (a: TableCell, b: TableCell) =>
  LEVEL_SORT_ORDER.indexOf(a.level) - LEVEL_SORT_ORDER.indexOf(b.level) ||
  (typeof a.sortKey === 'number' && typeof b.sortKey === 'number'
    ? a.sortKey - b.sortKey
    : collator.compare(String(a.sortKey), String(b.sortKey)))

/** The name of a field as people say it: `peer hostname`. */
export const humanizeField = (field: string) =>
  field.replace(/(?<=[a-z\d])[A-Z](?![A-Z])/g, (letter) => ` ${letter.toLowerCase()}`)

/** How wide a cell has to be for all of it to be seen, in letters. */
const measureCell = ({ text, level }: TableCell) =>
  text.length + (level ? PADDING_CHARS.badge : PADDING_CHARS.plain)

export function DataTable({ name, headers, rows, sort, onSort }: DataTableProps) {
  const box = useRef<HTMLDivElement>(null)
  const [seen, setSeen] = useState({ first: 0, count: 40 })
  const column = headers.indexOf(sort.replace(/^-/, ''))
  const sorted = useMemo(() => {
    if (column < 0) return rows
    const direction = sort.startsWith('-') ? -1 : 1
    const cells = rows.map((row) => ({ row, cell: row(column) }))
    return cells.sort((a, b) => direction * compareCells(a.cell, b.cell)).map(({ row }) => row)
  }, [rows, sort, column])
  const widths = useMemo(() => {
    const every = Math.ceil(rows.length / WIDTH_SAMPLE_ROWS)
    const some = rows.filter((_, i) => i % every === 0)
    return headers.map((head, i) => {
      const widest = some.reduce((most, row) => Math.max(most, measureCell(row(i))), 0)
      return Math.max(humanizeField(head).length + PADDING_CHARS.header, Math.min(MAX_COLUMN_CHARS, widest))
    })
  }, [headers, rows])
  const look = () => {
    const { scrollTop = 0, clientHeight = 0 } = box.current ?? {}
    const first = Math.max(
      0,
      Math.floor(scrollTop / ROW_HEIGHT_PX / SCROLL_STEP_ROWS) * SCROLL_STEP_ROWS - OVERSCAN_ROWS,
    )
    const count = Math.ceil(clientHeight / ROW_HEIGHT_PX) + 2 * OVERSCAN_ROWS + SCROLL_STEP_ROWS
    setSeen((before) => (before.first === first && before.count === count ? before : { first, count }))
  }
  useEffect(look, [rows])
  useEffect(() => {
    addEventListener('resize', look)
    return () => removeEventListener('resize', look)
  }, [])
  const first = Math.min(seen.first, Math.max(0, sorted.length - seen.count))
  const shown = sorted.slice(first, first + seen.count)
  const below = sorted.length - first - shown.length
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, and is to scroll by keys
    <section class="table" ref={box} onScroll={look} tabIndex={0} aria-label={name}>
      <table
        aria-rowcount={rows.length + 1}
        style={{ width: `${widths.reduce((sum, one) => sum + one, 0)}ch` }}
      >
        <colgroup>
          {headers.map((head, i) => (
            <col key={head} style={{ width: `${widths[i]!}ch` }} />
          ))}
        </colgroup>
        <thead>
          <tr>
            {headers.map((head, i) => (
              <th key={head} scope="col" aria-sort={toAriaSort(sort, i === column)}>
                <button type="button" onClick={() => onSort(sort === head ? `-${head}` : head)}>
                  {humanizeField(head)}
                </button>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {first > 0 && <tr key="above" style={{ height: `${first * ROW_HEIGHT_PX}px` }} />}
          {shown.map((row, i) => (
            // By its place: what stays in view while one scrolls is not made again.
            <TableRow key={first + i} row={row} index={first + i} headers={headers} widths={widths} />
          ))}
          {below > 0 && <tr key="below" style={{ height: `${below * ROW_HEIGHT_PX}px` }} />}
        </tbody>
      </table>
    </section>
  )
}

interface TableRowProps {
  readonly row: LazyRow
  readonly index: number
  readonly headers: readonly string[]
  /** In letters. */
  readonly widths: readonly number[]
}

class TableRow extends Component<TableRowProps> {
  override shouldComponentUpdate(next: TableRowProps): boolean {
    // The widths are made anew whenever the heads or the rows are others.
    return next.row !== this.props.row || next.widths !== this.props.widths
  }

  render({ row, index, headers, widths }: TableRowProps) {
    return (
      <tr aria-rowindex={index + 2}>
        {headers.map((head, i) => {
          const cell = row(i)
          const { text, title, level, isHost } = cell
          const isCut = measureCell(cell) > widths[i]!
          return (
            <td key={head} title={title ?? (isCut ? text : undefined)}>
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
