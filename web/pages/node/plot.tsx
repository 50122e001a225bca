import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import type uPlot from 'uplot'
import { WarningBanner } from '../../components/common.tsx'
import { useTimeZone } from '../../lib/time.ts'
import { formatWallTime, type TimeZoneChoice } from '../../lib/time-text.ts'
import { useElementWidth } from '../../lib/use-width.ts'
import { type ChartData, findIsolatedValues } from './series.ts'
import { type ChartUnit, formatTick } from './units.ts'

/** Must match node.css. */
const HEIGHT_PX = 150
const COLOR_COUNT = 4
const DASH_PATTERNS = [[], [6, 3], [2, 3], [9, 3, 2, 3]]
const DAY_SECONDS = 86_400

/** Lines differ in their dashes as well as their color. The first 16 combinations are distinct. */
export const getLineStyle = (index: number) => ({
  color: index % COLOR_COUNT,
  dash: DASH_PATTERNS[(index + Math.floor(index / COLOR_COUNT)) % DASH_PATTERNS.length]!,
})

interface PlotProps {
  readonly label: string
  readonly data: ChartData
  readonly unit: ChartUnit
  /** The step under the cursor, and its values as text. */
  readonly cursor: { readonly step: number; readonly text: string }
  readonly onCursor: (step: number | undefined) => void
}

type PlotLibrary = typeof uPlot

/** Loaded on first use, because it would add a quarter to the script of every page. */
let loadedLibrary: PlotLibrary | undefined

/** Draws a time series on a canvas. The pointer and the arrow keys move a cursor, which all plots share. */
export function Plot(props: PlotProps) {
  const [state, setState] = useState<{ library?: PlotLibrary | undefined; hasFailed?: true }>({
    library: loadedLibrary,
  })
  useEffect(() => {
    if (state.library) return
    import('uplot').then(
      (module) => {
        loadedLibrary = module.default
        setState({ library: loadedLibrary })
      },
      () => setState({ hasFailed: true }),
    )
  }, [])
  if (state.hasFailed)
    return <WarningBanner messages={['The charts could not be loaded. Reload the page.']} />
  return state.library ? <LoadedPlot {...props} Library={state.library} /> : <div class="node-plot" />
}

function LoadedPlot({
  label,
  data,
  unit,
  cursor,
  onCursor,
  Library,
}: PlotProps & { readonly Library: PlotLibrary }) {
  const element = useRef<HTMLDivElement>(null)
  const plot = useRef<uPlot>(undefined)
  const width = useElementWidth(element)
  const zone = useTimeZone()
  const isDark = useDarkScheme()
  useLayoutEffect(() => {
    const options = buildOptions(element.current!, data.lines.length, unit, zone, onCursor)
    if (zone === 'utc') options.tzDate = (seconds) => Library.tzDate(new Date(seconds * 1000), 'Etc/UTC')
    plot.current = new Library(options, [[]], element.current!)
    return () => plot.current!.destroy()
  }, [data.lines.length, unit, zone, isDark])
  useLayoutEffect(() => {
    const chart = plot.current!
    chart.batch(() => {
      chart.setData([data.times, ...data.lines.map(({ values }) => values)] as uPlot.AlignedData, false)
      chart.setScale('x', { min: data.from, max: data.to })
    })
  }, [data, unit, zone, isDark])
  useLayoutEffect(() => {
    if (width > 0) plot.current!.setSize({ width, height: HEIGHT_PX })
  }, [width])
  const last = data.times.length - 1
  const moveCursor = (event: KeyboardEvent) => {
    const step = { ArrowLeft: cursor.step - 1, ArrowRight: cursor.step + 1, Home: 0, End: last }[event.key]
    if (step === undefined) return
    event.preventDefault()
    const time = data.times[Math.max(0, Math.min(last, step))]!
    plot.current!.setCursor({ left: plot.current!.valToPos(time, 'x'), top: 0 })
  }
  return (
    <div
      ref={element}
      class="node-plot"
      role="slider"
      tabIndex={0}
      aria-label={`${label} over time`}
      aria-valuemin={0}
      aria-valuemax={last}
      aria-valuenow={cursor.step}
      aria-valuetext={cursor.text}
      onKeyDown={moveCursor}
      onBlur={() => plot.current!.setCursor({ left: -10, top: -10 })}
    />
  )
}

/** A canvas does not follow the style sheet, so it is drawn again when the scheme changes. */
function useDarkScheme(): boolean {
  const [query] = useState(() => matchMedia('(prefers-color-scheme: dark)'))
  // Chromium skips the event if `matches` was read after the change, so a render must not read it.
  const [isDark, setDark] = useState(() => query.matches)
  useEffect(() => {
    const update = () => setDark(query.matches)
    query.addEventListener('change', update)
    return () => query.removeEventListener('change', update)
  }, [])
  return isDark
}

/** Focusing a plot can scroll another one away from under a resting pointer, which must keep the cursor. */
function keepKeyboardCursor(leave: uPlot.Cursor.MouseListener): uPlot.Cursor.MouseListener {
  return (event) => (document.activeElement?.matches('.node-plot:focus-visible') ? null : leave(event))
}

function buildOptions(
  element: HTMLElement,
  lineCount: number,
  unit: ChartUnit,
  zone: TimeZoneChoice,
  onCursor: PlotProps['onCursor'],
): uPlot.Options {
  const style = getComputedStyle(element)
  const readColor = (name: string) => style.getPropertyValue(`--${name}`)
  const axis: uPlot.Axis = {
    stroke: readColor('muted'),
    font: `11px ${style.fontFamily}`,
    grid: { stroke: readColor('border'), width: 1 },
    ticks: { show: false },
  }
  const formatTime = (seconds: number, increment: number) => {
    const [date, time] = formatWallTime(seconds * 1000, zone)
      .slice(5, 16)
      .split(' ')
    return increment >= DAY_SECONDS || time === '00:00' ? date! : time!
  }
  const toSeries = (_: unknown, i: number): uPlot.Series => {
    const { color, dash } = getLineStyle(i)
    const stroke = readColor(`node-line-${color}`)
    const filter = (chart: uPlot) => findIsolatedValues(chart.data[i + 1] ?? [])
    return {
      stroke,
      width: 1.5,
      dash: dash.map((length) => length * devicePixelRatio),
      spanGaps: false,
      points: { show: false, size: 4, fill: stroke, filter },
    }
  }
  return {
    width: element.clientWidth,
    height: HEIGHT_PX,
    padding: [8, 16, 0, 0],
    legend: { show: false },
    cursor: {
      y: false,
      drag: { x: false, y: false },
      bind: { dblclick: () => null, mouseleave: (_chart, _target, leave) => keepKeyboardCursor(leave) },
      points: { size: 7 },
      sync: { key: 'node' },
    },
    scales: { y: { range: (_, min, max) => unit.getBounds(min ?? 0, max ?? 0) } },
    axes: [
      {
        ...axis,
        size: 24,
        space: 60,
        values: (_, ticks, _axis, _space, increment) => ticks.map((tick) => formatTime(tick, increment)),
      },
      {
        ...axis,
        size: unit.axisPx,
        space: 24,
        values: (_, ticks) => ticks.map((tick) => formatTick(unit, tick)),
      },
    ],
    series: [{}, ...Array.from({ length: lineCount }, toSeries)],
    hooks: { setCursor: [({ cursor }) => onCursor(cursor.idx ?? undefined)] },
  }
}
