import { formatIsoSeconds } from '../../../src/text/parse/time.ts'
import { type FetchError, fetchConsoleJson, type PollState, usePolling } from '../../lib/api.ts'
import {
  type ApiResponse,
  getResponseRows,
  getResponseTime,
  getResponseWarnings,
} from '../../lib/api-rows.ts'
import { buildUrl } from '../../lib/router.ts'
import { buildTopologyGraph, type TopologyGraph } from './graph.ts'

const POLL_INTERVAL_MS = 10_000
const REQUEST_TIMEOUT_MS = 30_000
/** Historical data does not change, so it is polled with the longest possible timer. */
const NEVER_MS = 2 ** 31 - 1
/** Cache lifetime of an LLDP history response that was stale or failed. */
const INCOMPLETE_HISTORY_TTL_MS = 120_000
/** A failed cable is drawn for one day, from history, after LLDP has dropped its neighbor. */
const DAY_MS = 86_400_000

export interface TopologyData {
  readonly graph: TopologyGraph
  readonly warnings: readonly string[]
  /** Cached LLDP changes, valid for the LLDP rows in `lldpKey`. */
  readonly lost: { readonly lldpKey: string; readonly changes: ApiResponse; readonly expiresAt: number }
}

/** Loads the topology for now or the selected time, using only public REST queries. */
export function useTopology(around: string | undefined): PollState<TopologyData> {
  const intervalMs = around === undefined ? POLL_INTERVAL_MS : NEVER_MS
  return usePolling(`topology ${around ?? ''}`, intervalMs, REQUEST_TIMEOUT_MS, (previous) =>
    fetchTopology(around, previous),
  )
}

async function fetchTopology(
  around: string | undefined,
  previous: TopologyData | undefined,
): Promise<TopologyData> {
  const fetchQuery = (queryName: string, params = {}) =>
    fetchConsoleJson<ApiResponse>(
      buildUrl(`/api/v1/${queryName}`, params, around ?? ''),
      {},
      REQUEST_TIMEOUT_MS,
    )
  // Without a blueprint the check is empty. If it fails, the rest of the topology is still shown.
  const blueprint = fetchQuery('check-topology').catch(
    ({ message }: FetchError): ApiResponse => ({
      notes: [
        { code: 'not-compared', sentence: `Links could not be compared with the blueprint. ${message}` },
      ],
    }),
  )
  const responses = await Promise.all([
    fetchQuery('agents'),
    fetchQuery('lldp'),
    fetchQuery('interfaces', { state: 'down' }),
    fetchQuery('bgp'),
  ])
  const [agents, lldp, down, bgp] = responses
  const lost = await fetchLostNeighbors(lldp, previous?.lost)
  const blueprintWarnings = {
    notes: ((await blueprint).notes ?? []).filter(({ code }) => code === 'not-compared'),
  }
  const warnings = [...responses, lost.changes, blueprintWarnings].flatMap((response) =>
    getResponseWarnings(response, around),
  )
  return {
    graph: buildTopologyGraph({
      agents: getResponseRows(agents, 'agents'),
      lldp: getResponseRows(lldp, 'lldp'),
      changes: getResponseRows(lost.changes, 'lldp'),
      down: getResponseRows(down, 'link'),
      bgp: getResponseRows(bgp, 'bgp'),
      misplaced: getResponseRows(await blueprint, 'failedNodes'),
    }),
    warnings: [...new Set(warnings)],
    lost,
  }
}

/**
 * Refetches when the LLDP rows change, and once more on the next poll, because history records a lost
 * neighbor slightly later than the live state does.
 */
async function fetchLostNeighbors(
  lldp: ApiResponse,
  previous: TopologyData['lost'] | undefined,
): Promise<TopologyData['lost']> {
  const lldpKey = JSON.stringify(lldp.lldp)
  if (previous?.lldpKey === lldpKey && Date.now() < previous.expiresAt) return previous
  const changes = await fetchLldpChanges(lldp)
  const isComplete = !changes.notes?.some(({ code }) => code === 'stale' || code === 'no-changes')
  const expiresAt = isComplete ? Number.POSITIVE_INFINITY : Date.now() + INCOMPLETE_HISTORY_TTL_MS
  return { lldpKey, changes, expiresAt: previous?.lldpKey === lldpKey ? expiresAt : 0 }
}

/** Fetches the LLDP changes of the preceding day. On failure, returns a response with only a warning. */
async function fetchLldpChanges(response: ApiResponse): Promise<ApiResponse> {
  const until = getResponseTime(response)
  const range =
    until === undefined
      ? { between: '1d', and: 'now' }
      : { between: formatIsoSeconds(until - DAY_MS), and: formatIsoSeconds(until) }
  const url = buildUrl('/api/v1/lldp', { changes: 'true', ...range }, '')
  return fetchConsoleJson<ApiResponse>(url, {}, REQUEST_TIMEOUT_MS).then(
    // The warning that these rows are changes is irrelevant to the diagram.
    ({ notes: allNotes = [], ...response }) => ({
      ...response,
      notes: allNotes.filter(({ code }) => code !== 'changes'),
    }),
    ({ message }: FetchError) => ({
      notes: [{ code: 'no-changes', sentence: `Previously failed links are not shown. ${message}` }],
    }),
  )
}
