import type { Seen, ServerReport } from '../../../model/cluster/report.ts'
import { type Reason, reasons } from '../../../model/messages/controller-reasons.ts'
import { type Step, steps } from '../../../model/messages/progress.ts'

/** The servers of the list that did not answer. */
export function listAbsentServers(order: readonly string[], reports: readonly ServerReport[]): string[] {
  return order.filter((ip) => !reports.some((r) => r.ip === ip))
}

/**
 * What the servers of the list, but for those `absent`, are not agreed on yet; undefined if they run, agree
 * on the master, and know each other and nobody else.
 */
export function findConvergenceGap(
  reports: readonly ServerReport[],
  order: readonly string[],
  absent: readonly string[] = [],
): Reason | undefined {
  const members = order.flatMap((ip) => reports.filter((r) => r.ip === ip && r.desired?.formed))
  const missing = order.find((ip) => !absent.includes(ip) && !members.some((r) => r.ip === ip))
  if (missing !== undefined) return reasons.of('not-here-yet', { server: missing })
  const master = members.find((r) => r.redis?.role === 'master')
  if (!master) return reasons.of('no-master-yet')
  if (master.redis?.minReplicas !== 1) return reasons.of('not-settled', { server: master.ip })
  for (const report of members) {
    const lack = lackOf(report, master.ip, order, absent)
    if (lack) return lack
  }
  return undefined
}

function lackOf(
  { ip: server, desired, redis, sentinel }: ServerReport,
  master: string,
  order: readonly string[],
  absent: readonly string[],
): Reason | undefined {
  if (desired?.order.join() !== order.join()) return reasons.of('list-not-everywhere', { server })
  if (redis?.role !== 'master' && !(redis?.follows === master && redis.linkUp))
    return reasons.of('not-following', { server, master })
  if (!sentinel) return reasons.of('no-sentinel', { server })
  const { master: watches, others: sentinels, replicas } = sentinel
  if (watches !== master) return reasons.of('sentinel-elsewhere', { server, watches })
  const strangers = sentinel.knows.filter((ip) => !order.includes(ip))
  if (strangers.length > 0 || sentinels !== order.length - 1 || replicas < order.length - 1 - absent.length)
    return reasons.of('sentinel-knows', { server, sentinels, replicas, strangers })
  return sentinel.quorum ? undefined : reasons.of('sentinel-quorum', { server })
}

/**
 * Who is what after a change that is complete; of those that cannot be reached only that they will learn of
 * it.
 */
export function buildConvergedStep(
  reports: readonly ServerReport[],
  order: readonly string[],
  absent: readonly string[],
): Step {
  const master = reports.find((r) => r.redis?.role === 'master' && order.includes(r.ip))?.ip ?? 'nobody'
  const replicas = order.filter((ip) => ip !== master && !absent.includes(ip))
  return absent.length === 0
    ? steps.of('agreed', { master, replicas })
    : steps.of('agreed-but', { master, replicas, absent })
}

/**
 * Whether a new server has no such list yet: by its own word, or because it does not speak with the servers
 * that it was not told of. A member whom it believes may say otherwise; what cannot be reached may have it.
 */
export function isAwaitingServerList(
  newcomer: string,
  order: readonly string[],
  { peers, reports }: { peers: ReadonlyMap<string, Seen>; reports: readonly ServerReport[] },
): boolean {
  const seen = peers.get(newcomer)
  if (!seen || reports.some((r) => r.greets.includes(newcomer))) return false
  return 'report' in seen ? seen.report.desired?.order.join() !== order.join() : seen.stranger === true
}
