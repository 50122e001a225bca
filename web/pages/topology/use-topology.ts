import { toRestPath } from '../../../src/protocol/query/routes.ts'
import type { FullTopology, SummarizedTopology } from '../../../src/protocol/query/topology.ts'
import { fetchConsoleJson, type PollState, usePolling } from '../../lib/api.ts'
import { type ApiResponse, getResponseWarnings } from '../../lib/api-rows.ts'
import { buildUrl } from '../../lib/router.ts'
import { type MapGraph, toGraph } from './graph.ts'

const POLL_INTERVAL_MS = 10_000
const PENDING_POLL_INTERVAL_MS = 2000
const REQUEST_TIMEOUT_MS = 60_000
/** Historical data does not change, so a complete result gets the longest possible timer. */
const NEVER_MS = 2 ** 31 - 1
/** Above the sum of the poll interval and the longest time for which the server caches the state. */
const STALE_AFTER_MS = 40_000

type WithWarnings<T> = T & { readonly warnings: readonly string[] }

export interface TopologyPoll<T> extends PollState<WithWarnings<T>> {
  /** True if the data may be outdated. `ageMs` includes its time in the server's cache. */
  readonly isStale: boolean
}

const getLiveIntervalMs = (data: Pick<FullTopology, 'pending'> | undefined): number =>
  data?.pending.length ? PENDING_POLL_INTERVAL_MS : POLL_INTERVAL_MS
const getPastIntervalMs: typeof getLiveIntervalMs = (data) =>
  data?.pending.length === 0 ? NEVER_MS : getLiveIntervalMs(data)

function useTopologyQuery<Json extends FullTopology | SummarizedTopology, Extra>(
  params: Readonly<Record<string, string>>,
  around: string | undefined,
  derive: (json: Json) => Extra,
): TopologyPoll<Json & Extra> {
  const url = buildUrl(toRestPath('topology'), params, around ?? '')
  const isLive = around === undefined
  const load = async () => {
    const json = await fetchConsoleJson<Json & ApiResponse>(url, {}, REQUEST_TIMEOUT_MS)
    // The pages show in their own way that parts are pending.
    const notes = (json.notes ?? []).filter(({ code }) => code !== 'topology-pending')
    return { ...json, ...derive(json), warnings: getResponseWarnings({ notes }) }
  }
  const poll = usePolling(url, isLive ? getLiveIntervalMs : getPastIntervalMs, REQUEST_TIMEOUT_MS, load)
  const ageMs = poll.ageMs + 1000 * (poll.data?.ageSeconds ?? 0)
  return { ...poll, ageMs, isStale: isLive && (poll.error !== undefined || ageMs > STALE_AFTER_MS) }
}

/**
 * Loads the nodes and links, for now or the selected time.
 * @param hostname loads only this host and its neighbors
 */
export function useTopology(
  around: string | undefined,
  hostname = '',
): TopologyPoll<FullTopology & { readonly graph: MapGraph }> {
  return useTopologyQuery({ hostname }, around, (json: FullTopology) => ({ graph: toGraph(json) }))
}

export type TopologySummaryPoll = TopologyPoll<SummarizedTopology>

/** Loads the overview's map and links: a few kilobytes, whatever the network's size. */
export function useTopologySummary(around: string | undefined): TopologySummaryPoll {
  return useTopologyQuery({ summary: 'true' }, around, (_: SummarizedTopology) => ({}))
}
