/** The geometry of a table, in pixels. Long cells wrap, so rows differ in height. */

export interface ColumnMeasure {
  /** The width at which no cell wraps. */
  readonly naturalPx: number
  /** The column holds sentences or lists, which read well when wrapped. */
  readonly isProse: boolean
  readonly isSecondary: boolean
  /** The column says whether a row is healthy. */
  readonly isState: boolean
}

export interface ColumnLayout {
  readonly widths: readonly number[]
  /** The indexes of the columns from left to right. */
  readonly order: readonly number[]
  /** The columns that get a line of their own below the others, because the screen is too narrow. */
  readonly stacked: readonly number[]
}

/** Prose is not wrapped more narrowly than this. */
export const MIN_PROSE_PX = 220
/** Columns beyond the view are wide, because a row that is tall for a cell out of sight looks broken. */
const MAX_COLUMN_PX = 900
const MAX_NARROW_VIEW_PX = 720
/** A narrow table spreads its columns by up to this much. The last one takes the rest. */
const MAX_SPREAD_PX = 40

const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0)

/** Fits the primary columns into the view, by wrapping the longest prose first. */
export function layOutColumns(columns: readonly ColumnMeasure[], viewPx: number): ColumnLayout {
  const indexes = columns.map((_, i) => i)
  const primary = indexes.filter((i) => !columns[i]!.isSecondary)
  const prose = primary.filter((i) => columns[i]!.isProse)
  const widths = columns.map(({ naturalPx }, i) =>
    prose.includes(i) ? naturalPx : Math.min(naturalPx, MAX_COLUMN_PX),
  )
  const measure = (some: readonly number[]) => sum(some.map((i) => widths[i]!))
  const isNarrow = viewPx <= MAX_NARROW_VIEW_PX && measure(primary) > viewPx
  const isStacked = isNarrow && prose.length < columns.length
  let roomPx = viewPx - (measure(primary) - measure(prose))
  for (const [n, i] of prose.toSorted((a, b) => widths[a]! - widths[b]!).entries()) {
    const sharePx = Math.max(MIN_PROSE_PX, Math.floor(roomPx / (prose.length - n)))
    widths[i] = isStacked ? 0 : Math.min(widths[i]!, sharePx)
    roomPx -= widths[i]
  }
  const stacked = isStacked ? prose : []
  const inLine = indexes.filter((i) => !stacked.includes(i))
  const surplusPx = Math.max(0, viewPx - sum(widths))
  const spreadPx = Math.min(MAX_SPREAD_PX, Math.floor(surplusPx / inLine.length))
  for (const i of inLine)
    widths[i]! += i === inLine.at(-1) ? surplusPx - spreadPx * (inLine.length - 1) : spreadPx
  // Only three columns fit on a phone, and the state must be one of them.
  const state = primary.find((i) => columns[i]!.isState) ?? 0
  const isStateHidden = isNarrow && state > 1 && measure(indexes.slice(0, state + 1)) > viewPx
  const order = isStateHidden ? indexes.toSpliced(state, 1).toSpliced(1, 0, state) : indexes
  return { widths, order, stacked }
}

/** The height of a row of one line. Must match tables.css. */
const ROW_HEIGHT_PX = 34
/** Rows rendered beyond each edge of the view, which advances in steps of SCROLL_STEP_ROWS. */
const OVERSCAN_ROWS = 16
const SCROLL_STEP_ROWS = 8

/** The rows from `first` up to, but not including, `end`. */
export interface RowWindow {
  readonly first: number
  readonly end: number
}

/** The heights of all rows. A row counts as one line until it has been rendered and measured. */
export class RowHeights {
  private readonly heights: Float32Array

  /** @param previous those of the same rows before an update, without which the view would jump */
  constructor(count: number, previous?: RowHeights) {
    this.heights = new Float32Array(count).fill(ROW_HEIGHT_PX)
    if (previous) this.heights.set(previous.heights.subarray(0, count))
  }

  set(index: number, heightPx: number): void {
    this.heights[index] = heightPx
  }

  sum(first: number, end = this.heights.length): number {
    let totalPx = 0
    for (let i = first; i < end; i++) totalPx += this.heights[i]!
    return totalPx
  }

  /** Returns the index of the row at an offset from the top. */
  findRow(offsetPx: number): number {
    let index = 0
    for (let restPx = offsetPx; index < this.heights.length - 1 && restPx >= this.heights[index]!; index++)
      restPx -= this.heights[index]!
    return index
  }

  /** Returns the rows to render. No row is lower than one line, so they always fill the view. */
  findWindow(scrollPx: number, viewPx: number): RowWindow {
    const step = Math.floor(this.findRow(scrollPx) / SCROLL_STEP_ROWS) * SCROLL_STEP_ROWS
    const first = Math.max(0, step - OVERSCAN_ROWS)
    return { first, end: first + Math.ceil(viewPx / ROW_HEIGHT_PX) + 2 * OVERSCAN_ROWS + SCROLL_STEP_ROWS }
  }
}
