import type { ServerReport } from '../../../protocol/cluster/server-report.ts'
import { type EngineConflict, isSyncCompatible, isSyncIncompatible } from '../../../protocol/values/engine.ts'

/*
 * While the servers run different engines, the master should be one from which the others can load a full
 * sync. These rules only choose among servers with the same data. They never use the replica priority,
 * because Sentinel ranks it above the replication offset.
 */

/** Lists the servers that are known to be unable to load a full sync from `master`. */
export function listIncompatibleReplicas(
  master: ServerReport,
  reports: Iterable<ServerReport>,
): ServerReport[] {
  return [...reports].filter((report) => isSyncIncompatible(report, master))
}

/** Sorts candidates for master, first those that the most servers can sync from. Ties keep their order. */
export function sortByCompatibility(
  candidates: readonly ServerReport[],
  reports: readonly ServerReport[],
): ServerReport[] {
  const countIncompatible = (master: ServerReport) => listIncompatibleReplicas(master, reports).length
  return candidates.toSorted((a, b) => countIncompatible(a) - countIncompatible(b))
}

/**
 * Lists the servers that should be master instead of `master`: those with an older format, if no other server
 * can sync from it. Writes would stop once its replicas had restarted. One compatible replica is enough to
 * keep the role, so that the last server of an upgrade can step down. The role only moves to an older format,
 * so it cannot move back.
 */
export function listSaferMasters(master: ServerReport, reports: readonly ServerReport[]): ServerReport[] {
  const others = reports.filter(({ ip }) => ip !== master.ip)
  if (others.some((report) => isSyncCompatible(report, master))) return []
  const older = others.filter((report) => isSyncCompatible(master, report))
  return sortByCompatibility(older, reports)
}

/** Returns the facts of a message about a `replica` that is known to be incompatible with `master`. */
export const toEngineConflict = (replica: ServerReport, master: ServerReport): EngineConflict => ({
  server: replica.ip,
  engine: replica.redis!.engine!,
  master: master.ip,
  masterEngine: master.redis!.engine!,
})
