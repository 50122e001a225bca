/** Notes in the ledger which incidents the pages have opened at a receiver such as PagerDuty. */

import type { IncidentTracking, Notification } from '../channel.ts'
import { type AlertLedger, isHigher, type LedgerEntry } from './alert-ledger.ts'
import type { AlertMessage } from './alert-messages.ts'

/** One for each severity, and some combined ones. */
const MAX_INCIDENTS_PER_ALERT = 20

export function addIncident(
  entry: LedgerEntry,
  name: string,
  { count, severity }: Pick<LedgerEntry['page'], 'count' | 'severity'> = entry.page,
): void {
  const incidents = Object.entries({ ...entry.incidents, [name]: { count, severity } })
  entry.incidents = Object.fromEntries(incidents.slice(-MAX_INCIDENTS_PER_ALERT))
}

export function removeIncident(ledger: AlertLedger, name: string): void {
  for (const { incidents } of ledger.entries.values()) delete incidents?.[name]
}

/**
 * Notes the incidents that these pages will open, before the request, because its response can be lost.
 * @returns the name of their combined incident, if they get one
 */
export function planIncidents(
  ledger: AlertLedger,
  messages: readonly AlertMessage[],
  tracking: IncidentTracking,
): string | undefined {
  const combined = tracking.needsCombining(messages.length)
    ? (findUnconfirmed(ledger, messages) ?? tracking.getCombinedName(messages[0]!.notification.event))
    : undefined
  for (const { entry, notification } of messages)
    addIncident(entry, combined ?? tracking.getName(notification.event))
  return combined
}

/** A retry repeats the name of the failed attempt, so that it opens no second incident. */
function findUnconfirmed(ledger: AlertLedger, messages: readonly AlertMessage[]): string | undefined {
  const all = [...ledger.entries.values()]
  const isUnconfirmed = (name: string) => {
    const members = all.filter(({ incidents }) => incidents?.[name])
    const isTold = ({ incidents, told }: LedgerEntry) => incidents![name]!.count <= (told.count ?? 0)
    return members.length > 1 && !members.some(isTold)
  }
  const names = new Set(messages.flatMap(({ entry }) => Object.keys(entry.incidents ?? {})))
  return names.values().find(isUnconfirmed)
}

/** Orders the messages for a rate limit: pages, what closes an incident, and then the other resolutions. */
export function withIncidentEnds(
  ledger: AlertLedger,
  messages: readonly AlertMessage[],
  tracking: IncidentTracking,
): AlertMessage[] {
  const getRank = ({ entry, notification: { event } }: AlertMessage): number => {
    if (!event.recovers) return 0
    return entry.incidents?.[tracking.getName(event)] ? 1 : 2
  }
  return [...listIncidentEnds(ledger, messages, tracking), ...messages].sort(
    (a, b) => getRank(a) - getRank(b),
  )
}

/**
 * Lists the ends of the incidents that no resolution closes: a combined one whose alerts have all resolved,
 * and the one that an escalation has replaced.
 */
function listIncidentEnds(
  ledger: AlertLedger,
  messages: readonly AlertMessage[],
  tracking: IncidentTracking,
): AlertMessage[] {
  const resolutions = messages.filter(({ notification }) => notification.event.recovers)
  const kept = new Set(resolutions.map(({ notification }) => tracking.getName(notification.event)))
  const owners = new Map<string, LedgerEntry>()
  for (const entry of ledger.entries.values()) {
    for (const [name, { severity }] of Object.entries(entry.incidents ?? {})) {
      const isReplaced = entry.told.severity !== undefined && isHigher(entry.told.severity, severity)
      if (entry.alert.state !== 'resolved' && !isReplaced) kept.add(name)
      else owners.set(name, entry)
    }
  }
  return [...owners]
    .filter(([name]) => !kept.has(name))
    .map(([name, entry]) => ({
      key: name,
      kind: 'incident-end',
      entry,
      notification: toIncidentEnd(name, entry),
      told: entry.told,
    }))
}

/** The incident of an event that is no alert has the name of its subject. */
function toIncidentEnd(name: string, { alert, page }: LedgerEntry): Notification {
  return {
    filter: page.filter,
    event: {
      id: `${name} end`,
      time: alert.resolvedAt ?? page.time,
      hostname: alert.hostname,
      type: 'Alert',
      severity: 'INFO',
      message: `the incident ${name} has ended`,
      subject: name,
      recovers: true,
    },
  }
}
