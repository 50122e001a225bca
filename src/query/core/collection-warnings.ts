import { queryWarnings, type Warning } from '../../model/messages/warnings.ts'
import type { AgentRecord, MissingRowsCallback, StoreHealth } from '../../model/queries/store-reader.ts'
import { truncatePrintable } from '../../text/format/table.ts'
import { evaluateLiveness } from './agent-liveness.ts'
import { summarizeHosts } from './agent-warnings.ts'
import { correctClockSkew } from './clock-skew.ts'
import { type JsonSchema, nullableTimestampSchema, stringSchema, timestampSchema } from './json-schema.ts'

/** Notes before the rest is only counted: they must not push the table off the screen. */
const NAMED = 5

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
    .filter((one) => table === undefined || one.table === table)
    .sort((a, b) => a.since - b.since)
}

/** Whether what the store has of this table of this agent is known to be so now. */
export function isTableCurrent(agent: AgentRecord, table: string, health: StoreHealth, now: number): boolean {
  return (
    evaluateLiveness(agent, health, now).status === 'Fresh' && agent.info.unreadable?.[table] === undefined
  )
}

/** What cannot be read, where, for how long and why: a note for each table and reason. */
export function buildUnreadableWarnings(all: readonly UnreadableTable[], now: number): Warning[] {
  const unreadable = all.filter(({ isPruned }) => !isPruned)
  const groups = [...Map.groupBy(unreadable, ({ table, reason }) => `${table}\t${reason}`).values()]
  const named = groups.slice(0, NAMED).map((group) => {
    const { table, reason } = group[0]!
    const facts = ({ hostname, since, lastRead }: UnreadableTable) => ({
      ...{ hostname, seconds: (now - since) / 1000, read: lastRead !== undefined },
    })
    return queryWarnings.create('unreadable', { table, why: reason, ...summarizeHosts(group, facts) })
  })
  const left = groups.slice(NAMED).flat().length
  const more = left > 0 ? [queryWarnings.create('more-unreadable', { tables: left })] : []
  return [
    ...buildPrunedWarnings(all.flatMap(({ isPruned, reason }) => (isPruned ? reason : []))),
    ...named,
    ...more,
  ]
}

/** Of what less is kept than of the rest. @param why as `forgottenAt` says it */
export function buildPrunedWarnings(why: readonly string[]): Warning[] {
  const each = [...new Set(why)]
  const more = each.length - NAMED
  return [
    ...each.slice(0, NAMED).map((one) => queryWarnings.create('forgotten', { why: one })),
    ...(more > 0 ? [queryWarnings.create('more-forgotten', { more })] : []),
  ]
}

/** Whose agents do not collect all rows of this table, or of any. */
export function buildExcludedRowWarnings(agents: readonly AgentRecord[], table?: string): Warning[] {
  const left = agents.flatMap(({ hostname, info }) =>
    Object.entries(info.leftOut ?? {})
      .filter(([name]) => table === undefined || name === table)
      .map(([name, rows]) => ({ hostname, table: name, rows })),
  )
  return left.length === 0
    ? []
    : [
        queryWarnings.create(
          'left-out',
          summarizeHosts(left, (one) => one),
        ),
      ]
}

/** What an answer lacks, by host: texts that are no rows, and rows for which there is no room. */
export class MissingRowTracker {
  private readonly none = new Map<string, number>()
  private readonly large = new Set<string>()

  readonly record: MissingRowsCallback = (hostname, why) => {
    if (why === 'no-room') this.large.add(hostname)
    else this.none.set(hostname, (this.none.get(hostname) ?? 0) + 1)
  }

  /** Whether rows are left out that are there. */
  get isTruncated(): boolean {
    return this.large.size > 0
  }

  get warnings(): Warning[] {
    const none = summarizeHosts([...this.none], ([hostname, rows]) => ({ hostname, rows }))
    const large = summarizeHosts([...this.large], (hostname) => ({ hostname }))
    return [
      ...(this.none.size > 0 ? [queryWarnings.create('no-rows', none)] : []),
      ...(this.large.size > 0 ? [queryWarnings.create('no-room', large)] : []),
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
