import type { ComponentChildren, RefObject } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { Point } from './geometry.ts'

const MAX_SCALE = 4
const STEP_FACTOR = 1.5
/** Zooming out ends when the content is this high. */
const MIN_HEIGHT_PX = 480
const WHEEL_PX_PER_DOUBLING = 200
/** A mouse wheel reports 100 pixels or more per notch, a touchpad a few. */
const MAX_WHEEL_STEP_PX = 60
/** A shorter movement is a click. */
const MIN_DRAG_PX = 5

interface ZoomFrameProps {
  /** Is set to the element whose width the content may use. */
  readonly viewport: RefObject<HTMLElement | null>
  /** The size of the content at 100%, in pixels. */
  readonly width: number
  readonly height: number
  /** The zoom is reset when this changes. */
  readonly subject: string
  readonly children: (scale: number) => ComponentChildren
}

/**
 * Zooms and pans its content. The frame grows with the zoom and scrolls only sideways, so the wheel, the
 * arrow keys and a swipe keep their usual meaning, and never get trapped in it.
 */
export function ZoomFrame({ viewport, width, height, subject, children }: ZoomFrameProps) {
  const content = useRef<HTMLDivElement>(null)
  const [wantedScale, setScale] = useState(1)
  const minScale = Math.min(1, MIN_HEIGHT_PX / height)
  const clamp = (value: number) => Math.min(MAX_SCALE, Math.max(minScale, value))
  const scale = clamp(wantedScale)
  /** A point of the content, as fractions of its size, and the place on the screen where it must stay. */
  const anchor = useRef<{ readonly fraction: Point; readonly screen: Point } | undefined>(undefined)

  const zoom = (factor: number, point?: Point) => {
    const box = content.current!.getBoundingClientRect()
    const frame = viewport.current!.getBoundingClientRect()
    // While the top is visible it stays in place, and with it the buttons.
    const y = box.top >= 0 ? box.top : Math.min(box.bottom, innerHeight) / 2
    const screen = point ?? { x: frame.left + frame.width / 2, y }
    const fraction = { x: (screen.x - box.left) / box.width, y: (screen.y - box.top) / box.height }
    anchor.current = { fraction, screen }
    setScale((previous) => clamp(clamp(previous) * factor))
  }
  const pan = (x: number, y: number) => {
    viewport.current!.scrollBy(x, 0)
    scrollBy(0, y)
  }
  useLayoutEffect(() => {
    if (!anchor.current) return
    const { fraction, screen } = anchor.current
    anchor.current = undefined
    const box = content.current!.getBoundingClientRect()
    pan(box.left + fraction.x * box.width - screen.x, box.top + fraction.y * box.height - screen.y)
  }, [scale])
  const reset = () => {
    anchor.current = undefined
    setScale(1)
  }
  useEffect(() => reset, [subject])
  useEffect(() => listenForZoomGestures(viewport.current!, zoom), [minScale])
  useEffect(() => listenForDrags(viewport.current!, pan), [])

  const percent = `${Math.round(100 * scale)}%`
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.ctrlKey || event.metaKey || event.altKey) return
    if (event.key === '+' || event.key === '=') zoom(STEP_FACTOR)
    else if (event.key === '-') zoom(1 / STEP_FACTOR)
    else if (event.key === '0') reset()
  }
  return (
    <div class="topology-frame">
      <fieldset class="topology-zoom" aria-label="Zoom">
        <button
          type="button"
          aria-label="Zoom out"
          aria-disabled={scale <= minScale}
          onClick={() => zoom(1 / STEP_FACTOR)}
        >
          −
        </button>
        <button
          type="button"
          aria-label={`Reset zoom from ${percent}`}
          title="Reset the zoom (0)"
          onClick={reset}
        >
          {percent}
        </button>
        <button
          type="button"
          aria-label="Zoom in"
          title="Zoom in (+, Ctrl and the wheel, or pinch)"
          aria-disabled={scale >= MAX_SCALE}
          onClick={() => zoom(STEP_FACTOR)}
        >
          +
        </button>
      </fieldset>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls and zooms by keys */}
      <section class="topology-viewport" aria-label="Map" ref={viewport} tabIndex={0} onKeyDown={onKeyDown}>
        <div
          class="topology-extent"
          ref={content}
          style={{ width: `${width * scale}px`, height: `${height * scale}px` }}
        >
          <div
            class="topology-content"
            style={{ width: `${width}px`, scale: String(scale), '--zoom': scale }}
          >
            {children(scale)}
          </div>
        </div>
      </section>
    </div>
  )
}

/** Handles Ctrl with the wheel, which a touchpad's pinch also sends, and two fingers. Returns the cleanup. */
function listenForZoomGestures(
  element: HTMLElement,
  zoom: (factor: number, point: Point) => void,
): () => void {
  const controller = new AbortController()
  const options = { signal: controller.signal, passive: false }
  const onWheel = (event: WheelEvent) => {
    if (!event.ctrlKey && !event.metaKey) return
    event.preventDefault()
    const step = Math.max(-MAX_WHEEL_STEP_PX, Math.min(MAX_WHEEL_STEP_PX, event.deltaY))
    zoom(2 ** (-step / WHEEL_PX_PER_DOUBLING), { x: event.clientX, y: event.clientY })
  }
  let spread = 0
  const onTouch = (event: TouchEvent) => {
    const a = event.touches[0]
    const b = event.touches[1]
    const previous = spread
    spread = a && b ? Math.hypot(a.clientX - b.clientX, a.clientY - b.clientY) : 0
    if (!a || !b || event.type !== 'touchmove' || previous === 0) return
    if (event.cancelable) event.preventDefault()
    zoom(spread / previous, { x: (a.clientX + b.clientX) / 2, y: (a.clientY + b.clientY) / 2 })
  }
  element.addEventListener('wheel', onWheel, options)
  for (const type of ['touchstart', 'touchmove'] as const) element.addEventListener(type, onTouch, options)
  return () => controller.abort()
}

/** Pans with the mouse. A finger scrolls natively. Returns the cleanup. */
function listenForDrags(element: HTMLElement, pan: (x: number, y: number) => void): () => void {
  const controller = new AbortController()
  const { signal } = controller
  let last: Point | undefined
  let isDragging = false
  const onDown = (event: PointerEvent) => {
    // The element itself is the target on its scroll bar.
    const isGrab = event.pointerType === 'mouse' && event.button === 0 && event.target !== element
    last = isGrab ? { x: event.clientX, y: event.clientY } : undefined
    isDragging = false
  }
  const onMove = ({ clientX: x, clientY: y, buttons }: PointerEvent) => {
    if (buttons !== 1) last = undefined
    if (!last || (!isDragging && Math.hypot(x - last.x, y - last.y) < MIN_DRAG_PX)) return
    isDragging = true
    pan(last.x - x, last.y - y)
    last = { x, y }
  }
  // A drag that began on a node must not open it. A click by keyboard has no count.
  const onClick = (event: MouseEvent) => {
    if (!isDragging || event.detail === 0) return
    event.preventDefault()
    event.stopPropagation()
  }
  element.addEventListener('pointerdown', onDown, { signal })
  addEventListener('pointermove', onMove, { signal })
  element.addEventListener('click', onClick, { signal, capture: true })
  element.addEventListener('dragstart', (event) => event.preventDefault(), { signal })
  return () => controller.abort()
}
