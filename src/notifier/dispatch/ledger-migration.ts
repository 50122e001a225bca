/**
 * Builds a receiver's first ledger from what format 1 of the store had in its place: the cursor, and the
 * alerts in the channel's backlog. The store's migration cannot, because that needs the log.
 */

import { ALERT_KEY_PREFIX, type StoredAlert } from '../../protocol/alerts/alert.ts'
import type { ChangeLogEntry } from '../../protocol/core/batch.ts'
import { parseEntryTime } from '../../protocol/core/entry-id.ts'
import { parseLoggedRow } from '../../protocol/events/events.ts'
import { parseStoredAlerts } from '../../store/read/alerts.ts'
import { LogReader } from '../../store/read/log-reader.ts'
import type { IncidentTracking, Notification } from '../channel.ts'
import { isAtEntryEnd, parseCursor, type ReceiverCursor, toEntryEndCursor } from '../store/cursor.ts'
import type { NotifierStore } from '../store/notifier-store.ts'
import { addIncident } from './alert-incidents.ts'
import { AlertLedger, digestWording, type LedgerEntry, type Told } from './alert-ledger.ts'
import { AlertEvents } from './alert-messages.ts'
import { extractChanges } from './event-extraction.ts'
import type { ReceiverQueueDeps } from './receiver-sender.ts'

/** A row has the time of the server that evaluates the alerts, and the log that of the master. */
const MAX_CLOCK_OFFSET_MS = 15_000

interface RowChange {
  /** The ID of its event, if it is one. */
  readonly eventId: string
  readonly id: string
  readonly before: StoredAlert | undefined
  readonly after: StoredAlert | undefined
}

export async function buildLedgerFromCursor(
  store: NotifierStore,
  { integration, channel }: ReceiverQueueDeps,
): Promise<AlertLedger> {
  const cursor = parseCursor(await store.cursor(integration)) ?? toEntryEndCursor(await store.lastEntryId())
  const rows = parseStoredAlerts(await store.readObservations())
  const changes = await readChangesAfter(store, cursor)
  const rowsAtCursor = new Map<string, StoredAlert | undefined>(rows.map((row) => [row.id, row]))
  for (const { id, before } of changes.toReversed()) rowsAtCursor.set(id, before)
  // What has happened since the cursor, and is not in the log, was trimmed or replaced by a restore.
  const isIntact = (await store.log.readEntry(cursor.entry)) !== undefined
  const toldUntil = parseEntryTime(cursor.entry) + (isIntact ? MAX_CLOCK_OFFSET_MS : 0)
  const ledger = new AlertLedger(integration, {})
  for (const row of rowsAtCursor.values()) if (row) enterAsTold(ledger, row, toldUntil)
  for (const entry of channel.incidents ? ledger.entries.values() : []) {
    const { event } = new AlertEvents(entry, entry.alert, integration).toPage({})
    if (entry.told.count !== undefined) addIncident(entry, channel.incidents!.getName(event))
  }
  const backlog = await store.backlog(integration)
  let rest = backlog
  if (backlog !== '' && channel.incidents) rest = moveResolves(ledger, backlog, channel.incidents)
  if (backlog !== '' && channel.recipients) rest = moveDeferredMail(ledger, backlog)
  for (const change of changes) enterAsDue(ledger, change)
  await store.saveLedger(integration, ledger.serialize(), [])
  if (rest !== backlog) await store.saveBacklog(integration, rest)
  return ledger
}

async function readChangesAfter(store: NotifierStore, cursor: ReceiverCursor): Promise<RowChange[]> {
  const partialEntry = isAtEntryEnd(cursor) ? undefined : await store.log.readEntry(cursor.entry)
  const changes = partialEntry ? listRowChanges(partialEntry, cursor.line) : []
  const reader = new LogReader()
  for (let position = cursor.entry; ; ) {
    const { entries, isLastPage } = await reader.read(store.log, position)
    changes.push(...entries.filter(({ seq }) => seq === 0).flatMap((entry) => listRowChanges(entry, -1)))
    if (isLastPage) return changes
    position = entries.at(-1)!.id
  }
}

