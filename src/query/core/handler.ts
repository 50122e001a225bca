import { createHostMatcher } from '../../base/text/net/hostname.ts'
import type { MonitorSources } from '../../checks/engine/sources.ts'
import type { ModelLease } from '../../checks/monitor/model-turns.ts'
import type { NetworkModel } from '../../network/state/network-model.ts'
import type { UnreadableTable } from '../../network/state/unreadable-tables.ts'
import type { AuditEntry } from '../../protocol/access/audit-events.ts'
import type { PlannedChange } from '../../protocol/change-gate/change.ts'
import type { VerdictState } from '../../protocol/checks/verdict-record.ts'
import type { ClusterView, QueryRequest } from '../../protocol/cluster/local-api.ts'
import { isReplicaStale } from '../../protocol/core/heartbeat-timing.ts'
import { type QueryWarning, queryWarnings, warningsToJson } from '../../protocol/messages/query-warnings.ts'
import type { OutageState } from '../../protocol/outages/outage.ts'
import type { AgentRecord, StoreHealth, StoreReader } from '../../protocol/read-model.ts'
import type { AcceptanceUse } from '../../settings/acceptances/schema.ts'
import type { Device } from '../../settings/devices/schema.ts'
import type { StoredLabels } from '../../settings/labels/schema.ts'
import type { NamedSnapshot } from '../../settings/snapshots/schema.ts'
import type { StatsStore } from '../../stats/store.ts'
import type { AuditLogExcerpt } from '../../store/read/audit-log.ts'
import { buildReplicaWarnings } from '../../store/read/replica-staleness.ts'
import type { SampleAccess } from '../../store/read/sample-access.ts'
import type { ThresholdOverview } from '../../store/read/threshold-coverage.ts'
import type { QuerySpec } from '../../tables/core/table.ts'
import type { BlockContent, TableBlock } from './blocks.ts'
import { toUnreadableTableJson } from './collection-warnings.ts'
import type { ResultSchema } from './json-schema.ts'
import type { ResultTable } from './result-table.ts'

/** Implements one query, independent of the transport that it arrived on. */
export interface QueryHandler {
  readonly name: string
  /** The CLI syntax and JSON schema. Undefined for internal queries that have no command. */
  readonly command?: { readonly line: QuerySpec; readonly records: ResultSchema; readonly isPaged?: true }
  /** True if exit status 1 means a negative result, so that errors must use a different status. */
  readonly hasVerdict?: true
  /** True if the handler resolves a label selector itself, and so gets no `selectedHosts`. */
  readonly resolvesSelector?: true
  /**
   * Runs the query against local data, reading only the rows of the selected hosts. Rejects with an API error
   * if the query is invalid, and with the reader's error if the store is unavailable.
   * @param at the point in time to query, in ms since the epoch on this server's clock
   */
  execute(params: QueryParams, sources: QueryDataSources, at: number): Promise<QueryResult>
}

/** A query request without the query name. */
export interface QueryParams extends Omit<QueryRequest, 'question'> {
  /** The hosts that `hostname` selects, if it is a label selector. */
  readonly selectedHosts?: ReadonlySet<string> | undefined
}

/** The data that handlers can read. The methods reject while their source is unavailable. */
export interface QueryDataSources extends MonitorSources {
  acceptanceUses(at: number): Promise<readonly AcceptanceUse[]>
  readonly statistics: StatsStore
  readonly samples: SampleAccess
  storedLabels(): Promise<StoredLabels>
  /** The polled devices, by name. Their credentials are not available to queries. */
  devices(): Promise<readonly Device[]>
  snapshots(): Promise<readonly NamedSnapshot[]>
  /** Newest first. */
  plannedChanges(): Promise<readonly PlannedChange[]>
  /** The selected threshold rules with the data that they match. */
  thresholds(
    isWanted: (name: string) => boolean,
    agents: readonly AgentRecord[],
    now: number,
  ): Promise<ThresholdOverview>
  /** The open and the recent outages. The history has the others. */
  outages(): Promise<OutageState>
  /** The latest records of the continuous checks. The history has the earlier ones. */
  verdicts(): Promise<VerdictState>
  /** The audit entries since `from`, in epoch milliseconds. */
  audit(from: number, isWanted: (entry: AuditEntry) => boolean): Promise<AuditLogExcerpt>
  /** The current cluster state, from cts-auth. */
  servers(): Promise<ClusterView>
  /** Returns the model of the present. Only the queries of the thread that holds it have this. */
  model?(): Promise<NetworkModel>
  /** Comes with `model`, which takes it. A query that holds it delays the checks behind alerts. */
  readonly lease?: ModelLease
  /** The same object for all live queries of a thread. Handlers key the caches that they share by it. */
  readonly cacheKey?: object
}

/**
 * Text that ends with a newline, blocks, or a JSON value. A query that can be sent to sites returns its
 * tables as blocks.
 */
export type QueryContent = { readonly text: string } | BlockContent | { readonly json: object }

type SerializedType = 'text' | 'blocks' | 'json'

