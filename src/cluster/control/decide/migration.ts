import type { ServerReport } from '../../../protocol/cluster/server-report.ts'
import { PROTOCOL_VERSION } from '../../../protocol/core/version.ts'
import { controllerReasons } from '../../../protocol/messages/controller-reasons.ts'
import { type ReportsByAddress, toDecision } from './cluster-facts.ts'
import type { DeferredDecision } from './restore.ts'
import type { ControlDecision, ControlDecisionInput } from './types.ts'

const toReason = controllerReasons.create

/** A server that is silent for less may only be restarting, and then still run the previous release. */
const ABSENT_SERVER_WAIT_MS = 30_000

/** Lists the servers that run the previous release, which refuses a migrated store. */
export const listOutdatedServers = (reports: Iterable<ServerReport>): string[] =>
  [...reports].filter(({ protocol }) => protocol < PROTOCOL_VERSION).map(({ ip }) => ip)

/**
 * Decides whether the master migrates its store. That needs an upgraded replica, or nothing would confirm its
 * writes afterward. It also waits for a third server that runs the previous release: with a migrated store,
 * that one could take part in no failover.
 * @param order the members, which is only this server while HA is off
 */
export function decideMigration(
  { mine, self, memberAbsentMs = 0, isMigrationPaused }: ControlDecisionInput,
  members: ReportsByAddress,
  order: readonly string[],
): ControlDecision | DeferredDecision | undefined {
  if (!mine.redis!.isUnmigrated || mine.redis!.staged) return undefined
  const outdated = listOutdatedServers(order.flatMap((ip) => members.get(ip) ?? []))
  if (outdated.length > 0) return { wait: toReason('waiting-for-upgrade', { servers: outdated }) }
  const absent = order.filter((ip) => !members.has(ip))
  if (absent.length > 0 && memberAbsentMs < ABSENT_SERVER_WAIT_MS)
    return { wait: toReason('waiting-for-upgrade', { servers: absent }) }
  const others = order.filter((ip) => ip !== self)
  const isLinked = (ip: string) => members.get(ip)?.redis?.linkUp && members.get(ip)?.redis?.follows === self
  if (others.length > 0 && !others.some(isLinked))
    return { wait: toReason('waiting-for-upgrade', { servers: others }) }
  if (!isMigrationPaused) return toDecision({ do: 'migrate' }, 'migrating')
  const problem = mine.migrationProblem
  return { wait: problem === undefined ? toReason('migrating') : toReason('migration-failed', { problem }) }
}
