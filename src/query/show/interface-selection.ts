import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { isReplicaStale } from '../../protocol/core/heartbeat-timing.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import type { AgentRecord } from '../../protocol/read-model.ts'
import type { InterfaceFilter, InterfaceKey, SampleTimeRange } from '../../stats/sample-archive.ts'
import { buildReplicaWarnings } from '../../store/read/replica-staleness.ts'
import { createNameFilter } from '../../tables/core/filters.ts'
import { linkTable } from '../../tables/link/link.ts'
import {
  buildUnknownHostWarnings,
  createHostFilter,
  type QueryDataSources,
  type QueryParams,
} from '../core/handler.ts'
import { buildLagWarnings, readLossWarnings, readStatistics } from '../core/interface-usage.ts'
import { buildNotFoundWarnings } from '../core/not-found-warnings.ts'

/** Reads the statistics of the interfaces that a query selects, in order and with their warnings. */
export async function readSelectedInterfaces<T extends InterfaceKey>(
  { hostname, selectedHosts, args }: QueryParams,
  { store, statistics, history }: QueryDataSources,
  range: SampleTimeRange,
  now: number,
  read: (filter: InterfaceFilter) => Promise<T[]>,
): Promise<{ items: T[]; warnings: QueryWarning[] }> {
  const [agents, health] = await Promise.all([
    store.agents(createHostFilter({ hostname, selectedHosts })),
    store.health(),
  ])
  const streamEnd = await store.statsEnd()
  const hostnames = agents.map((agent) => agent.hostname)
  const filter = {
    hostnames,
    ...(args.interface === undefined ? {} : { matchesInterface: createNameFilter(args, 'interface') }),
  }
  const { items, storedUntil } = await readStatistics(statistics, () => read(filter))
  items.sort((a, b) => naturalCompare(a.hostname, b.hostname) || naturalCompare(a.interface, b.interface))
  // An interface without samples still exists if the link table has it. Only its name counts, because
  // the filter of `show interfaces` takes other arguments.
  const links = { table: linkTable, spec: { ...linkTable.shows[0]!, filter: () => () => false } }
  const notFound = items.length > 0 ? [] : await buildNotFoundWarnings(links, args, store, hostnames)
  const warnings = [
    ...buildReplicaWarnings(health, now),
    ...(isReplicaStale(health, now) ? [] : buildLagWarnings(streamEnd, storedUntil)),
    ...readLossWarnings(history, range, hostnames, now),
    ...notFound,
    ...buildStatsAgentWarnings(agents, hostname),
  ]
  return { items, warnings }
}

function buildStatsAgentWarnings(
  agents: readonly AgentRecord[],
  pattern: string | undefined,
): QueryWarning[] {
  const notFound = buildUnknownHostWarnings(agents, pattern)
  if (notFound.length > 0 || agents.some(({ info }) => info.stats === true)) return notFound
  return [queryWarnings.create('statistics-off', pattern === undefined ? {} : { hostname: pattern })]
}
