import type { ServerReport } from '../../../protocol/cluster/server-report.ts'
import { isCutOffReplica } from './blocked-paths.ts'
import { quorumSize, type ReportsByAddress } from './cluster-facts.ts'

/**
 * Lists the peers that must have a setting before the master reports it as saved, on top of a majority. A
 * failover normally promotes the replica with the newest data, but not one that has already chosen, or that
 * cannot see both replicas.
 * @param reports taken after a majority has confirmed the setting
 */
export function listRequiredCopies(master: ServerReport, reports: ReportsByAddress): string[] {
  const order = master.desired?.order ?? []
  const peers = order.filter((ip) => ip !== master.ip)
  const members = order.flatMap((ip) => reports.get(ip) ?? [])
  const doubters = members.filter(({ sentinel }) => sentinel?.master === master.ip && sentinel.masterDown)
  const isBeingReplaced =
    doubters.length >= quorumSize(order.length) || members.some((report) => knowsSuccessor(report, master))
  return peers.filter((ip) => isBeingReplaced || isCutOffReplica(ip, reports))
}

function knowsSuccessor({ ip, redis, sentinel }: ServerReport, master: ServerReport): boolean {
  const epoch = master.redis?.epoch ?? 0
  // A server that was just promoted still has its predecessor's epoch.
  if (ip !== master.ip && redis?.role === 'master' && redis.epoch >= epoch) return true
  if (!sentinel) return false
  // During a failover, Sentinel names the master that it replaces.
  return sentinel.master === master.ip ? sentinel.failover : !sentinel.failover && sentinel.epoch > epoch
}
