import { type ComponentChildren, createContext } from 'preact'
import { useContext, useEffect, useRef, useState } from 'preact/hooks'
import { pluralize } from '../../../src/base/text/format/plurals-and-periods.ts'
import { PageLink } from '../../components/common.tsx'
import { buildUrl } from '../../lib/router.ts'
import { formatAbsoluteTime, useTimeZone } from '../../lib/time.ts'
import { useElementWidth } from '../../lib/use-width.ts'
import { type ChartMark, groupMarks, type PlacedMark, placeMarks } from './marks.ts'
import type { StepGrid } from './series.ts'
import type { ChartMarks } from './use-chart-marks.ts'

/** A handle's width and the plot's right padding, as in node.css. */
const HANDLE_PX = 24
const PADDING_PX = 16
const KIND_LABELS = { bad: 'Severe alert', warning: 'Minor alert', change: 'Change' } as const
const KINDS = Object.keys(KIND_LABELS) as ChartMark['kind'][]

/** The marks that all charts of a node share. */
export const ChartMarksContext = createContext<readonly ChartMark[]>([])

export function MarkLegend({ marks: { gap } }: { readonly marks: ChartMarks }) {
  return (
    <ul class="node-legend" aria-label="Chart marks">
      {KINDS.map((kind) => (
        <li key={kind}>
          <i class={`node-mark-${kind}`} />
          {KIND_LABELS[kind]}
        </li>
      ))}
      {gap !== undefined && <li class="state warning">Some marks may be missing. {gap}</li>}
    </ul>
  )
}

const toPercent = (fraction: number) => `${100 * fraction}%`

interface MarkedPlotProps {
  readonly label: string
  readonly grid: StepGrid
  /** The width of the plot's left axis. */
  readonly axisPx: number
  readonly children: ComponentChildren
}

/** Draws the marks over a plot, and handles below it that list them. */
export function MarkedPlot({ label, grid, axisPx, children }: MarkedPlotProps) {
  const element = useRef<HTMLDivElement>(null)
  const plotPx = useElementWidth(element) - axisPx - PADDING_PX
  const marks = placeMarks(useContext(ChartMarksContext), grid)
  return (
    <div class="node-marked" ref={element}>
      {children}
      <div class="node-marks" style={{ left: `${axisPx}px` }}>
        {marks.map(({ kind, start, end }, i) => (
          <i
            key={i}
            class={`node-mark-${kind}`}
            style={{ left: toPercent(start), width: toPercent(end - start) }}
          />
        ))}
      </div>
      {marks.length > 0 && plotPx > 0 && (
        <div class="node-mark-handles" style={{ marginLeft: `${axisPx}px` }}>
          {groupMarks(marks, HANDLE_PX / plotPx).map((group) => (
            <MarkHandle
              key={`${group[0]!.from} ${group[0]!.text}`}
              label={label}
              marks={group}
              axisPx={axisPx}
            />
          ))}
        </div>
      )}
    </div>
  )
}

/** Lists its marks under the mouse, and after a tap or a key until something else is chosen. */
function MarkHandle({
  label,
  marks,
  axisPx,
}: Pick<MarkedPlotProps, 'label' | 'axisPx'> & { readonly marks: readonly PlacedMark[] }) {
  const element = useRef<HTMLDivElement>(null)
  const zone = useTimeZone()
  const [isHovered, setHovered] = useState(false)
  const [isPinned, setPinned] = useState(false)
  const isOpen = isHovered || isPinned
  useEffect(() => {
    if (!isOpen) return
    const listening = new AbortController()
    const close = () => {
      setHovered(false)
      setPinned(false)
    }
    const isInside = (target: EventTarget | null) => element.current!.contains(target as Node)
    for (const type of ['pointerdown', 'focusin'])
      addEventListener(type, ({ target }) => isInside(target) || close(), listening)
    const closeOnEscape = ({ key, target }: KeyboardEvent) => {
      if (key !== 'Escape') return
      if (isInside(target)) element.current!.querySelector('button')!.focus()
      close()
    }
    addEventListener('keydown', closeOnEscape, listening)
    return () => listening.abort()
  }, [isOpen])
  const format = (seconds: number) => formatAbsoluteTime(1000 * seconds, zone)
  const describeTime = ({ kind, from, to }: ChartMark) =>
    kind === 'change'
      ? format(from)
      : to === null
        ? `since ${format(from)}`
        : `${format(from)} to ${format(to)}`
  const worst = KINDS.find((kind) => marks.some((mark) => mark.kind === kind))
  const first = marks[0]!
  return (
    <div
      ref={element}
      onPointerEnter={({ pointerType }) => setHovered(pointerType === 'mouse')}
      onPointerLeave={() => setHovered(false)}
    >
      <button
        type="button"
        style={{ left: toPercent(first.start) }}
        aria-label={`${pluralize(marks.length, 'mark')} on ${label} from ${format(first.from)}`}
        aria-expanded={isOpen}
        onClick={() => setPinned(!isPinned)}
      >
        <i class={`node-handle-${worst}`}>{marks.length}</i>
      </button>
      {isOpen && (
        <ul class="node-mark-list" style={{ left: `${-axisPx}px` }}>
          {marks.map((mark, i) => (
            <li key={i}>
              <p class="muted">
                {KIND_LABELS[mark.kind]}, {describeTime(mark)}
              </p>
              <PageLink to={buildUrl(mark.path, mark.params)}>{mark.text}</PageLink>
            </li>
          ))}
        </ul>
      )}
    </div>
  )
}
