/* Places a node's alerts and changes on the time axis of a chart. Times are in epoch seconds. */

import { formatIsoSeconds } from '../../../src/base/text/parse/time.ts'
import { type ApiAlert, isSevere } from '../../../src/protocol/alerts/api-alerts.ts'
import type { StepGrid } from './series.ts'

/** A change stands for the similar ones just before it, and its effects follow. */
const CHANGE_CONTEXT_SECONDS = 60

export interface ChartMark {
  /** An alert is a span, and a change a line. */
  readonly kind: 'bad' | 'warning' | 'change'
  readonly from: number
  /** Null for an open alert. */
  readonly to: number | null
  readonly text: string
  readonly path: string
  readonly params: Readonly<Record<string, string>>
}

export function toAlertMark(alert: ApiAlert): ChartMark {
  const { id, summary, since, clearedAt, resolvedAt } = alert
  return {
    kind: isSevere(alert) ? 'bad' : 'warning',
    from: since,
    // An alert resolves some time after its fault has ended.
    to: resolvedAt === null ? null : (clearedAt ?? resolvedAt),
    text: summary,
    path: `/alerts/${id}`,
    params: {},
  }
}

interface KeyChange {
  readonly hostname: string
  readonly table: string
  readonly what: string
  readonly change: string
  readonly similar: number
  readonly lastChanged: number
}

/** @param now the link's range must not end in the future */
export function toChangeMark(
  { hostname, table, what, change, similar, lastChanged }: KeyChange,
  now: number,
): ChartMark {
  const end = lastChanged + CHANGE_CONTEXT_SECONDS
  return {
    kind: 'change',
    from: lastChanged,
    to: lastChanged,
    text: `${table} ${what}: ${change}${similar > 0 ? ` and ${similar} similar` : ''}`,
    path: '/network/changes',
    params: {
      hostname,
      between: formatIsoSeconds(1000 * (lastChanged - CHANGE_CONTEXT_SECONDS)),
      and: end < now ? formatIsoSeconds(1000 * end) : 'now',
    },
  }
}

export interface PlacedMark extends ChartMark {
  /** Fractions of the axis. */
  readonly start: number
  readonly end: number
}

/** Returns the marks that touch the range, cut to it, oldest first. */
export function placeMarks(marks: readonly ChartMark[], range: Pick<StepGrid, 'from' | 'to'>): PlacedMark[] {
  const toFraction = (time: number) => Math.min(1, Math.max(0, (time - range.from) / (range.to - range.from)))
  return marks
    .filter(({ from, to }) => from <= range.to && (to ?? range.to) >= range.from)
    .map((mark) => ({ ...mark, start: toFraction(mark.from), end: toFraction(mark.to ?? range.to) }))
    .sort((a, b) => a.from - b.from)
}

/** Joins the marks that start less than `gap` after the first of their group, so that no handles overlap. */
export function groupMarks(marks: readonly PlacedMark[], gap: number): PlacedMark[][] {
  const groups: PlacedMark[][] = []
  for (const mark of marks) {
    const last = groups.at(-1)
    if (last && mark.start - last[0]!.start < gap) last.push(mark)
    else groups.push([mark])
  }
  return groups
}