interface ResultMetadata {
  /** Warnings about freshness or completeness. JSON content includes them as well. */
  readonly warnings: readonly QueryWarning[]
  /** The CLI exit status, if it differs from the default. */
  readonly exit?: number
}

/** A handler's result, which service/registry.ts serializes to a SerializedQueryResult. */
export type QueryResult = (QueryContent | StreamedContent) & ResultMetadata

/** Serialized output that is too large to hold. It is produced while it is being sent. */
export interface StreamedContent {
  readonly type: SerializedType
  readonly chunks: AsyncIterable<string>
}

/** Indents only for people who typed `json`: indentation would be half of a large response. */
export const getJsonIndent = ({ args, inOneLine }: QueryParams): number | undefined =>
  args.json === true && inOneLine !== true ? 4 : undefined

export interface SerializedQueryResult extends ResultMetadata {
  readonly type: SerializedType
  /** Ends with a newline. Empty if the result is streamed. */
  readonly body: string
  /** The text of a streamed result. It throws if the result cannot be completed. */
  readonly chunks?: AsyncIterable<string>
}

interface HostSelection extends Pick<QueryParams, 'selectedHosts'> {
  readonly hostname?: string | undefined
}

/** Creates a matcher for the hosts that a query selects, by name, pattern or labels. */
export function createHostFilter({ hostname, selectedHosts }: HostSelection): (hostname: string) => boolean {
  if (selectedHosts) return (name) => selectedHosts.has(name)
  return hostname === undefined ? () => true : createHostMatcher(hostname)
}

/** Warns if the hostname matches no agent or, given `health`, if no agent has ever reported. */
export function buildUnknownHostWarnings(
  agents: readonly AgentRecord[],
  hostname: string | undefined,
  health?: Pick<StoreHealth, 'markerTime'>,
): QueryWarning[] {
  if (agents.length > 0) return []
  if (hostname !== undefined) return [queryWarnings.create('unknown-host', { hostname })]
  // A server that has never synced gets a more specific warning.
  return health && health.markerTime > 0 ? [queryWarnings.create('no-agents')] : []
}

/** Creates the handler for a query that has a command. */
export function defineQuery(
  line: QuerySpec,
  records: ResultSchema,
  execute: QueryHandler['execute'],
): QueryHandler {
  return { name: line.name, command: { line, records }, execute }
}

/** The state of the store that a result was read from. */
export interface Freshness {
  readonly health: StoreHealth
  readonly at: number
  readonly unreadable?: readonly UnreadableTable[]
}

/** Reads the agents that the query selects, with the warnings about the replica and the host filter. */
export async function readSelectedHosts(store: StoreReader, params: QueryParams, at: number) {
  const [agents, health] = await Promise.all([store.agents(createHostFilter(params)), store.health()])
  const hostWarnings = [
    ...buildReplicaWarnings(health, at, createHostFilter(params)),
    ...buildUnknownHostWarnings(agents, params.hostname, health),
  ]
  return { agents, health, hostWarnings }
}

/** Renders a result table as text or JSON. Omit `freshness` if the result does not come from the store. */
export function renderResultTable(
  table: ResultTable,
  { args }: QueryParams,
  warnings: readonly QueryWarning[],
  freshness?: Freshness,
): QueryResult {
  const { name, count } = table
  if (args.json === true) {
    const content = args.count === true ? { count } : { [name]: table.records() }
    return { json: buildResultJson(content, table, warnings, freshness), warnings }
  }
  if (args.count === true) return { blocks: [`Count of matching ${name} records: ${count}\n`], warnings }
  if (count === 0) return { blocks: [`No matching ${name} records found\n`], warnings }
  return { blocks: [toRecordsBlock(name, table.headers, table.cells())], warnings }
}

export const toRecordsBlock = (
  name: string,
  headers: TableBlock['headers'],
  rows: TableBlock['rows'],
): TableBlock => ({ title: `Matching ${name} records`, headers, rows })

/** Surrounds the content with the keys that every JSON result has. */
export function buildResultJson(
  content: object,
  { isTruncated = false, nextCursor }: Pick<ResultTable, 'isTruncated' | 'nextCursor'>,
  warnings: readonly QueryWarning[],
  freshness?: Freshness,
): object {
  return {
    ...warningsToJson(warnings),
    ...content,
    truncatedResult: isTruncated || nextCursor !== undefined,
    ...(nextCursor === undefined ? {} : { nextCursor }),
    ...(freshness && toFreshnessJson(freshness)),
  }
}

/** Each key appears only when it applies. `staleSeconds` is null if the replica has never synced. */
function toFreshnessJson({ health, at, unreadable = [] }: Freshness): object {
  const staleSeconds = health.markerTime > 0 ? (at - health.markerTime) / 1000 : null
  const tables = unreadable.map((table) => ({ hostname: table.hostname, ...toUnreadableTableJson(table) }))
  return {
    ...(isReplicaStale(health, at) ? { staleSeconds } : {}),
    ...(tables.length > 0 ? { unreadable: tables } : {}),
  }
}
