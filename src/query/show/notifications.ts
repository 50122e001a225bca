import { formatAge } from '../../base/text/format/duration.ts'
import { SEVERITIES } from '../../protocol/alerts/notifications.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import { buildReplicaWarnings } from '../../store/read/replica-staleness.ts'
import { createHostFilter, defineQuery, renderResultTable } from '../core/handler.ts'
import {
  booleanSchema,
  createEnumSchema,
  numberSchema,
  stringSchema,
  timestampSchema,
} from '../core/json-schema.ts'
import { defineColumns, toHeaders } from '../core/result-columns.ts'

const COLUMNS = defineColumns({
  time: 'When',
  integration: 'Integration',
  filter: 'Filter',
  outcome: { title: 'Outcome', parts: ['outcome', 'problem'] },
  tries: 'Tries',
  severity: 'Severity',
  message: 'Message',
})

const NOTIFICATIONS_SCHEMA = {
  name: 'notifications',
  columns: COLUMNS,
  fields: {
    time: timestampSchema,
    integration: stringSchema,
    filter: stringSchema,
    outcome: createEnumSchema('sent', 'refused', 'silenced', 'missed'),
    tries: numberSchema,
    problem: { ...stringSchema, description: 'reason for not sending; omitted if it was sent' },
    id: stringSchema,
    hostname: stringSchema,
    type: stringSchema,
    severity: createEnumSchema(...SEVERITIES),
    message: stringSchema,
    subject: stringSchema,
    recovers: booleanSchema,
    eventTime: timestampSchema,
  },
}

/** Handles `show notifications`: the notifier's delivery log, newest first. */
export const notificationLogHandler = defineQuery(
  builtinQueries.notifications,
  NOTIFICATIONS_SCHEMA,
  async (params, { store }, at) => {
    const [records, health] = await Promise.all([store.notifications(), store.health()])
    const matchesHost = createHostFilter(params)
    const matching = records.filter(({ event }) => matchesHost(event.hostname))
    const resultTable = {
      name: 'notifications',
      count: matching.length,
      headers: toHeaders(COLUMNS),
      cells: () =>
        matching.map(({ time, integration, filter, outcome, tries, problem, event }) => {
          const result = problem === undefined ? outcome : `${outcome}: ${problem}`
          return [
            formatAge(at - time),
            integration,
            filter,
            result,
            String(tries),
            event.severity,
            event.message,
          ]
        }),
      records: () =>
        matching.map(({ time, event, ...rest }) => ({
          ...rest,
          ...event,
          eventTime: event.time / 1000,
          time: time / 1000,
        })),
    }
    return renderResultTable(resultTable, params, buildReplicaWarnings(health, at), { health, at })
  },
)
