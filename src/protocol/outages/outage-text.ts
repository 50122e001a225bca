/** The wording that the CLI, the incident report and the console share. */

import { formatAge } from '../../base/text/format/duration.ts'
import { formatShortList } from '../../base/text/format/short-list.ts'
import { formatNodes } from './node-list.ts'
import type { GapJson, OutageJson } from './outage-json.ts'

/** Formats a time in epoch seconds. */
export type TimeFormatter = (seconds: number) => string

const formatSeconds = (seconds: number): string =>
  seconds < 60 ? `${seconds.toFixed(1)}s` : formatAge(1000 * seconds)

const formatUncertainty = (seconds: number | null): string =>
  seconds === null ? 'or earlier' : `±${formatSeconds(seconds)}`

export const formatStart = (outage: OutageJson, formatTime: TimeFormatter): string =>
  `${formatTime(outage.start)} ${formatUncertainty(outage.startUncertaintySeconds)}`

/** The uncertainty is that of the end. */
export function formatLength({ state, durationSeconds, endUncertaintySeconds }: OutageJson): string {
  const length = formatSeconds(durationSeconds)
  if (state !== 'ended') return `${length}, ${state}`
  return `${length} ${endUncertaintySeconds === null ? 'or less' : formatUncertainty(endUncertaintySeconds)}`
}

export const formatAffected = ({ affected, affectedCount }: OutageJson, maxNamed?: number): string =>
  formatNodes({ names: affected, count: affectedCount }, maxNamed) || '-'

export const formatGapNodes = ({ hostnames, hostnameCount }: GapJson): string =>
  hostnames ? formatNodes({ names: hostnames, count: hostnameCount ?? 0 }, 2) : 'all'

export const listPathCells = ({ paths }: OutageJson): string[][] =>
  paths.map(({ from, fromCount, to, toCount }) => [
    formatNodes({ names: from, count: fromCount }, 8),
    formatNodes({ names: to, count: toCount }, 8) || 'addresses outside the monitored nodes',
  ])

export function listOutageFacts(
  outage: OutageJson,
  formatTime: TimeFormatter,
): [label: string, text: string][] {
  const { state, end, cause, alertId, flows = [] } = outage
  const ending =
    state === 'accepted'
      ? 'when an operator accepted the loss'
      : formatUncertainty(outage.endUncertaintySeconds)
  return Object.entries({
    Started: formatStart(outage, formatTime),
    Ended: end === null ? 'not yet' : `${formatTime(end)} ${ending}`,
    Duration: formatSeconds(outage.durationSeconds),
    Affected: formatAffected(outage),
    ...(flows.length > 0 && { Flows: formatShortList(flows) }),
    'Probable cause': cause ? `${cause.hostname}: ${cause.text} (${formatTime(cause.time)})` : 'unknown',
    'Seen by': outage.source === 'model' ? 'the forwarding model' : 'probes only',
    Alert: alertId ?? (end === null ? 'none yet' : 'none; it ended before an alert was due'),
  })
}
