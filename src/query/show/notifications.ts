import { type DeliveryRecord, SEVERITIES } from '../../model/events/notifications.ts'
import { builtinQueries } from '../../model/queries/specs.ts'
import { buildReplicaWarnings } from '../../store/read/staleness.ts'
import { formatAge } from '../../text/format/duration.ts'
import { createHostFilter, type QueryHandler, renderResultTable } from '../core/handler.ts'
import {
  booleanSchema,
  createEnumSchema,
  numberSchema,
  stringSchema,
  timestampSchema,
} from '../core/json-schema.ts'
import type { ResultTable } from '../core/result-table.ts'

const HEADERS = ['When', 'Integration', 'Filter', 'Outcome', 'Tries', 'Severity', 'Message']

export const notificationsHandler: QueryHandler = {
  name: builtinQueries.notifications.name,
  command: {
    line: builtinQueries.notifications,
    records: {
      name: 'notifications',
      fields: {
        time: timestampSchema,
        integration: stringSchema,
        filter: stringSchema,
        outcome: createEnumSchema('sent', 'refused', 'silenced'),
        tries: numberSchema,
        problem: {
          ...stringSchema,
          description: 'reason the notification was not sent; omitted if it was sent',
        },
        id: stringSchema,
        hostname: stringSchema,
        type: stringSchema,
        severity: createEnumSchema(...SEVERITIES),
        message: stringSchema,
        subject: stringSchema,
        recovers: booleanSchema,
        eventTime: timestampSchema,
      },
    },
  },
  async execute(params, { store }, at) {
    const [records, health] = await Promise.all([store.notifications(), store.health()])
    const resultTable = buildNotificationsTable(records, createHostFilter(params.hostname), at)
    return renderResultTable(resultTable, params, buildReplicaWarnings(health, at), health, at)
  },
}

/** Builds the `show notifications` table: the notifier's delivery log, newest first. */
function buildNotificationsTable(
  records: readonly DeliveryRecord[],
  matchesHost: (hostname: string) => boolean,
  now: number,
): ResultTable {
  const matching = records.filter(({ event }) => matchesHost(event.hostname))
  return {
    name: 'notifications',
    count: matching.length,
    headers: HEADERS,
    cells: () =>
      matching.map(({ time, integration, filter, outcome, tries, problem, event }) => [
        formatAge(now - time),
        integration,
        filter,
        problem === undefined ? outcome : `${outcome}: ${problem}`,
        String(tries),
        event.severity,
        event.message,
      ]),
    records: () =>
      matching.map(({ time, event, ...rest }) => ({
        ...rest,
        ...event,
        eventTime: event.time / 1000,
        time: time / 1000,
      })),
  }
}
