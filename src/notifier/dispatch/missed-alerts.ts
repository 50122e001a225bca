/** The alerts that fired and resolved before a receiver got their page. They must wake nobody. */

import { createHash } from 'node:crypto'
import { formatAge } from '../../base/text/format/duration.ts'
import type { Notification } from '../channel.ts'
import type { Receiver } from '../channels/index.ts'
import { formatEventTime } from '../page/format.ts'

/** A receiver gets the latest ones. The others are only recorded, and counted in a summary. */
export const MAX_MISSED_ALERTS = 100

/**
 * - `in-order`: the page and then the resolution, like any other alert.
 * - `together`: both in one request.
 * - `summary`: one message that lists them all.
 * - `resolution`: only that, which opens nothing, and closes a page whose response was lost.
 */
export type MissedAlertForm = 'in-order' | 'together' | 'summary' | 'resolution'

export const MISSED_ALERT_FORMS: Readonly<Record<Receiver['type'], MissedAlertForm>> = {
  syslog: 'in-order',
  'syslog-server': 'in-order',
  webhook: 'together',
  slack: 'summary',
  email: 'summary',
  pagerduty: 'resolution',
  alertmanager: 'resolution',
}

/** @param omittedCount the number of earlier ones, which are no longer known */
export function summarizeMissedAlerts(
  resolutions: readonly Notification[],
  omittedCount: number,
): Notification {
  const { event: last, filter } = resolutions.at(-1)!
  const count = resolutions.length + omittedCount
  const lines = resolutions.slice(-MAX_MISSED_ALERTS).map(({ event: { alert, time } }) => {
    const { id, severity, summary, since } = alert!
    const lasted = formatAge(Math.max(0, time - since))
    return `Alert ${id}, ${severity}, since ${formatEventTime({ time: since })}, lasted ${lasted}: ${summary}`
  })
  const ids = resolutions.map(({ event }) => event.id).toSorted()
  const digest = createHash('sha256').update(ids.join()).digest('hex').slice(0, 16)
  const alerts = count === 1 ? '1 alert' : `${count} alerts`
  return {
    filter,
    event: {
      id: `missed-${digest}`,
      time: last.time,
      hostname: 'cluster',
      type: 'Alert',
      severity: 'INFO',
      message: `${alerts} fired and resolved while netq could not deliver to this channel`,
      subject: 'Alert cluster missed',
      recovers: false,
      missedAlerts: count > lines.length ? [...lines, `and ${count - lines.length} earlier`] : lines,
    },
  }
}
