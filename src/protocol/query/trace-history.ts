/** The JSON of `netq trace ... between`, and its wording, which the CLI and the console share. */

import { formatAge } from '../../base/text/format/duration.ts'
import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import { formatShortList } from '../../base/text/format/short-list.ts'
import type { MessageJson } from '../messages/catalog.ts'

/** `changed` is delivered, on other paths than at first. */
export const PATH_STATE_LABELS = {
  delivered: 'worked',
  changed: 'changed',
  partial: 'partly dropped',
  dropped: 'dropped',
  unknown: 'unknown',
} as const
export type PathState = keyof typeof PATH_STATE_LABELS

export interface ChangeRecord {
  readonly time: number
  readonly hostname: string
  readonly table: string
  readonly subject: string
  readonly summary: string
}

/** Times are in seconds since the epoch, to the millisecond. The OpenAPI document describes the fields. */
export interface IntervalRecord {
  readonly state: PathState
  readonly start: number
  readonly end: number
  readonly seconds: number
  readonly startUncertaintySeconds: number
  readonly endUncertaintySeconds: number
  readonly tracedAt: number
  readonly pathCount: number
  readonly errorCount: number
  readonly replyPathCount: number
  readonly replyErrorCount: number
  readonly addedPorts: readonly string[]
  readonly removedPorts: readonly string[]
  readonly reasons: readonly (MessageJson & { readonly isReply: boolean })[]
  readonly unverified: string | null
  readonly change: ChangeRecord | null
  readonly edit: ChangeRecord | null
}

/** Keeps the fraction of a short time: `0.04s`, `2.1s`, `14m:10s`. */
export const formatSeconds = (seconds: number): string =>
  seconds < 10 ? `${Number(seconds.toPrecision(2))}s` : formatAge(Math.round(seconds) * 1000)

const formatChange = ({ hostname, table, subject, summary }: ChangeRecord) =>
  `${hostname} ${table} ${subject}: ${summary}`

/** Returns what happened to the packets, and then why, a line each. */
export function describeInterval(interval: IntervalRecord): string[] {
  const {
    state,
    pathCount,
    errorCount,
    replyPathCount,
    replyErrorCount,
    addedPorts,
    removedPorts,
    reasons,
    unverified,
  } = interval
  const change = interval.change && formatChange(interval.change)
  const edit = interval.edit && formatChange(interval.edit)
  return [
    reasons.length === 0 && `${pluralize(pathCount, 'path')}, ${replyPathCount} back`,
    state === 'partial' &&
      `on ${errorCount} of ${pluralize(pathCount, 'path')}, ${replyErrorCount} of ${replyPathCount} back`,
    ...reasons.map(({ sentence, isReply }) => (isReply ? `reply: ${sentence}` : sentence)),
    removedPorts.length > 0 && `no longer via ${formatShortList(removedPorts)}`,
    addedPorts.length > 0 && `now via ${formatShortList(addedPorts)}`,
    unverified && `not verified: ${unverified}`,
    change && `change: ${change}`,
    edit && edit !== change && `edit: ${edit}`,
  ].filter((line) => typeof line === 'string')
}

/** `dropped for 2s, worked for 1h:59m:58s`, the worst first. */
export function summarizeIntervals(intervals: readonly IntervalRecord[]): string {
  const byState = Map.groupBy(intervals, ({ state }) => state)
  return (['dropped', 'partial', 'unknown', 'changed', 'delivered'] as const)
    .flatMap((state) => {
      const total = byState.get(state)?.reduce((sum, { seconds }) => sum + seconds, 0)
      return total === undefined ? [] : `${PATH_STATE_LABELS[state]} for ${formatSeconds(total)}`
    })
    .join(', ')
}
