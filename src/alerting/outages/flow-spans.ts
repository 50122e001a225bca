import { MAX_NAMED_FLOWS, UNNAMED_FLOWS } from '../../contracts/alerts/diagnosis.ts'
import type { FlowSpan } from '../../contracts/outages/outage.ts'

/** Bounds a row. The names beyond it become `UNNAMED_FLOWS`. */
const MAX_SPANS = 20

/**
 * Follows which flows an outage has.
 * @param startTime for those that join; undefined if they are there from its start
 */
export function followFlows(
  spans: readonly FlowSpan[],
  lost: ReadonlySet<string>,
  startTime: number | undefined,
  now: number,
): FlowSpan[] {
  if (spans.length > MAX_SPANS) return [...spans]
  const open = new Set(spans.flatMap(({ names, end }) => (end === undefined ? names : [])))
  const next = spans.flatMap((span): FlowSpan[] => {
    if (span.end !== undefined || span.names.includes(UNNAMED_FLOWS)) return [span]
    return [
      { ...span, names: span.names.filter((name) => lost.has(name)) },
      { ...span, names: span.names.filter((name) => !lost.has(name)), end: now },
    ].filter(({ names }) => names.length > 0)
  })
  const room = Math.max(0, MAX_NAMED_FLOWS - next.reduce((sum, { names }) => sum + names.length, 0))
  const added = [...lost.difference(open)]
  const names = added.filter((name) => name !== UNNAMED_FLOWS).slice(0, room)
  const start = startTime !== undefined && { start: startTime }
  if (names.length > 0) next.push({ names, ...start })
  const isFull = names.length < added.length || next.length > MAX_SPANS
  if (isFull && !open.has(UNNAMED_FLOWS)) next.push({ names: [UNNAMED_FLOWS], ...start })
  return next
}
