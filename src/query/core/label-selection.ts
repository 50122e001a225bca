import { findSelectorProblem, isLabelSelector, type LabeledNode } from '../../base/text/net/node-selector.ts'
import { formatWarnings } from '../../protocol/messages/query-warnings.ts'
import type { AgentRecord } from '../../protocol/read-model.ts'
import { requireSelectedHosts } from '../../settings/labels/selectors.ts'
import { buildStalenessWarnings } from '../../store/read/replica-staleness.ts'
import type { QueryDataSources, QueryParams } from './handler.ts'
import { parseTimeRange } from './time-range.ts'

/**
 * Returns the hosts that the query's label selector selects, or undefined if it has none. Throws an API error
 * if it selects no node, because an empty result would read as "nothing is wrong".
 */
export async function resolveSelector(
  params: QueryParams,
  sources: QueryDataSources,
  at: number,
): Promise<ReadonlySet<string> | undefined> {
  if (!isLabelSelector(params.hostname)) return undefined
  const nodes = [...(await sources.store.agents()), ...(await readAgentsOfRange(params, sources, at))]
  return selectLabeledHosts(params, nodes, sources, at)
}

/**
 * Applies the label selector of a query. A cluster that merges sites leaves out a site without such a node,
 * so a server with stale data tells it that it is unavailable instead.
 */
export async function selectLabeledHosts(
  { hostname, forSite }: QueryParams,
  nodes: readonly LabeledNode[],
  { store }: Pick<QueryDataSources, 'store'>,
  at: number,
): Promise<Set<string>> {
  try {
    return requireSelectedHosts(hostname!, nodes)
  } catch (error) {
    if (!forSite || findSelectorProblem(hostname!)) throw error
    const stale = buildStalenessWarnings(await store.health(), at).filter(
      ({ code }) => code !== 'clock-behind',
    )
    throw stale.length > 0 ? new Error(formatWarnings(stale)) : error
  }
}

/** Reads the agents at both ends of the query's time range: a node may be relabeled or gone by now. */
async function readAgentsOfRange(
  { args }: QueryParams,
  { history }: QueryDataSources,
  now: number,
): Promise<AgentRecord[]> {
  try {
    const start = args['text-time']
    // `diff` ends now by default.
    const range = start && parseTimeRange({ args: { 'text-endtime': 'now', ...args } }, now)
    if (!range) return []
    const { from, store } = history.openRange({ from: range.from, to: Math.min(range.to, now) }, now)
    return [...(await history.openAt(from, now).agents()), ...(await store.agents())]
  } catch {
    // The handler reports an invalid range or a missing history, unless it needs none, as for statistics.
    return []
  }
}
