import { listUnseenParts, type UnreadableTable } from '../../network/state/unreadable-tables.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import type { AgentRecord, MissingRowsCallback, StoreHealth } from '../../protocol/read-model.ts'
import type { Table } from '../../tables/core/table.ts'
import { getTableTitle } from '../../tables/index.ts'
import { buildAgentWarnings, summarizeHostsForWarning } from './agent-warnings.ts'
import { type JsonSchema, nullableTimestampSchema, stringSchema, timestampSchema } from './json-schema.ts'

/** Further warnings are only counted, so that they do not push the table off the screen. */
const MAX_LISTED_WARNINGS = 5

/** Warns about everything that can make the agents' rows in the given tables stale or incomplete. */
export function buildCollectionWarnings(
  agents: readonly AgentRecord[],
  health: StoreHealth,
  now: number,
  tables: ReadonlySet<string>,
  unreadable: readonly UnreadableTable[],
): QueryWarning[] {
  return [
    ...buildAgentWarnings(agents, health, now, ['Rotten', 'Waiting']),
    ...buildUnreadableTableWarnings(unreadable, now),
    ...buildUnseenWarnings(agents, tables),
    ...[...tables].flatMap((table) => buildExcludedRowWarnings(agents, table)),
  ]
}

/** Builds one warning per missing program, listing the hosts. */
function buildUnseenWarnings(agents: readonly AgentRecord[], tables: ReadonlySet<string>): QueryWarning[] {
  const parts = agents.flatMap((agent) =>
    listUnseenParts(agent).flatMap(({ table, reason }) =>
      tables.has(table) ? { hostname: agent.hostname, reason } : [],
    ),
  )
  return [...Map.groupBy(parts, ({ reason }) => reason)].slice(0, MAX_LISTED_WARNINGS).map(([why, group]) => {
    const hostnames = [...new Set(group.map(({ hostname }) => hostname))]
    return queryWarnings.create('unseen', {
      why,
      ...summarizeHostsForWarning(hostnames, (hostname) => ({ hostname })),
    })
  })
}

/** Names the polled devices that do not provide some of these tables, which are unknown there, not empty. */
export function buildNotProvidedWarnings(
  agents: readonly AgentRecord[],
  tables: readonly Table[],
): QueryWarning[] {
  const devices = agents.flatMap(({ hostname, info: { notProvided } }) => {
    const missing = notProvided ? tables.filter(({ name }) => notProvided.includes(name)) : []
    const titles = missing.flatMap(({ name, shows }) => (shows.length > 0 ? getTableTitle(name) : []))
    // A joined table has its parent's title, and the parent may well be provided.
    const joined = missing.filter(({ name }) => !titles.includes(getTableTitle(name)))
    const names = [...titles, ...joined.map(({ name }) => name)]
    return names.length > 0 ? { hostname, tables: [...new Set(names)] } : []
  })
  const details = summarizeHostsForWarning(devices, (device) => device)
  return devices.length === 0 ? [] : [queryWarnings.create('not-provided', details)]
}

/** Builds one warning per table and failure reason, listing the hosts and durations. */
export function buildUnreadableTableWarnings(
  tables: readonly UnreadableTable[],
  now: number,
): QueryWarning[] {
  const unreadable = tables.filter(({ isPruned }) => !isPruned)
  const groups = [...Map.groupBy(unreadable, ({ table, reason }) => `${table}\t${reason}`).values()]
  const listed = groups.slice(0, MAX_LISTED_WARNINGS).map((group) => {
    const { table, reason } = group[0]!
    const toDetails = ({ hostname, since, lastRead, isPolled }: UnreadableTable) => ({
      hostname,
      seconds: (now - since) / 1000,
      read: lastRead !== undefined || isPolled === true,
    })
    return queryWarnings.create('unreadable', {
      table,
      why: reason,
      ...summarizeHostsForWarning(group, toDetails),
    })
  })
  const omittedCount = groups.slice(MAX_LISTED_WARNINGS).flat().length
  const overflow = omittedCount > 0 ? [queryWarnings.create('more-unreadable', { tables: omittedCount })] : []
  const prunedReasons = tables.flatMap(({ isPruned, reason }) => (isPruned ? reason : []))
  return [...buildPrunedHistoryWarnings(prunedReasons), ...listed, ...overflow]
}

/** Warns about tables or hosts whose history was pruned early. The reasons come from the history reader. */
export function buildPrunedHistoryWarnings(reasons: readonly string[]): QueryWarning[] {
  const distinct = [...new Set(reasons)]
  const omittedCount = distinct.length - MAX_LISTED_WARNINGS
  return [
    ...distinct
      .slice(0, MAX_LISTED_WARNINGS)
      .map((reason) => queryWarnings.create('forgotten', { why: reason })),
    ...(omittedCount > 0 ? [queryWarnings.create('more-forgotten', { more: omittedCount })] : []),
  ]
}

/** Warns about agents that do not collect all rows of the given table, or of any table. */
export function buildExcludedRowWarnings(agents: readonly AgentRecord[], table?: string): QueryWarning[] {
  return (['left-out', 'device-left-out'] as const).flatMap((code) => {
    const excluded = agents
      .filter(({ info }) => info.leftOut && (info.device === undefined) === (code === 'left-out'))
      .flatMap(({ hostname, info }) =>
        Object.entries(info.leftOut!)
          .filter(([name]) => table === undefined || name === table)
          .map(([name, rows]) => ({ hostname, table: name, rows })),
      )
    const details = summarizeHostsForWarning(excluded, (entry) => entry)
    return excluded.length === 0 ? [] : queryWarnings.create(code, details)
  })
}

/** Warns about agents that ignore a configuration file or a YAML tag. */
export function buildIgnoredConfigWarnings(agents: readonly AgentRecord[]): QueryWarning[] {
  const affected = agents.filter(({ info }) => info.configWarnings !== undefined)
  const details = summarizeHostsForWarning(affected, ({ hostname }) => ({ hostname }))
  return affected.length === 0 ? [] : [queryWarnings.create('config-ignored', details)]
}

/** Tracks the rows omitted from a result, by host: malformed rows, and rows over the size limit. */
export class MissingRowTracker {
  private readonly malformedByHost = new Map<string, number>()
  private readonly oversizedHosts = new Set<string>()

  readonly record: MissingRowsCallback = (hostname, reason) => {
    if (reason === 'no-room') this.oversizedHosts.add(hostname)
    else this.malformedByHost.set(hostname, (this.malformedByHost.get(hostname) ?? 0) + 1)
  }

  /** True if valid rows were omitted. */
  get isTruncated(): boolean {
    return this.oversizedHosts.size > 0
  }

  get warnings(): QueryWarning[] {
    const malformed = summarizeHostsForWarning([...this.malformedByHost], ([hostname, rows]) => ({
      hostname,
      rows,
    }))
    const oversized = summarizeHostsForWarning([...this.oversizedHosts], (hostname) => ({ hostname }))
    return [
      ...(this.malformedByHost.size > 0 ? [queryWarnings.create('no-rows', malformed)] : []),
      ...(this.oversizedHosts.size > 0 ? [queryWarnings.create('no-room', oversized)] : []),
    ]
  }
}

/** Timestamps in the JSON are in seconds since the epoch. */
export function toUnreadableTableJson({ table, since, lastRead, reason }: UnreadableTable): object {
  return { table, since: since / 1000, lastRead: lastRead === undefined ? null : lastRead / 1000, reason }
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
