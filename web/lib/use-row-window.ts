import type { RefObject } from 'preact'
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { RowHeights, type RowWindow } from './table/layout.ts'

interface RenderedRows extends RowWindow {
  /** The heights of the rows that are not rendered. */
  readonly abovePx: number
  readonly belowPx: number
  onScroll(): void
}

/**
 * Virtualizes the rows of a scrolling table: chooses those to render, and measures them afterwards. Each must
 * have its index, counted from 2, in `aria-rowindex`.
 * @param order changes when the rows are rearranged
 */
export function useRowWindow(
  container: RefObject<HTMLElement | null>,
  count: number,
  order: string,
): RenderedRows {
  const last = useRef<{ order: string; heights: RowHeights }>(undefined)
  const heights = useMemo(
    () => new RowHeights(count, last.current?.order === order ? last.current.heights : undefined),
    [count, order],
  )
  last.current = { order, heights }
  const [wanted, setWanted] = useState(() => heights.findWindow(0, innerHeight))
  const onScroll = () => {
    const next = heights.findWindow(container.current!.scrollTop, innerHeight)
    setWanted((previous) => (previous.first === next.first && previous.end === next.end ? previous : next))
  }
  useLayoutEffect(() => {
    const element = container.current!
    const { scrollTop } = element
    const anchor = heights.findRow(scrollTop)
    const wasAtEnd = scrollTop > 0 && scrollTop + element.clientHeight >= heights.sum(0)
    const before = heights.sum(0, anchor)
    for (const row of element.querySelectorAll('tbody > [aria-rowindex]'))
      heights.set(Number(row.getAttribute('aria-rowindex')) - 2, row.getBoundingClientRect().height)
    // Rows above the view that turn out to be taller than assumed would push the visible ones down.
    const shiftPx = heights.sum(0, anchor) - before
    if (wasAtEnd && scrollTop + element.clientHeight < heights.sum(0))
      element.scrollTop = element.scrollHeight
    else if (shiftPx !== 0) element.scrollTop = scrollTop + shiftPx
    onScroll()
  })
  const end = Math.min(wanted.end, count)
  const first = Math.max(0, end - (wanted.end - wanted.first))
  return { first, end, abovePx: heights.sum(0, first), belowPx: heights.sum(end), onScroll }
}
