import { listRemovedServers } from '../../cluster/control/decide/cluster-facts.ts'
import type { PeerPollResult, ServerReport } from '../../protocol/cluster/server-report.ts'
import { type ControllerReason, controllerReasons } from '../../protocol/messages/controller-reasons.ts'
import { type ProgressStep, progressSteps } from '../../protocol/messages/progress.ts'

/** Lists the servers that sent no report. */
export function listAbsentServers(order: readonly string[], reports: readonly ServerReport[]): string[] {
  return order.filter((ip) => !reports.some((r) => r.ip === ip))
}

/**
 * Finds the first reason why the listed servers, except the `absent` ones, have not converged. Returns
 * undefined if all are running, agree on the master, and know exactly each other.
 */
export function findNonConvergenceReason(
  reports: readonly ServerReport[],
  order: readonly string[],
  absent: readonly string[] = [],
): ControllerReason | undefined {
  const members = order.flatMap((ip) => reports.filter((r) => r.ip === ip && r.desired?.formed))
  const missing = order.find((ip) => !absent.includes(ip) && !members.some((r) => r.ip === ip))
  if (missing !== undefined) return controllerReasons.create('not-here-yet', { server: missing })
  const master = members.find((r) => r.redis?.role === 'master')
  if (!master) return controllerReasons.create('no-master-yet')
  if (master.redis?.minReplicas !== 1) return controllerReasons.create('not-settled', { server: master.ip })
  for (const report of members) {
    const gap = findServerGap(report, master.ip, order, absent)
    if (gap) return gap
  }
  return undefined
}

function findServerGap(
  { ip: server, desired, redis, sentinel }: ServerReport,
  master: string,
  order: readonly string[],
  absent: readonly string[],
): ControllerReason | undefined {
  if (desired?.order.join() !== order.join())
    return controllerReasons.create('list-not-everywhere', { server })
  if (redis?.role !== 'master' && !(redis?.follows === master && redis.linkUp))
    return controllerReasons.create('not-following', { server, master })
  if (!sentinel) return controllerReasons.create('no-sentinel', { server })
  const { master: watches, others: sentinels, replicas } = sentinel
  if (watches !== master) return controllerReasons.create('sentinel-elsewhere', { server, watches })
  const strangers = listRemovedServers(sentinel, order)
  if (strangers.length > 0 || sentinels !== order.length - 1 || replicas < order.length - 1 - absent.length)
    return controllerReasons.create('sentinel-knows', { server, sentinels, replicas, strangers })
  return sentinel.quorum ? undefined : controllerReasons.create('sentinel-quorum', { server })
}

/** Builds the final step of a completed change: the master, the replicas, and the servers yet to catch up. */
export function buildConvergedProgressStep(
  reports: readonly ServerReport[],
  order: readonly string[],
  absent: readonly string[],
): ProgressStep {
  const master = reports.find((r) => r.redis?.role === 'master' && order.includes(r.ip))?.ip ?? 'nobody'
  const replicas = order.filter((ip) => ip !== master && !absent.includes(ip))
  return absent.length === 0
    ? progressSteps.create('agreed', { master, replicas })
    : progressSteps.create('agreed-but', { master, replicas, absent })
}

/**
 * Checks whether a joining server still lacks the server list: it reports a different one, or it rejects this
 * server as unknown. Returns false if it is unreachable, or if it already talks to another member.
 */
export function isAwaitingServerList(
  joiningServer: string,
  order: readonly string[],
  { peers, reports }: { peers: ReadonlyMap<string, PeerPollResult>; reports: readonly ServerReport[] },
): boolean {
  const probe = peers.get(joiningServer)
  if (!probe || reports.some((r) => r.greets.includes(joiningServer))) return false
  return 'report' in probe ? probe.report.desired?.order.join() !== order.join() : probe.stranger === true
}
