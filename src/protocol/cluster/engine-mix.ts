import { type HealthReason, healthReasons } from '../messages/health-reasons.ts'
import type { ServerStatus } from '../messages/server-status.ts'
import type { BlockedPath } from '../values/blocked-paths.ts'
import { canLoadFrom, type EngineReport, isSyncIncompatible } from '../values/engine.ts'

/** One row of `netq config ts show server`. */
export interface ServerSummary {
  readonly server: string
  readonly role: string
  readonly master: string
  readonly status: ServerStatus
  /** The servers that cannot use one of its ports. Absent if there are none. */
  readonly blockedPaths?: readonly BlockedPath[]
}

/**
 * Returns what the operator must do about the servers' engines: a warning with the order of steps if some
 * server could not sync from another, and advice for each failed sync that this does not explain.
 */
export function listEngineProblems(
  servers: readonly ServerSummary[],
  reports: ReadonlyMap<string, EngineReport>,
): HealthReason[] {
  const mix = findEngineMix(servers, reports)
  const unexplained = servers.filter(
    ({ server, master, status }) =>
      status.code === 'cannot-load-sync' && !isSyncIncompatible(reports.get(server), reports.get(master)),
  )
  return [
    ...(mix ? [mix] : []),
    ...unexplained.map(({ server }) => healthReasons.create('sync-failed', { server })),
  ]
}

function findEngineMix(
  servers: readonly ServerSummary[],
  reports: ReadonlyMap<string, EngineReport>,
): HealthReason | undefined {
  // Replicas that are already cut off come first. The master is last, because every engine can follow it.
  const rank = ({ role, status }: ServerSummary) =>
    status.code === 'cannot-load-sync' ? 0 : role === 'master' ? 2 : 1
  const known = servers
    .toSorted((a, b) => rank(a) - rank(b))
    .flatMap(({ server }) => {
      const engine = reports.get(server)?.redis?.engine
      return engine ? [{ server, engine }] : []
    })
  // If no engine loads all formats, as with Redis 8 and Valkey 9, the master's must stay: it has the data.
  const target = (known.findLast((a) => known.every((b) => canLoadFrom(a.engine, b.engine))) ?? known.at(-1))
    ?.engine
  if (!target) return undefined
  const upgrade = known.filter(({ engine }) => !canLoadFrom(engine, target) || !canLoadFrom(target, engine))
  return upgrade.length > 0 ? healthReasons.create('engines-mixed', { target, upgrade }) : undefined
}
