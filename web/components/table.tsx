import { Component } from 'preact'
import { useMemo, useRef } from 'preact/hooks'
import { buildUrl } from '../lib/router.ts'
import { findRowLevel, type LazyTableRow, type TableCell } from '../lib/table/cells.ts'
import type { TableColumn } from '../lib/table/columns.ts'
import { humanizeField } from '../lib/table/labels.ts'
import { type ColumnLayout, type ColumnMeasure, layOutColumns, MIN_PROSE_PX } from '../lib/table/layout.ts'
import { HEALTH_FIELDS, LEVEL_ORDER } from '../lib/table/status.ts'
import { formatAbsoluteTime, type TimeZoneChoice, useTimeZone } from '../lib/time.ts'
import { useRowWindow } from '../lib/use-row-window.ts'
import { useElementWidth } from '../lib/use-width.ts'
import { HostLink, PageLink, StatusBadge } from './common.tsx'

export type { TableCell }

export interface DataTableProps {
  readonly name: string
  /** The keys of the columns, which `sort` refers to. */
  readonly headers: readonly string[]
  /** By key. A column without an entry is primary, and is headed by its key in words. */
  readonly columns?: ReadonlyMap<string, TableColumn>
  readonly rows: readonly LazyTableRow[]
  /** The sort column, prefixed with `-` for descending order. Empty keeps the original order. */
  readonly sort: string
  readonly onSort: (sort: string) => void
}

/** Column widths are estimated from the longest cells of this many evenly spaced rows. */
const WIDTH_SAMPLE_ROWS = 500
const MEASURED_CELLS = 40
/** A cell's padding and a status icon, as in tables.css; the rest of a sort arrow; and a safety margin. */
const EXTRA_PX = { padding: 22, icon: 24, heading: 3, estimate: 12 }
const FONT_SIZE_PX = { cell: 14, heading: 13 }
/** These explain a failure, so they stay in view on a phone even if they are short. */
const MESSAGE_FIELDS = ['reason', 'message', 'summary', 'problem', 'diagnostic', 'change', 'action']

const collator = new Intl.Collator('en', { numeric: true })
const compareCells = (a: TableCell, b: TableCell) =>
  LEVEL_ORDER.indexOf(a.level) - LEVEL_ORDER.indexOf(b.level) ||
  (typeof a.sortKey === 'number' && typeof b.sortKey === 'number'
    ? a.sortKey - b.sortKey
    : collator.compare(String(a.sortKey), String(b.sortKey)))

/** Returns the row with the longest text in a field, without building cells; or none if there are no rows. */
function findLongest(rows: readonly LazyTableRow[], field: string): LazyTableRow[] {
  const count = ({ record }: LazyTableRow) => String(record?.[field] ?? '').length
  return rows.length === 0
    ? []
    : [rows.reduce((longest, row) => (count(row) > count(longest) ? row : longest))]
}

function measureColumns(
  headers: readonly string[],
  columns: readonly TableColumn[],
  rows: readonly LazyTableRow[],
): ColumnMeasure[] {
  const context = new OffscreenCanvas(0, 0).getContext('2d')!
  const { fontFamily } = getComputedStyle(document.body)
  // The table's digits are all equally wide, which a canvas cannot be told.
  const measure = (text: string) => Math.ceil(context.measureText(text.replace(/\d/g, '0')).width)
  context.font = `600 ${FONT_SIZE_PX.heading}px ${fontFamily}`
  const headingWidths = columns.map(({ heading }) => measure(heading) + EXTRA_PX.heading)
  context.font = `${FONT_SIZE_PX.cell}px ${fontFamily}`
  const stride = Math.ceil(rows.length / WIDTH_SAMPLE_ROWS)
  const sample = rows.filter((_, i) => i % stride === 0)
  return columns.map(({ isSecondary }, i) => {
    const isMessage = MESSAGE_FIELDS.includes(headers[i]!)
    // The sample may miss the few rows that have a reason.
    const cells = [...sample, ...(isMessage ? findLongest(rows, headers[i]!) : [])].map((row) => row(i))
    const distinct = [...new Map(cells.map((cell) => [`${cell.level} ${cell.text}`, cell])).values()]
    const longest = distinct.sort((a, b) => b.text.length - a.text.length).slice(0, MEASURED_CELLS)
    const isEstimate = stride > 1 || distinct.length > longest.length
    const cellWidths = longest.map(({ text, level }) => measure(text) + (level ? EXTRA_PX.icon : 0))
    const naturalPx =
      Math.max(headingWidths[i]!, ...cellWidths) + EXTRA_PX.padding + (isEstimate ? EXTRA_PX.estimate : 0)
    const { text = '', time } = longest[0] ?? {}
    const isProse = isMessage || (naturalPx > MIN_PROSE_PX && time === undefined && /\s/.test(text))
    return { naturalPx, isSecondary, isProse, isState: HEALTH_FIELDS.includes(headers[i]!) }
  })
}

