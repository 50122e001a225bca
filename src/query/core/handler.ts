import type { HistoryRange } from '../../history/read/change-scan.ts'
import type { HistoryDb } from '../../history/storage/history-db.ts'
import { queryWarnings, type Warning, warningsToJson } from '../../model/messages/warnings.ts'
import type { ClusterView, ShowRequest } from '../../model/protocol/local-api.ts'
import type { AgentRecord, StoreHealth, StoreReader } from '../../model/queries/store-reader.ts'
import type { CustomCheck } from '../../model/settings/custom-check.ts'
import type { NamedSnapshot } from '../../model/settings/named-snapshot.ts'
import type { Suppression } from '../../model/settings/suppression.ts'
import type { InfluxStore } from '../../stats/influx/store.ts'
import { isReplicaStale } from '../../store/read/staleness.ts'
import type { QuerySpec } from '../../tables/core/table.ts'
import { formatTable } from '../../text/format/table.ts'
import type { ExpectedCable } from '../../text/net/cable.ts'
import { createHostMatcher } from '../../text/net/hostname.ts'
import { toUnreadableJson, type UnreadableTable } from './collection-warnings.ts'
import type { ResultSchema } from './json-schema.ts'
import type { ResultTable } from './result-table.ts'

/** One question: whatever asks it, and through whichever door, this is what answers. */
export interface QueryHandler {
  readonly name: string
  /** How it is typed, and what it answers in JSON; undefined: it is no command. */
  readonly command?: { readonly line: QuerySpec; readonly records: ResultSchema }
  /**
   * Its answer may be no, which is the exit status 1: what cannot be answered ends with another one than it
   * does elsewhere.
   */
  readonly hasVerdict?: true
  /**
   * Answers from this server's copy. Only the selected hosts' rows are read. Rejects with Declined if it
   * makes no sense as it was asked, and with the reader's error if that does not answer.
   * @param at the moment for which it is asked, milliseconds since the epoch by this server's clock
   */
  execute(params: QueryParams, sources: QuerySources, at: number): Promise<QueryResult>
}

/** What is asked besides the question's name. */
export type QueryParams = Omit<ShowRequest, 'question'>

/** What answers are made of. */
export interface QuerySources {
  readonly store: StoreReader
  readonly history: HistoryAccess
  readonly statistics: InfluxStore
  /** What the checks are not to count. Rejects while the store does not answer. */
  suppressions(): Promise<readonly Suppression[]>
  /** The moments that have a name. Rejects while the store does not answer. */
  snapshots(): Promise<readonly NamedSnapshot[]>
  /** How the cables should be; undefined: nobody has said it. Rejects while the store does not answer. */
  blueprint(): Promise<readonly ExpectedCable[] | undefined>
  /** The checks that operators have written. Rejects while the store does not answer. */
  customChecks(): Promise<readonly CustomCheck[]>
  /** What the telemetry servers know of each other now. Rejects with a sentence while nobody says it. */
  servers(): Promise<ClusterView>
}

/** The past as a whole: since when, for how many days at most, and bytes: taken, and at most. */
export interface HistoryUsage {
  readonly file: HistoryDb
  readonly begin: number
  readonly retentionDays: number
  readonly bytes: number
  readonly maxBytes: number
}

export interface HistoryAccess {
  /** Since when it is kept, and how much of it. Throws Declined if that is nothing. */
  readUsage(now: number): HistoryUsage
  /** The store as it was at a moment. Throws Declined if that is not known here. */
  openAt(at: number, now: number): StoreReader
  /** What is known of a while. Throws Declined if that is nothing. */
  openRange(range: HistoryRange, now: number): AvailableRange
}

/** As much of a while as is known here. */
export interface AvailableRange extends HistoryRange {
  readonly file: HistoryDb
  /** Whose past it is: an address or a name. */
  readonly server: string
  /** The store as it was at its end. */
  readonly store: StoreReader
  /** What there was in it at any time. */
  readonly hosts: readonly string[]
  /** What is not known of it. */
  readonly warnings: readonly Warning[]
}

/** A screen, which ends with a line end, or a value for programs. */
export type QueryContent = { readonly text: string } | { readonly json: object }

interface ResultMetadata {
  /** What the operator has to know before believing the answer. A value for programs carries it too. */
  readonly warnings: readonly Warning[]
  /** The exit status of the command (exit.ts), if it is not that of an answer. */
  readonly exit?: number
}

/** An answer before it is sent: registry.ts makes a text of its value. */
export type QueryResult = QueryContent & ResultMetadata

export interface QueryResponse extends ResultMetadata {
  readonly type: 'text' | 'json'
  /** Ends with a line end. */
  readonly body: string
}

export const createHostFilter = (pattern: string | undefined) =>
  pattern === undefined ? () => true : createHostMatcher(pattern)

/** Nothing found on a host and no such host are different answers. */
export function buildUnknownHostWarnings(
  agents: readonly AgentRecord[],
  pattern: string | undefined,
): Warning[] {
  return pattern === undefined || agents.length > 0
    ? []
    : [queryWarnings.create('unknown-host', { hostname: pattern })]
}

/** The same, and so is a server to which nobody reports. */
export function buildHostWarnings(
  agents: readonly AgentRecord[],
  pattern: string | undefined,
  { markerTime }: Pick<StoreHealth, 'markerTime'>,
): Warning[] {
  // Of a server that has no copy yet another note says more.
  if (pattern === undefined && agents.length === 0 && markerTime > 0)
    return [queryWarnings.create('no-agents')]
  return buildUnknownHostWarnings(agents, pattern)
}

/** A listing in the form that was asked for. */
export function renderResultTable(
  resultTable: ResultTable,
  { args }: QueryParams,
  warnings: readonly Warning[],
  health: StoreHealth,
  at: number,
  unreadable: readonly UnreadableTable[] = [],
): QueryResult {
  return args.json === true
    ? { json: renderJson(resultTable, args, warnings, health, at, unreadable), warnings: warnings }
    : { text: renderText(resultTable, args), warnings: warnings }
}

function renderText(resultTable: ResultTable, args: QueryParams['args']): string {
  if (args.count === true) return `Count of matching ${resultTable.name} records: ${resultTable.count}\n`
  if (resultTable.count === 0) return `No matching ${resultTable.name} records found\n`
  return `Matching ${resultTable.name} records:\n${formatTable(resultTable.headers, resultTable.cells())}`
}

/**
 * The notes, the age of a stale copy in seconds (null: no copy yet), and on which hosts the table cannot be
 * read, are there only where they say something.
 */
function renderJson(
  resultTable: ResultTable,
  args: QueryParams['args'],
  warnings: readonly Warning[],
  health: StoreHealth,
  at: number,
  unreadable: readonly UnreadableTable[],
): object {
  return {
    ...warningsToJson(warnings),
    ...(args.count === true ? { count: resultTable.count } : { [resultTable.name]: resultTable.records() }),
    truncatedResult: resultTable.isTruncated === true,
    ...(isReplicaStale(health, at)
      ? { staleSeconds: health.markerTime > 0 ? (at - health.markerTime) / 1000 : null }
      : {}),
    ...(unreadable.length > 0
      ? { unreadable: unreadable.map((entry) => ({ hostname: entry.hostname, ...toUnreadableJson(entry) })) }
      : {}),
  }
}
