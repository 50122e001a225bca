import { SEVERITIES, type SentRecord } from '../../model/events/notifications.ts'
import { ownLines } from '../../model/queries/specs.ts'
import { buildReplicaWarnings } from '../../store/read/staleness.ts'
import { formatAge } from '../../text/format/duration.ts'
import { answerOf, fitting, type Question } from '../core/handler.ts'
import { flag, number, oneOf, seconds, text } from '../core/json-schema.ts'
import type { Listing } from '../core/result-table.ts'

const heads = ['When', 'Integration', 'Filter', 'Outcome', 'Tries', 'Severity', 'Message']

export const notificationsQuestion: Question = {
  name: ownLines.notifications.name,
  command: {
    line: ownLines.notifications,
    records: {
      name: 'notifications',
      fields: {
        time: seconds,
        integration: text,
        filter: text,
        outcome: oneOf('sent', 'refused', 'silenced'),
        tries: number,
        problem: { ...text, description: 'why it was not sent; else left out' },
        id: text,
        hostname: text,
        type: text,
        severity: oneOf(...SEVERITIES),
        message: text,
        subject: text,
        recovers: flag,
        eventTime: seconds,
      },
    },
  },
  async answer(asked, { store }, at) {
    const [records, health] = await Promise.all([store.notifications(), store.health()])
    const listing = notificationsListing(records, fitting(asked.hostname), at)
    return answerOf(listing, asked, buildReplicaWarnings(health, at), health, at)
  },
}

/** `show notifications`: what the notifier sent, to whom and when, the newest first. */
function notificationsListing(
  records: readonly SentRecord[],
  fitsHost: (hostname: string) => boolean,
  now: number,
): Listing {
  const wanted = records.filter(({ event }) => fitsHost(event.hostname))
  return {
    name: 'notifications',
    count: wanted.length,
    heads,
    cells: () =>
      wanted.map(({ time, integration, filter, outcome, tries, problem, event }) => [
        formatAge(now - time),
        integration,
        filter,
        problem === undefined ? outcome : `${outcome}: ${problem}`,
        String(tries),
        event.severity,
        event.message,
      ]),
    records: () =>
      wanted.map(({ time, event, ...rest }) => ({
        ...rest,
        ...event,
        eventTime: event.time / 1000,
        time: time / 1000,
      })),
  }
}