/** A sortable table that renders only the rows in view. No cell is ever cut: long ones wrap. */
export function DataTable({ name, headers, columns: described, rows, sort, onSort }: DataTableProps) {
  const container = useRef<HTMLDivElement>(null)
  const viewPx = useElementWidth(container)
  const zone = useTimeZone()
  const column = headers.indexOf(sort.replace(/^-/, ''))
  const sorted = useMemo(() => {
    if (column < 0) return rows
    const direction = sort.startsWith('-') ? -1 : 1
    const cells = rows.map((row) => ({ row, cell: row(column) }))
    return cells.sort((a, b) => direction * compareCells(a.cell, b.cell)).map(({ row }) => row)
  }, [rows, sort, column])
  const columns = useMemo(
    () => headers.map((key) => described?.get(key) ?? { heading: humanizeField(key), isSecondary: false }),
    [headers, described],
  )
  const measures = useMemo(() => measureColumns(headers, columns, rows), [columns, rows])
  const layout = useMemo(() => layOutColumns(measures, viewPx), [measures, viewPx])
  // Rows are laid out only once the width is known.
  const { first, end, abovePx, belowPx, onScroll } = useRowWindow(
    container,
    viewPx > 0 ? rows.length : 0,
    sort,
  )
  const { widths, order, stacked } = layout
  const style = {
    width: `${widths.reduce((sum, width) => sum + width, 0)}px`,
    '--columns': order.flatMap((i) => (stacked.includes(i) ? [] : `${widths[i]}px`)).join(' '),
    '--view': `${viewPx}px`,
  }
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, and is to scroll by keys
    <section class="table data-table" ref={container} onScroll={onScroll} tabIndex={0} aria-label={name}>
      <table
        class={stacked.length > 0 ? 'has-lines' : undefined}
        aria-rowcount={rows.length + 1}
        style={style}
      >
        <colgroup>
          {order.map((i) => (
            <col key={headers[i]} style={{ width: `${widths[i]!}px` }} />
          ))}
        </colgroup>
        <thead>
          <tr>
            {order.map((i) => (
              <th
                key={headers[i]}
                scope="col"
                class={stacked.includes(i) ? 'own-line' : undefined}
                aria-sort={toAriaSort(sort, i === column)}
              >
                <button type="button" onClick={() => onSort(sort === headers[i] ? `-${sort}` : headers[i]!)}>
                  {columns[i]!.heading}
                </button>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {first > 0 && <tr key="above" style={{ height: `${abovePx}px` }} />}
          {sorted.slice(first, end).map((row, i) => (
            // Keyed by index, so that rows that stay visible during scrolling are not rendered again.
            <TableRow
              key={first + i}
              row={row}
              index={first + i}
              columns={columns}
              layout={layout}
              zone={zone}
            />
          ))}
          {belowPx > 0 && <tr key="below" style={{ height: `${belowPx}px` }} />}
        </tbody>
      </table>
    </section>
  )
}

interface TableRowProps {
  readonly row: LazyTableRow
  readonly index: number
  readonly columns: readonly TableColumn[]
  readonly layout: ColumnLayout
  readonly zone: TimeZoneChoice
}

class TableRow extends Component<TableRowProps> {
  override shouldComponentUpdate({ row, layout, zone }: TableRowProps): boolean {
    // `layout` is recomputed whenever the columns change.
    return row !== this.props.row || layout !== this.props.layout || zone !== this.props.zone
  }

  render({ row, index, columns, layout: { order, stacked }, zone }: TableRowProps) {
    const level = findRowLevel(row)
    return (
      <tr aria-rowindex={index + 2} class={level && `row-${level}`}>
        {order.map((i) => {
          const cell = row(i)
          const hasOwnLine = stacked.includes(i)
          return (
            <td
              key={i}
              class={
                [hasOwnLine && 'own-line', cell.isEmpty && 'no-value'].filter(Boolean).join(' ') || undefined
              }
              data-heading={hasOwnLine && stacked.length > 1 ? columns[i]!.heading : undefined}
              title={cell.time === undefined ? undefined : formatAbsoluteTime(cell.time, zone)}
            >
              {renderCell(cell)}
            </td>
          )
        })}
      </tr>
    )
  }
}

function renderCell({ text, level, isHost, link }: TableCell) {
  if (level) return <StatusBadge level={level}>{text}</StatusBadge>
  if (link) return <PageLink to={buildUrl(link.path, link.params)}>{text}</PageLink>
  return isHost ? <HostLink name={text} /> : text
}

const toAriaSort = (sort: string, isColumn: boolean) =>
  isColumn ? (sort.startsWith('-') ? 'descending' : 'ascending') : 'none'
