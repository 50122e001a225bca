/** Says where an alert went, from the delivery records, and why not, from the reasons in its row. */

import type { Alert, AlertNotification } from '../../protocol/alerts/alert.ts'
import type { ApiDelivery } from '../../protocol/alerts/api-alerts.ts'
import { type DeliveryRecord, MAX_LISTED_DELIVERIES } from '../../protocol/alerts/notifications.ts'
import { SKEW_MS } from '../../protocol/alerts/timing.ts'
import type { UnsentCode, UnsentReason } from '../../protocol/alerts/unsent-reasons.ts'
import { toFiringEvent } from '../../protocol/events/alert-event.ts'

/** Like `ApiDelivery`, but `time` is in epoch milliseconds. */
export type Delivery = ApiDelivery

const UNSENT_TEXTS: Readonly<Record<UnsentCode, (name: string | undefined) => string>> = {
  pending: () => 'the alert is still pending',
  'sent-as-event': () => 'its event is routed instead; see netq show notifications',
  acknowledged: (user = 'an operator') => `acknowledged by ${user}, and no worse since`,
  silenced: (name = 'a silence') => `silenced by ${name}`,
  'planned-work': (hostname) => `caused by planned work on ${hostname}, which is silenced`,
  'node-removed': () => 'it was silenced, and its node is being decommissioned',
  flapping: () => 'flapping; a return pages if it lasts 10 minutes',
  'no-channel': () => 'no channel exists; add one with netq add channel',
  'below-severity': (severity) => `the alert is below the channel's severity, ${severity}`,
  dropped: (filter) => `the filter ${filter} drops the alert`,
  'other-output': (filter) => `the filter ${filter} matches first, and does not select this channel`,
  'no-filter': () => 'no filter selects this channel for the alert',
  'other-channels': (rule) => `the threshold rule ${rule} names other channels`,
}

/** @param records the latest delivery records, newest first; undefined for an earlier time, which has none */
export function listDeliveries(alert: Alert, records: readonly DeliveryRecord[] | undefined): Delivery[] {
  const page = alert.notification?.silenced ? undefined : alert.notification
  const hasPaged = page !== undefined
  const channels = Object.keys(page?.informed ?? {}).sort()
  return [
    ...channels.map((channel) => findDelivery(alert, page!, channel, records)),
    ...listUnsentReasons(alert, hasPaged).map((reason) => explain(alert, reason, hasPaged)),
  ]
}

function listUnsentReasons(alert: Alert, hasPaged: boolean): readonly UnsentReason[] {
  if (alert.state === 'pending') return [{ code: 'pending' }]
  // The rows of releases up to 0.5.0 have no reasons.
  if (!alert.unsent) return alert.notification?.silenced ? [{ code: 'silenced' }] : []
  // A resolved alert has no next page to hold back.
  if (alert.state === 'resolved' && hasPaged) return alert.unsent.filter((reason) => !isHold(reason))
  return alert.unsent
}

const isHold = ({ code, channel }: UnsentReason): boolean => channel === undefined && code !== 'no-channel'

function explain({ acknowledgment }: Alert, reason: UnsentReason, hasPaged: boolean): Delivery {
  const { code, channel = null } = reason
  const user = acknowledgment?.isAcceptance ? undefined : acknowledgment?.user
  const name = code === 'acknowledged' ? user : reason.name
  const text = `${hasPaged && isHold(reason) ? 'not sent again' : 'not sent'}: ${UNSENT_TEXTS[code](name)}`
  return { channel, status: code, name: name ?? null, time: null, text }
}

function findDelivery(
  alert: Alert,
  page: AlertNotification,
  channel: string,
  records: readonly DeliveryRecord[] | undefined,
): Delivery {
  const { subject } = toFiringEvent({ ...alert, state: 'firing' }, page.time, 'informed')
  const isOfAlert = ({ integration, outcome, event }: DeliveryRecord) =>
    integration === channel && outcome !== 'silenced' && event.subject === subject && !event.recovers
  const own = records?.filter(isOfAlert) ?? []
  // The row has the time of only the latest page, which may have gone to other channels.
  const queuedAt = Object.hasOwn(page.recipients, channel) ? page.time : null
  const since = queuedAt ?? alert.firedAt ?? alert.since
  // The oldest such record is that of the page, and later ones are corrections.
  const record = own.findLast(({ event }) => event.time >= since - SKEW_MS)
  const route = { channel, name: page.informed[channel]! }
  if (record?.outcome === 'sent') return { ...route, status: 'sent', time: record.time, text: 'sent' }
  if (record?.outcome === 'missed') {
    const text = 'resolved before the receiver accepted the page; skipped'
    return { ...route, status: 'missed', time: record.time, text }
  }
  if (record) {
    const text = `refused by the receiver (${record.problem ?? 'no reason given'})`
    return { ...route, status: 'refused', time: record.time, text }
  }
  if (!records || (records.length >= MAX_LISTED_DELIVERIES && records.at(-1)!.time > since)) {
    const text = 'delivery unknown, because the records of that time are not available; queued'
    return { ...route, status: 'unknown', time: queuedAt, text }
  }
  const hasEarlierPage = own.some(({ outcome }) => outcome === 'sent')
  const text = `${hasEarlierPage ? 'sent before, but the latest page is ' : ''}not delivered; queued`
  return { ...route, status: 'queued', time: queuedAt, text }
}
