import { truncatePrintable } from '../../base/text/format/table.ts'
import { describeUnseenSubject } from '../../protocol/agent/missing-tools.ts'
import { listGivenUp } from '../../protocol/given-up-tables.ts'
import {
  type AgentRecord,
  isNotCollectedYet,
  NOT_COLLECTED_YET,
  type StoreHealth,
} from '../../protocol/read-model.ts'
import { findTable, getTableTitle } from '../../tables/index.ts'
import { correctClockSkew, evaluateLiveness } from './agent-liveness.ts'

/** A table that a host's agent cannot collect. Times are in ms since the epoch, in server time. */
export interface UnreadableTable {
  readonly hostname: string
  readonly table: string
  /** Start of the failure, or the agent's start time if the table was never collected. */
  readonly since: number
  /** The last successful collection, if there was one since the agent started. */
  readonly lastRead?: number
  readonly reason: string
  /** True if there are no rows because the history for that time has been pruned. */
  readonly isPruned: boolean
  readonly isPolled?: true
  /** Set if the host has given up the table at a limit. Undefined in history. */
  readonly isGivenUp?: true
}

/** Lists the tables that the agents cannot collect, oldest failure first, optionally for one table only. */
export function listUnreadableTables(agents: readonly AgentRecord[], table?: string): UnreadableTable[] {
  return agents
    .flatMap((agent) =>
      listFailures(agent).map(([name, { since, read, why, forgotten = false }]) => ({
        hostname: agent.hostname,
        table: name,
        since: correctClockSkew(since, agent),
        ...(read === undefined ? {} : { lastRead: correctClockSkew(read, agent) }),
        reason: forgotten ? why : toReason(why),
        isPruned: forgotten,
        ...(agent.info.device && { isPolled: true as const }),
        ...(hasGivenUp(agent, name) && { isGivenUp: true as const }),
      })),
    )
    .filter((entry) => table === undefined || entry.table === table)
    .sort((a, b) => a.since - b.since)
}

const hasGivenUp = (agent: AgentRecord, title: string): boolean =>
  listGivenUp(agent).some(({ table }) => getTableTitle(table) === title)

const toReason = (why: string): string =>
  isNotCollectedYet(why) ? NOT_COLLECTED_YET : truncatePrintable(why)

/** An internal table is named only if no other has its failure. Before the first poll, all have the same. */
function listFailures({ info }: AgentRecord) {
  const failures = Object.entries(info.unreadable ?? {})
  return failures.filter(
    ([name, { why }]) =>
      !findTable(name)?.isInternal ||
      !failures.some(([other, failure]) => other !== name && failure.why === why),
  )
}

/** Returns true if the stored rows of the agent's table are known to be up to date. */
export function isTableCurrent(agent: AgentRecord, table: string, health: StoreHealth, now: number): boolean {
  return (
    evaluateLiveness(agent, health, now).status === 'Fresh' && agent.info.unreadable?.[table] === undefined
  )
}

/** The part of a table that an agent cannot list, because an optional program is missing. */
export interface UnseenPart {
  readonly table: string
  readonly subject: string
  readonly reason: string
}

export function listUnseenParts({ info }: AgentRecord): UnseenPart[] {
  return Object.entries(info.unseen ?? {}).flatMap(([table, subjects]) =>
    subjects.map((subject) => ({ table, subject, reason: describeUnseenSubject(subject) })),
  )
}
