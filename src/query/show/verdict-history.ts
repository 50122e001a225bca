import { forEachTransition, type HistoryRange } from '../../history/read/change-scan.ts'
import type { AvailableHistoryRange } from '../../history/read/history-access.ts'
import { readStateAt } from '../../history/read/point-in-time-reader.ts'
import { STALE_MS } from '../../protocol/alerts/timing.ts'
import type { ValidationStatus } from '../../protocol/alerts/validation-result.ts'
import {
  findOpenGap,
  toRecordedStatus,
  toUnevaluatedResult,
  VERDICT_GAP_KEY,
  VERDICT_KEY_PREFIX,
  VERDICT_SERIES,
  type VerdictGap,
  type VerdictRecord,
  type VerdictState,
} from '../../protocol/checks/verdict-record.ts'
import type { QueryDataSources } from '../core/handler.ts'

const { host, table } = VERDICT_SERIES

/** The time [from, until) in which a subject had one result. */
export interface VerdictSpan extends VerdictGap {
  readonly record: VerdictRecord
}

/** Lists the gaps that may overlap the range. A gap is recorded at its end, so this reads beyond that. */
export async function readVerdictGaps(
  sources: Pick<QueryDataSources, 'history' | 'verdicts'>,
  { from, to }: HistoryRange,
): Promise<VerdictGap[]> {
  // Without the store, nothing says until when the last records held.
  const state = await sources.verdicts().catch((): VerdictState => ({ records: new Map() }))
  const gaps = [state.gap, findOpenGap(state, to)].filter((gap) => gap !== undefined)
  if (!state.gap || state.gap.from <= from) return gaps
  const { until } = state.gap
  const range = sources.history.openRange({ from, to: until }, until)
  const isKeyWanted = (key: string) => key === VERDICT_GAP_KEY
  forEachTransition(range.file, host, [table], { ...range, isKeyWanted }, ({ at, after }) => {
    if (after === undefined) return
    const gap = JSON.parse(after) as VerdictGap
    // The history corrects its own times after a step of the clock, but not those in a row.
    gaps.push({ from: gap.from, until: Math.min(gap.until, at) })
  })
  return gaps
}

/** Returns the spans of the selected subjects, oldest first. They cover what the history covers. */
export function readVerdictSpans(
  range: AvailableHistoryRange,
  gaps: readonly VerdictGap[],
  isSelected: (status: ValidationStatus) => boolean,
): Map<string, VerdictSpan[]> {
  const { file } = range
  const { metadata } = file
  const start = Math.max(range.from, metadata.readRetentionStart(host)(table))
  const end = Math.min(range.to, metadata.readCheckpoint()?.until ?? 0)
  const corrupt = metadata.readCorruptRanges().filter((one) => one.host === host)
  const unrecorded = [...metadata.readGaps(), ...corrupt]
  const spans = new Map<string, VerdictSpan[]>()
  const close = (key: string, text: string | undefined, from: number, until: number) => {
    if (text === undefined) return
    const subject = key.slice(VERDICT_KEY_PREFIX.length)
    const record = JSON.parse(text) as VerdictRecord
    if (!isSelected(toRecordedStatus(subject, record))) return
    if (!spans.has(subject)) spans.set(subject, [])
    const parts = splitAtGaps({ from, until, record }, unrecorded, () => undefined)
    const unevaluated = () => toUnevaluatedResult(record, from)
    spans.get(subject)!.push(...parts.flatMap((part) => splitAtGaps(part, gaps, unevaluated)))
  }
  if (start >= end) return spans
  const isKeyWanted = (key: string) => key.startsWith(VERDICT_KEY_PREFIX)
  const open = new Map<string, { readonly text: string | undefined; readonly from: number }>()
  for (const [key, { row }] of readStateAt(file, host, table, start, isKeyWanted))
    open.set(key, { text: row, from: start })
  forEachTransition(file, host, [table], { from: start, to: end, isKeyWanted }, ({ key, at, after }) => {
    const previous = open.get(key)
    if (previous) close(key, previous.text, previous.from, at)
    open.set(key, { text: after, from: at })
  })
  for (const [key, { text, from }] of open) close(key, text, from, end)
  return spans
}

/** @param fill returns the record for the time within a gap, or undefined to leave that time out */
function splitAtGaps(
  span: VerdictSpan,
  gaps: readonly VerdictGap[],
  fill: () => VerdictRecord | undefined,
): VerdictSpan[] {
  const parts: VerdictSpan[] = []
  let position = span.from
  const extend = (time: number, record: VerdictRecord | undefined) => {
    const until = Math.min(time, span.until)
    if (until <= position) return
    if (record) parts.push({ from: position, until, record })
    position = until
  }
  const overlapping = gaps.filter(({ from, until }) => from < span.until && until > span.from)
  for (const { from, until } of overlapping.sort((a, b) => a.from - b.from)) {
    extend(from, span.record)
    extend(until, fill())
  }
  extend(span.until, span.record)
  return parts
}

/** A short unknown state, as while the agents find a new master, does not stand for its whole interval. */
function rankSpan({ from, until, record }: VerdictSpan): number {
  if (record.verdict === 'failed') return 2
  return record.verdict === 'unknown' && until - from > STALE_MS ? 1 : 0
}

/**
 * Yields one row for each interval of a subject, newest first: its worst result, at the last moment at which
 * that held. A failure between two rows is therefore never lost.
 */
export function* listIntervalRows(
  subject: string,
  spans: readonly VerdictSpan[],
): Generator<Required<ValidationStatus>> {
  let worst: { readonly start: number; readonly span: VerdictSpan; readonly at: number } | undefined
  const toRow = () => toRecordedStatus(subject, { ...worst!.span.record, at: worst!.at })
  for (const span of spans.toReversed()) {
    const { every } = span.record
    for (let at = span.until - 1; at >= span.from; at -= (at % every) + 1) {
      const start = at - (at % every)
      if (worst && worst.start !== start) yield toRow()
      if (worst?.start !== start || rankSpan(span) > rankSpan(worst.span)) worst = { start, span, at }
    }
  }
  if (worst) yield toRow()
}
