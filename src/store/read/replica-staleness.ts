import { truncatePrintable } from '../../base/text/format/table.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import { isReplicaStale, MASTER_HEARTBEAT_STALE_MS } from '../../protocol/core/heartbeat-timing.ts'
import { type ChangeLoss, OPEN_LOSS_END } from '../../protocol/core/lost-changes.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import type { StoreHealth } from '../../protocol/read-model.ts'
import type { Table } from '../../tables/core/table.ts'
import { getTableTitle } from '../../tables/index.ts'

type ReplicaState = Pick<StoreHealth, 'isMaster' | 'markerTime' | 'past' | 'isDrill'>

type HostFilter = (hostname: string) => boolean

const MAX_LISTED_LOSSES = 5

/**
 * Builds the warnings about the local replica and its clock that accompany a query result.
 * @param matchesHost selects the hosts that the result is based on; the default is all
 */
export function buildReplicaWarnings(
  replica: ReplicaState,
  now: number,
  matchesHost?: HostFilter,
): QueryWarning[] {
  const historyWarnings = replica.past ? buildHistoryWarnings(replica.past) : []
  return [
    ...(replica.isDrill ? [queryWarnings.create('drill')] : []),
    ...historyWarnings,
    ...buildLossWarnings(replica.past?.losses ?? [], matchesHost),
    ...buildStalenessWarnings(replica, now),
  ]
}

/** Omits the losses that are confined to a table other than these. */
export function selectLosses(losses: readonly ChangeLoss[], tables: readonly Table[]): ChangeLoss[] {
  const titles = tables.map(({ name }) => getTableTitle(name))
  return losses.filter(({ table }) => table === undefined || titles.includes(table))
}

/** Builds the warning, if any, that changes of the matching hosts were lost. */
export function buildLossWarnings(
  losses: readonly ChangeLoss[],
  matchesHost: HostFilter = () => true,
): QueryWarning[] {
  const matching = losses.filter(({ hostname }) => matchesHost(hostname))
  if (matching.length === 0) return []
  const hosts = matching.slice(0, MAX_LISTED_LOSSES).map(({ hostname, table, from, until, reason }) => ({
    hostname,
    ...(table !== undefined && { table }),
    from: new Date(from).toISOString(),
    ...(until !== OPEN_LOSS_END && { until: new Date(until).toISOString() }),
    why: truncatePrintable(reason),
  }))
  return [queryWarnings.create('changes-lost', { hosts, more: matching.length - hosts.length })]
}

function buildHistoryWarnings({ at, server, gap }: NonNullable<ReplicaState['past']>): QueryWarning[] {
  const asOf = queryWarnings.create('as-of', { time: formatIsoSeconds(at), server })
  if (!gap) return [asOf]
  const from = formatIsoSeconds(gap.from)
  const until = formatIsoSeconds(gap.until)
  return [asOf, queryWarnings.create('past-unknown', { from, until, why: gap.why })]
}

/** Builds the warning, if any, that the local replica is not up to date at `now`. */
export function buildStalenessWarnings(replica: ReplicaState, now: number): QueryWarning[] {
  const seconds = (now - replica.markerTime) / 1000
  if (replica.isMaster && isReplicaStale(replica, now))
    return [queryWarnings.create('no-writes', replica.markerTime > 0 ? { seconds } : {})]
  if (replica.markerTime <= 0) return [queryWarnings.create('no-copy')]
  if (isReplicaStale(replica, now))
    return [queryWarnings.create('stale', { seconds, ...(replica.past ? { ofPast: true } : {}) })]
  if (replica.markerTime - now > MASTER_HEARTBEAT_STALE_MS)
    return [queryWarnings.create('clock-behind', { seconds: -seconds })]
  return []
}