function listRowChanges(entry: ChangeLogEntry, afterLine: number): RowChange[] {
  const parse = (text: string | undefined) => parseLoggedRow(text) as StoredAlert | undefined
  return extractChanges(entry).flatMap(({ change: { table, key, before, after }, line }) => {
    if (line <= afterLine || table !== 'cluster' || !key.startsWith(ALERT_KEY_PREFIX)) return []
    const id = key.slice(ALERT_KEY_PREFIX.length)
    return { eventId: `${entry.id}.${line}`, id, before: parse(before), after: parse(after) }
  })
}

function enterAsTold(ledger: AlertLedger, row: StoredAlert, toldUntil: number): void {
  if (row.state === 'resolved' && row.resolvedAt! <= toldUntil) {
    ledger.close(row.id)
    return
  }
  ledger.followRow(row)
  const entry = ledger.entries.get(row.id)
  if (!entry || entry.page.silenced) return
  const { count, severity, time, escalatedFrom = severity } = entry.page
  const wording = digestWording(row)
  if (time <= toldUntil) entry.told = { count, severity, wording }
  else if (row.firedAt! <= toldUntil && count > 1)
    entry.told = { count: count - 1, severity: escalatedFrom, wording }
}

/** A page keeps the ID with which it may already have been tried. */
function enterAsDue(ledger: AlertLedger, { eventId, id, after }: RowChange): void {
  if (!after) return
  const known = ledger.entries.get(id)?.page
  ledger.followRow(after)
  const entry = ledger.entries.get(id)
  if (entry && entry.page !== known) entry.page = { ...entry.page, id: eventId }
}

/** Finds the entry of an event's alert. One that has resolved is made again from the event. */
function findEntry(ledger: AlertLedger, { event, filter }: Notification): LedgerEntry {
  const { id, severity, summary, headline, labels, since, resolvedAt = event.time } = event.alert!
  const wording = { summary, ...(headline && { headline }), ...(labels && { labels }) }
  const entry = ledger.entries.get(id) ?? {
    alert: {
      id,
      state: 'resolved',
      severity,
      hostname: event.hostname,
      since,
      resolvedAt,
      conditions: [],
      ...wording,
    },
    page: { id: event.id, filter, count: 1, time: event.time, severity },
    told: { count: 1, severity, isResolved: true },
  }
  ledger.entries.set(id, entry)
  return entry
}

interface PagerDutyBacklog {
  readonly recoveries: readonly { readonly notification: Notification; readonly isSuperseded?: true }[]
  readonly bursts: readonly (readonly [name: string, members: readonly string[]])[]
}

/** @returns the backlog without its alerts */
function moveResolves(ledger: AlertLedger, text: string, tracking: IncidentTracking): string {
  const { recoveries, bursts } = JSON.parse(text) as PagerDutyBacklog
  const remainingBursts = bursts.filter(([name, members]) => {
    const paged = [...ledger.entries.values()].filter(({ incidents = {} }) =>
      members.some((member) => member in incidents),
    )
    for (const entry of paged) addIncident(entry, name)
    return paged.length === 0
  })
  for (const { notification, isSuperseded } of recoveries) {
    const { event } = notification
    if (!event.alert) continue
    const entry = findEntry(ledger, notification)
    const { severity } = event.alert
    addIncident(entry, tracking.getName(event), { count: 0, severity })
    if (!isSuperseded) entry.told = { count: entry.page.count, severity }
  }
  const plain = recoveries.filter(({ notification }) => !notification.event.alert)
  if (plain.length === 0 && remainingBursts.length === 0) return ''
  return JSON.stringify({ recoveries: plain, bursts: remainingBursts })
}

/** @returns the backlog without its alerts */
function moveDeferredMail(ledger: AlertLedger, text: string): string {
  const mails = JSON.parse(text) as { notification: Notification; recipients: string[] }[]
  // What a recipient knows follows from the first mail that it lacks.
  for (const { notification, recipients } of mails) {
    const { alert, recovers } = notification.event
    if (!alert || alert.isCorrection) continue
    const entry = findEntry(ledger, notification)
    const isLaterPage = alert.escalatedFrom !== undefined || alert.update !== undefined
    const earlier: Told = isLaterPage ? { count: 0, severity: alert.escalatedFrom ?? alert.severity } : {}
    const told = recovers ? { count: entry.page.count, severity: alert.severity } : earlier
    entry.deferred = { ...Object.fromEntries(recipients.map((name) => [name, told])), ...entry.deferred }
  }
  const plain = mails.filter(({ notification }) => !notification.event.alert)
  return plain.length === 0 ? '' : JSON.stringify(plain)
}
