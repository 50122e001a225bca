import { formatIsoSeconds } from '../../../src/base/text/parse/time.ts'

type Row = Readonly<Record<string, unknown>>

/** The agents' intervals, from src/protocol/stats/samples.ts, which needs Node's types. */
export const POLL_INTERVALS_MS = { interfaces: 15_000, resources: 15_000, optics: 60_000 }

export interface ChartRange {
  /** The value of the URL parameter `range`. */
  readonly name: string
  readonly seconds: number
  readonly stepSeconds: number
}

export const RANGES: readonly ChartRange[] = [
  { name: '15m', seconds: 900, stepSeconds: 30 },
  { name: '1h', seconds: 3600, stepSeconds: 30 },
  { name: '6h', seconds: 6 * 3600, stepSeconds: 120 },
  { name: '24h', seconds: 86_400, stepSeconds: 600 },
  { name: '7d', seconds: 7 * 86_400, stepSeconds: 3600 },
  { name: '30d', seconds: 30 * 86_400, stepSeconds: 4 * 3600 },
]
export const DEFAULT_RANGE = RANGES[1]!

/**
 * Returns the parameters of a series query. A live range is relative, so that the server's clock applies.
 * @param end the selected time in epoch milliseconds, or undefined for now
 */
export function toRangeParams({ seconds, stepSeconds }: ChartRange, end: number | undefined) {
  return {
    between: end === undefined ? `${seconds}s` : formatIsoSeconds(end - seconds * 1000),
    and: end === undefined ? 'now' : formatIsoSeconds(end),
    step: `${stepSeconds}s`,
  }
}

/** The part of a time series response that describes its steps. Times are in epoch seconds. */
export interface StepGrid {
  readonly from: number
  readonly to: number
  readonly stepSeconds: number
}

export interface ChartLine {
  readonly label: string
  /** The mean of each step, or null in a gap. */
  readonly values: readonly (number | null)[]
  /** Undefined if the line ends before the range does. */
  readonly latest: number | undefined
  readonly average: number | undefined
  readonly maximum: number | undefined
}

export interface ChartData extends StepGrid {
  /** The end of each step. */
  readonly times: readonly number[]
  readonly lines: readonly ChartLine[]
}

export interface LineSource {
  readonly label: string
  readonly rows: readonly Row[]
  /** The field with the mean of a step. */
  readonly field: string
  readonly convert?: (value: number) => number
}

/** The last step may be too short or too recent to have a sample. */
const LATEST_STEPS = 2

export function buildChartData(
  { from, to, stepSeconds }: StepGrid,
  sources: readonly LineSource[],
): ChartData {
  const count = Math.ceil(Math.round(to - from) / stepSeconds)
  const times = Array.from({ length: count }, (_, i) => Math.min(to, from + (i + 1) * stepSeconds))
  const toLine = ({ label, rows, field, convert = (value) => value }: LineSource): ChartLine => {
    const known = rows.filter((row) => typeof row[field] === 'number')
    const byStep = new Map(
      known.map((row) => [Math.round((Number(row.time) - from) / stepSeconds), convert(Number(row[field]))]),
    )
    const values = times.map((_, i) => byStep.get(i) ?? null)
    // A rate says how much of its step it covers, and a gauge what its highest sample was.
    const getWeight = (row: Row) => Number(row.coveredSeconds ?? 1)
    const sum = (toTerm: (row: Row) => number) => known.reduce((total, row) => total + toTerm(row), 0)
    const ifKnown = (value: number) => (known.length > 0 ? convert(value) : undefined)
    return {
      label,
      values,
      latest: values.slice(-LATEST_STEPS).findLast((value) => value !== null),
      average: ifKnown(sum((row) => Number(row[field]) * getWeight(row)) / sum(getWeight)),
      maximum: ifKnown(Math.max(...known.map((row) => Number(row.maximum ?? row[field])))),
    }
  }
  return { from, to, stepSeconds, times, lines: sources.map(toLine) }
}

/** Makes a line of the rows of `resource-series` or `dom-series` that have the same label. */
export function groupGaugeRows(rows: readonly Row[], toLabel: (row: Row) => string): LineSource[] {
  return Array.from(Map.groupBy(rows, toLabel), ([label, group]) => ({
    label,
    rows: group,
    field: 'average',
  }))
}

/** Returns the indexes of the values between two gaps, which a line alone would not show. */
export function findIsolatedValues(values: ArrayLike<number | null | undefined>): number[] {
  const isKnown = (i: number) => typeof values[i] === 'number'
  return Array.from(values, (_, i) => i).filter((i) => isKnown(i) && !isKnown(i - 1) && !isKnown(i + 1))
}
