import { Component } from 'preact'
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import { type Grade, HostLink, State } from './common.tsx'

/** A cell as it is shown, and as it is sorted. */
export interface Cell {
  readonly text: string
  readonly order: string | number
  /** What is shown when one points at it, if that is more. */
  readonly title?: string
  readonly grade?: Grade
  /** Its text is the name of a host, which has a page. */
  readonly isHost?: boolean
}

/** A row, by its columns: a cell is made when it is looked at, as few of 50,000 rows ever are. */
export type Line = (column: number) => Cell

/** A row whose cells are there. */
export const lineWith =
  (cells: readonly Cell[]): Line =>
  (column) =>
    cells[column]!

export interface TableProps {
  readonly name: string
  readonly heads: readonly string[]
  readonly rows: readonly Line[]
  /** The head that rows are sorted by, after a minus where the largest comes first; empty: as they came. */
  readonly sort: string
  readonly onSort: (sort: string) => void
}

/** In pixels, as in style.css: only the rows that can be seen are made, of 50,000 as of five. */
const ROW = 34
/** Rows that are made above and below of those, and how many come at a time. */
const MORE = 16
const STEP = 8
/** The width of a column is that of its longest cell, in letters, up to this. */
const WIDEST = 44
/** Of so many rows, spread over all, the longest cells are looked for. */
const LOOKED_AT = 500
/** What stands beside the text of a cell: its space, and of a judged one its mark; of a head, the arrow. */
const BESIDE = { plain: 3, judged: 5, head: 5 }
/** In this order a column of what is judged is sorted: what is wrong is looked for. */
const GRADES: readonly (Grade | undefined)[] = ['bad', 'coming', 'unknown', undefined, 'good']

const collator = new Intl.Collator('en', { numeric: true })
const compare = (a: Cell, b: Cell) =>
  GRADES.indexOf(a.grade) - GRADES.indexOf(b.grade) ||
  (typeof a.order === 'number' && typeof b.order === 'number'
    ? a.order - b.order
    : collator.compare(String(a.order), String(b.order)))

/** The name of a field as people say it: `peer hostname`. */
export const spoken = (field: string) =>
  field.replace(/(?<=[a-z\d])[A-Z](?![A-Z])/g, (letter) => ` ${letter.toLowerCase()}`)

/** How wide a cell has to be for all of it to be seen, in letters. */
const widthOf = ({ text, grade }: Cell) => text.length + (grade ? BESIDE.judged : BESIDE.plain)

export function Table({ name, heads, rows, sort, onSort }: TableProps) {
  const box = useRef<HTMLDivElement>(null)
  const [seen, setSeen] = useState({ first: 0, count: 40 })
  const column = heads.indexOf(sort.replace(/^-/, ''))
  const sorted = useMemo(() => {
    if (column < 0) return rows
    const direction = sort.startsWith('-') ? -1 : 1
    const cells = rows.map((row) => ({ row, cell: row(column) }))
    return cells.sort((a, b) => direction * compare(a.cell, b.cell)).map(({ row }) => row)
  }, [rows, sort, column])
  const widths = useMemo(() => {
    const every = Math.ceil(rows.length / LOOKED_AT)
    const some = rows.filter((_, i) => i % every === 0)
    return heads.map((head, i) => {
      const widest = some.reduce((most, row) => Math.max(most, widthOf(row(i))), 0)
      return Math.max(spoken(head).length + BESIDE.head, Math.min(WIDEST, widest))
    })
  }, [heads, rows])
  const look = () => {
    const { scrollTop = 0, clientHeight = 0 } = box.current ?? {}
    const first = Math.max(0, Math.floor(scrollTop / ROW / STEP) * STEP - MORE)
    const count = Math.ceil(clientHeight / ROW) + 2 * MORE + STEP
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
          {heads.map((head, i) => (
            <col key={head} style={{ width: `${widths[i]!}ch` }} />
          ))}
        </colgroup>
        <thead>
          <tr>
            {heads.map((head, i) => (
              <th key={head} scope="col" aria-sort={sortOf(sort, i === column)}>
                <button type="button" onClick={() => onSort(sort === head ? `-${head}` : head)}>
                  {spoken(head)}
                </button>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {first > 0 && <tr key="above" style={{ height: `${first * ROW}px` }} />}
          {shown.map((row, i) => (
            // By its place: what stays in view while one scrolls is not made again.
            <Shown key={first + i} row={row} index={first + i} heads={heads} widths={widths} />
          ))}
          {below > 0 && <tr key="below" style={{ height: `${below * ROW}px` }} />}
        </tbody>
      </table>
    </section>
  )
}

interface ShownProps {
  readonly row: Line
  readonly index: number
  readonly heads: readonly string[]
  /** In letters. */
  readonly widths: readonly number[]
}

class Shown extends Component<ShownProps> {
  override shouldComponentUpdate(next: ShownProps): boolean {
    // The widths are made anew whenever the heads or the rows are others.
    return next.row !== this.props.row || next.widths !== this.props.widths
  }

  render({ row, index, heads, widths }: ShownProps) {
    return (
      <tr aria-rowindex={index + 2}>
        {heads.map((head, i) => {
          const cell = row(i)
          const { text, title, grade, isHost } = cell
          const isCut = widthOf(cell) > widths[i]!
          return (
            <td key={head} title={title ?? (isCut ? text : undefined)}>
              {grade ? <State grade={grade}>{text}</State> : isHost ? <HostLink name={text} /> : text}
            </td>
          )
        })}
      </tr>
    )
  }
}

const sortOf = (sort: string, isColumn: boolean) =>
  isColumn ? (sort.startsWith('-') ? 'descending' : 'ascending') : 'none'
