import { requireSelectedHosts } from '../../model/labels/selectors.ts'
import type { AgentRecord } from '../../model/queries/store-reader.ts'
import { isLabelSelector } from '../../text/net/node-selector.ts'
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
  return requireSelectedHosts(params.hostname!, nodes)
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
