import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import {
  AUDIT_CATEGORIES,
  AUDIT_RESULTS,
  AUDIT_SOURCES,
  type AuditEntry,
  formatAuditAction,
  formatAuditResult,
  formatAuditSource,
  formatAuditUser,
} from '../../protocol/access/audit-events.ts'
import type { ClusterView } from '../../protocol/cluster/local-api.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import type { AuditLogExcerpt } from '../../store/read/audit-log.ts'
import { buildReplicaWarnings } from '../../store/read/replica-staleness.ts'
import { MAX_CHANGES_PER_RESULT } from '../changes/history-range-scan.ts'
import { createHostFilter, defineQuery, renderResultTable } from '../core/handler.ts'
import {
  createEnumSchema,
  nullableStringSchema,
  numberSchema,
  openObjectSchema,
  stringSchema,
  timestampSchema,
} from '../core/json-schema.ts'
import { defineColumns, toHeaders, withFormat } from '../core/result-columns.ts'
import { parseTimeRange } from '../core/time-range.ts'

const DEFAULT_RANGE_MS = 86_400_000

const AUDIT_SCHEMA = {
  name: 'audit',
  columns: defineColumns({
    time: 'Time',
    server: 'Server',
    user: { title: 'User', parts: ['user', 'runAs'] },
    source: { title: 'From', parts: ['source', 'address'] },
    result: { title: 'Result', parts: ['result', 'code', 'count'] },
    action: { title: 'Action', parts: ['action', 'arguments'] },
  }),
  fields: {
    time: withFormat(timestampSchema, 'time'),
    server: stringSchema,
    user: stringSchema,
    runAs: { ...nullableStringSchema, description: 'the account that the command ran as, if it differs' },
    source: createEnumSchema(...AUDIT_SOURCES),
    address: { ...nullableStringSchema, description: "the client's address, if it is known" },
    result: createEnumSchema(...AUDIT_RESULTS),
    action: stringSchema,
    arguments: openObjectSchema,
    code: { ...nullableStringSchema, description: 'the reason for the result' },
    count: { ...numberSchema, description: 'the number of occurrences that the entry stands for' },
    id: stringSchema,
  },
}

/** Handles `show audit`: the audit log, newest first. A hostname selects servers by their address. */
export const auditLogHandler = defineQuery(
  builtinQueries.audit,
  AUDIT_SCHEMA,
  async (params, sources, now) => {
    const range = parseTimeRange(params, now)
    // Without an end, so that the entries of a server whose clock is ahead are shown too.
    const { from, to } = range ?? { from: now - DEFAULT_RANGE_MS, to: Number.POSITIVE_INFINITY }
    const matchesServer = createHostFilter(params)
    const { account } = params.args
    const isWanted = ({ time, server, user }: AuditEntry) =>
      time <= to && matchesServer(server) && (typeof account !== 'string' || user === account)
    const [log, health, view] = await Promise.all([
      sources.audit(from, isWanted),
      sources.store.health(),
      sources.servers().catch(() => undefined),
    ])
    const matching = log.entries.filter(({ result }) => result !== 'planned')
    const entries = matching.slice(0, MAX_CHANGES_PER_RESULT).map(resolveUnfinished)
    const isTruncated = matching.length > entries.length && params.args.count !== true
    const warnings = [
      ...(range ? [] : [queryWarnings.create('audit-lately')]),
      ...(params.hostname !== undefined && matching.length === 0
        ? [queryWarnings.create('audit-by-server')]
        : []),
      ...buildReplicaWarnings(health, now),
      ...buildDeletionWarnings(log, from),
      ...buildServerWarnings(view),
      ...(isTruncated
        ? [queryWarnings.create('audit-cut', { time: formatIsoSeconds(entries.at(-1)!.time) })]
        : []),
    ]
    const resultTable = {
      name: 'audit',
      count: matching.length,
      isTruncated,
      headers: toHeaders(AUDIT_SCHEMA.columns),
      cells: () =>
        entries.map((entry) => [
          ...[formatIsoSeconds(entry.time), entry.server, formatAuditUser(entry), formatAuditSource(entry)],
          ...[formatAuditResult(entry), formatAuditAction(entry)],
        ]),
      records: () => entries.map(toJson),
    }
    return renderResultTable(resultTable, params, warnings, { health, at: now })
  },
)

/** A command without a result is still running, or its server stopped while it ran. */
const resolveUnfinished = (entry: AuditEntry): AuditEntry =>
  entry.result === 'started' ? { ...entry, result: 'unknown', code: 'unfinished' } : entry

function toJson(entry: AuditEntry): Record<string, unknown> {
  const { id, server, user, runAs = null, source, address = null, action, result, code = null, count } = entry
  const time = entry.time / 1000
  const args = entry.arguments ?? {}
  return { time, server, user, runAs, source, address, result, action, arguments: args, code, count, id }
}

function buildDeletionWarnings(
  { expiredUntil, displacedUntil }: AuditLogExcerpt,
  from: number,
): QueryWarning[] {
  const start = Math.max(from, 0)
  return [
    ...(expiredUntil > start
      ? [queryWarnings.create('audit-expired', { time: formatIsoSeconds(expiredUntil) })]
      : []),
    ...AUDIT_CATEGORIES.filter((category) => displacedUntil[category] > Math.max(start, expiredUntil)).map(
      (category) =>
        queryWarnings.create('audit-full', { category, time: formatIsoSeconds(displacedUntil[category]) }),
    ),
  ]
}

/** Names the servers that may have entries which the store lacks. */
function buildServerWarnings(view: ClusterView | undefined): QueryWarning[] {
  const servers = view?.servers.filter(({ auditBacklog }) => auditBacklog !== 0).map(({ server }) => server)
  return servers?.length === 0 ? [] : [queryWarnings.create('audit-incomplete', { servers: servers ?? [] })]
}
