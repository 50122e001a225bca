import { queryWarnings, type Warning } from '../../model/messages/warnings.ts'
import type { AgentRecord, MissingRowsCallback, StoreHealth } from '../../model/queries/store-reader.ts'
import { truncatePrintable } from '../../text/format/table.ts'
import { evaluateLiveness } from './agent-liveness.ts'
import { summarizeHosts } from './agent-warnings.ts'
import { correctClockSkew } from './clock-skew.ts'
import { type JsonSchema, nullableTimestampSchema, stringSchema, timestampSchema } from './json-schema.ts'

/** Notes before the rest is only counted: they must not push the table off the screen. */
const MAX_LISTED_WARNINGS = 5

/**
 * A table of a host that its agent cannot read. Times in milliseconds since the epoch, by the servers' clock.
 */
export interface UnreadableTable {
  readonly hostname: string
  readonly table: string
  /** Since when; of a table that was never read, when the agent was started. */
  readonly since: number
  /** When it was last read; undefined: not since the agent was started. */
  readonly lastRead?: number
  readonly reason: string
  /** Its past is not kept that far back: there are no rows. */
  readonly isPruned: boolean
}

/** What these agents cannot read, the longest first; of this table, or of all. */
export function listUnreadableTables(agents: readonly AgentRecord[], table?: string): UnreadableTable[] {
  return agents
    .flatMap((agent) =>
      Object.entries(agent.info.unreadable ?? {}).map(([name, { since, read, why, forgotten = false }]) => ({
        hostname: agent.hostname,
        table: name,
        since: correctClockSkew(since, agent),
        ...(read === undefined ? {} : { lastRead: correctClockSkew(read, agent) }),
        reason: forgotten ? why : truncatePrintable(why),
        isPruned: forgotten,
      })),
    )
    .filter((entry) => table === undefined || entry.table === table)
    .sort((a, b) => a.since - b.since)
}

/** Whether what the store has of this table of this agent is known to be so now. */
export function isTableCurrent(agent: AgentRecord, table: string, health: StoreHealth, now: number): boolean {
  return (
    evaluateLiveness(agent, health, now).status === 'Fresh' && agent.info.unreadable?.[table] === undefined
  )
}

/** What cannot be read, where, for how long and why: a note for each table and reason. */
export function buildUnreadableWarnings(tables: readonly UnreadableTable[], now: number): Warning[] {
  const unreadable = tables.filter(({ isPruned }) => !isPruned)
  const groups = [...Map.groupBy(unreadable, ({ table, reason }) => `${table}\t${reason}`).values()]
  const listed = groups.slice(0, MAX_LISTED_WARNINGS).map((group) => {
    const { table, reason } = group[0]!
    const toDetails = ({ hostname, since, lastRead }: UnreadableTable) => ({
      ...{ hostname, seconds: (now - since) / 1000, read: lastRead !== undefined },
    })
    return queryWarnings.create('unreadable', { table, why: reason, ...summarizeHosts(group, toDetails) })
  })
  const omittedCount = groups.slice(MAX_LISTED_WARNINGS).flat().length
  const overflow = omittedCount > 0 ? [queryWarnings.create('more-unreadable', { tables: omittedCount })] : []
  return [
    ...buildPrunedWarnings(tables.flatMap(({ isPruned, reason }) => (isPruned ? reason : []))),
    ...listed,
    ...overflow,
  ]
}

/** Of what less is kept than of the rest. @param reasons as `forgottenAt` says it */
export function buildPrunedWarnings(reasons: readonly string[]): Warning[] {
  const distinct = [...new Set(reasons)]
  const omittedCount = distinct.length - MAX_LISTED_WARNINGS
  return [
    ...distinct
      .slice(0, MAX_LISTED_WARNINGS)
      .map((reason) => queryWarnings.create('forgotten', { why: reason })),
    ...(omittedCount > 0 ? [queryWarnings.create('more-forgotten', { more: omittedCount })] : []),
  ]
}

/** Whose agents do not collect all rows of this table, or of any. */
export function buildExcludedRowWarnings(agents: readonly AgentRecord[], table?: string): Warning[] {
  const excluded = agents.flatMap(({ hostname, info }) =>
    Object.entries(info.leftOut ?? {})
      .filter(([name]) => table === undefined || name === table)
      .map(([name, rows]) => ({ hostname, table: name, rows })),
  )
  return excluded.length === 0
    ? []
    : [
        queryWarnings.create(
          'left-out',
          summarizeHosts(excluded, (entry) => entry),
        ),
      ]
}

/** What an answer lacks, by host: texts that are no rows, and rows for which there is no room. */
export class MissingRowTracker {
  private readonly malformedByHost = new Map<string, number>()
  private readonly oversizedHosts = new Set<string>()

  readonly record: MissingRowsCallback = (hostname, reason) => {
    if (reason === 'no-room') this.oversizedHosts.add(hostname)
    else this.malformedByHost.set(hostname, (this.malformedByHost.get(hostname) ?? 0) + 1)
  }

  /** Whether rows are left out that are there. */
  get isTruncated(): boolean {
    return this.oversizedHosts.size > 0
  }

  get warnings(): Warning[] {
    const malformed = summarizeHosts([...this.malformedByHost], ([hostname, rows]) => ({ hostname, rows }))
    const oversized = summarizeHosts([...this.oversizedHosts], (hostname) => ({ hostname }))
    return [
      ...(this.malformedByHost.size > 0 ? [queryWarnings.create('no-rows', malformed)] : []),
      ...(this.oversizedHosts.size > 0 ? [queryWarnings.create('no-room', oversized)] : []),
    ]
  }
}

/** As JSON has them: times in seconds since the epoch. */
export function toUnreadableJson({
  table,
  since,
  lastRead,
  reason,
}: UnreadableTable): Record<string, unknown> {
  return {
    table,
    since: since / 1000,
    lastRead: lastRead === undefined ? null : lastRead / 1000,
    reason: reason,
  }
}

export const unreadableTableSchema: JsonSchema = {
  type: 'object',
  properties: {
    table: stringSchema,
    since: timestampSchema,
    lastRead: nullableTimestampSchema,
    reason: stringSchema,
  },
}
