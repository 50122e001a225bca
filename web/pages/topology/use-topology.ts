import { formatIsoSeconds } from '../../../src/text/parse/time.ts'
import { type FetchError, fetchConsoleJson, type PollState, usePolling } from '../../lib/api.ts'
import { buildUrl } from '../../lib/router.ts'
import { type ApiResponse, getResponseRows, getResponseTime, getResponseWarnings } from '../../lib/rows.ts'
import { buildTopologyGraph, type TopologyGraph } from './graph.ts'

/** How often the network is looked at, and how long an answer may take, in milliseconds. */
const POLL_INTERVAL_MS = 10_000
const REQUEST_TIMEOUT_MS = 30_000
/** What was does not change. */
const NEVER_MS = 2 ** 31 - 1
/** How long an answer of a past that was behind, or refused, is kept. */
const INCOMPLETE_HISTORY_TTL_MS = 120_000
/** For a day a cable that broke is drawn: LLDP forgets who was at its other end. */
const DAY_MS = 86_400_000

export interface TopologyData {
  readonly graph: TopologyGraph
  readonly warnings: readonly string[]
  /** Who was heard by LLDP and is not any more, by the rows for which that was asked. */
  readonly lost: { readonly lldpKey: string; readonly changes: ApiResponse; readonly expiresAt: number }
}

/** Who is wired to whom, now or at the moment of the page. It is made of questions that everybody can ask. */
export function useTopology(around: string | undefined): PollState<TopologyData> {
  const intervalMs = around === undefined ? POLL_INTERVAL_MS : NEVER_MS
  return usePolling(`wiring ${around ?? ''}`, intervalMs, REQUEST_TIMEOUT_MS, (previous) =>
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
  // Where there is no blueprint it judges nothing; where it cannot be made the rest is known all the same.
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
 * It is asked again when the neighbours are others, and once more after that: the past learns of a broken
 * cable a moment later than the rows of now.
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
  return { lldpKey: lldpKey, changes, expiresAt: previous?.lldpKey === lldpKey ? expiresAt : 0 }
}

/** What became of the neighbours lately. Where that cannot be known, the answer has a note only. */
async function fetchLldpChanges(response: ApiResponse): Promise<ApiResponse> {
  const until = getResponseTime(response)
  const range =
    until === undefined
      ? { between: '1d', and: 'now' }
      : { between: formatIsoSeconds(until - DAY_MS), and: formatIsoSeconds(until) }
  const url = buildUrl('/api/v1/lldp', { changes: 'true', ...range }, '')
  return fetchConsoleJson<ApiResponse>(url, {}, REQUEST_TIMEOUT_MS).then(
    // That it tells of changes is no news to who looks at a picture.
    ({ notes: allNotes = [], ...response }) => ({
      ...response,
      notes: allNotes.filter(({ code }) => code !== 'changes'),
    }),
    ({ message }: FetchError) => ({
      notes: [{ code: 'no-changes', sentence: `Links that failed earlier are not shown. ${message}` }],
    }),
  )
}
