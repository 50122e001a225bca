import type { ServerReport } from '../../../protocol/cluster/server-report.ts'
import { isSyncIncompatible } from '../../../protocol/values/engine.ts'
import { type ReportsByAddress, toDecision } from './cluster-facts.ts'
import type { ControlDecision, ControlDecisionInput } from './types.ts'

/**
 * Restarts services that run with another release's settings, and corrects the INFO period of a Sentinel that
 * cts-auth did not start. Restarts happen one server at a time and only while all servers are healthy, so an
 * upgrade causes no failover and loses no write. A master's Redis keeps running until it becomes a replica,
 * and a replica's until it can load the full sync that follows a restart. A replica that has lost its
 * data directory restarts in the same way, because it cannot write its files again.
 */
export function decideRollingRestart(
  { mine, self }: ControlDecisionInput,
  members: ReportsByAddress,
  order: readonly string[],
): ControlDecision | undefined {
  if (mine.sentinel?.slow) return toDecision({ do: 'tune-sentinel' }, 'sentinel-slow')
  const findDueService = (ip: string) => {
    const report = members.get(ip)
    if (report?.outdated?.includes('sentinel')) return 'sentinel'
    if (report?.redis?.role !== 'replica') return undefined
    if (!report.outdated?.includes('redis') && !hasLostDirectory(report)) return undefined
    return isSyncIncompatible(report, members.get(report.redis.follows ?? '')) ? undefined : 'redis'
  }
  const service = findDueService(self)
  if (service === undefined || order.find((ip) => findDueService(ip) !== undefined) !== self) return undefined
  if (!order.every((ip) => isHealthy(members, order, ip))) return undefined
  if (service === 'redis' && hasLostDirectory(mine)) return toDecision({ do: 'stop-redis' }, 'directory-gone')
  const action = service === 'redis' ? 'stop-redis' : 'stop-sentinel'
  return toDecision({ do: action }, 'settings-outdated', { service })
}

const hasLostDirectory = ({ redis, unsaved }: ServerReport) => redis?.isDirectoryGone && unsaved?.needsRewrite

export function isHealthy(members: ReportsByAddress, order: readonly string[], ip: string): boolean {
  const { redis, sentinel } = members.get(ip) ?? {}
  if (!redis || redis.loading || redis.staged || !sentinel?.quorum) return false
  if (sentinel.failover || sentinel.masterDown || sentinel.tilt) return false
  return redis.role === 'master' ? redis.replicas.length === order.length - 1 : redis.linkUp
}
