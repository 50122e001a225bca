import { expect, it } from 'vitest'
import { type ColumnMeasure, layOutColumns, RowHeights } from '../../../web/lib/table/layout.ts'

const column = (naturalPx: number, flags: Partial<ColumnMeasure> = {}): ColumnMeasure => ({
  naturalPx,
  isProse: false,
  isSecondary: false,
  isState: false,
  ...flags,
})
const prose = (naturalPx: number) => column(naturalPx, { isProse: true })

it('wraps the longest message so that the primary columns fit, whatever follows them', () => {
  const columns = [column(100), prose(2000), prose(250), column(150), column(500, { isSecondary: true })]
  expect(layOutColumns(columns, 1200)).toEqual({
    widths: [100, 700, 250, 150, 500],
    order: [0, 1, 2, 3, 4],
    stacked: [],
  })
})

it('fills the view with a narrow table', () => {
  expect(layOutColumns([column(100), column(100)], 1000).widths).toEqual([140, 860])
})

it('keeps the state and the reason in view on a phone', () => {
  const columns = [column(100), column(150), column(100), column(100, { isState: true }), prose(400)]
  expect(layOutColumns(columns, 356)).toMatchObject({ order: [0, 3, 1, 2, 4], stacked: [4] })
})

it('finds the rows in view among rows of different heights', () => {
  const heights = new RowHeights(50_000)
  for (let i = 0; i < 100; i++) heights.set(i, 100)
  expect([0, 99, 100, 10_000, 10_034, 1e9].map((px) => heights.findRow(px))).toEqual([
    0, 0, 1, 100, 101, 49_999,
  ])
  for (const scrollPx of [0, 9990, 500_000]) {
    const { first, end } = heights.findWindow(scrollPx, 800)
    expect(heights.sum(0, first)).toBeLessThanOrEqual(scrollPx)
    expect(heights.sum(0, end)).toBeGreaterThan(scrollPx + 800)
    expect(end - first).toBeLessThan(70)
  }
})
