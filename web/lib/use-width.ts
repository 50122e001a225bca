import type { RefObject } from 'preact'
import { useLayoutEffect, useState } from 'preact/hooks'

/** Tracks the width of an element in pixels. Returns 0 until it is mounted. */
export function useElementWidth(element: RefObject<HTMLElement | null>): number {
  const [width, setWidth] = useState(0)
  useLayoutEffect(() => {
    const measure = () => setWidth(element.current!.clientWidth)
    const observer = new ResizeObserver(measure)
    observer.observe(element.current!)
    measure()
    return () => observer.disconnect()
  }, [])
  return width
}
