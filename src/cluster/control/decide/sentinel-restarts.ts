import {
  collectReports,
  findHighestEpoch,
  isFailoverInProgress,
  listRemovedServers,
  type ReportsByAddress,
  toDecision,
} from './cluster-facts.ts'
import type { ControlAction, ControlDecision, ControlDecisionInput } from './types.ts'

/** Minimum time between restarts for the same removed servers, which may announce themselves again. */
export const MIN_RESTART_INTERVAL_MS = 30_000
const MAX_RESTART_INTERVAL_MS = 3_600_000
/** Time that a Sentinel may disagree with the majority. Hello messages correct it within 2 s. */
const MAX_DISAGREEMENT_MS = 8000

/** Each restart costs a vote for some seconds, so the pause grows fourfold with each that did not help. */
function isRestartTooSoon({ sinceSentinelRestartMs, sentinelRestarts = 1 }: ControlDecisionInput): boolean {
  return (
    sinceSentinelRestartMs <
    Math.min(MAX_RESTART_INTERVAL_MS, MIN_RESTART_INTERVAL_MS * 4 ** (sentinelRestarts - 1))
  )
}

/**
 * Restarts a Sentinel that still knows removed servers, because it would count them toward its majority.
 * Servers restart one at a time, and only while the master is up and no failover is in progress.
 */
export function decideStaleSentinelRestart(
  view: ControlDecisionInput,
  members: ReportsByAddress,
  order: readonly string[],
  master: string | undefined,
): ControlDecision | undefined {
  const removedServers = listRemovedServers(members.get(view.self)?.sentinel, order)
  if (removedServers.length === 0 || master === undefined || members.get(master)?.redis?.role !== 'master')
    return undefined
  if (isFailoverInProgress(members) || [...members.values()].some((r) => r.sentinel?.masterDown))
    return undefined
  const isRepeat = removedServers.every((ip) => view.restartedFor.includes(ip))
  if (isRepeat && isRestartTooSoon(view)) return undefined
  // The restarted Sentinel takes its epoch from the store. With an older epoch, its peers would ignore it.
  if (view.mine.redis!.epoch < view.mine.sentinel!.epoch) return undefined
  if (
    order
      .slice(0, order.indexOf(view.self))
      .some((ip) => listRemovedServers(members.get(ip)?.sentinel, order).length > 0)
  )
    return undefined
  return toDecision({ do: 'stop-sentinel', removedServers }, 'strangers', { servers: removedServers })
}

/**
 * Restarts a Sentinel that keeps monitoring a different master than the majority. Sentinel adopts only a
 * higher epoch, so one that was started during a second failover with the same epoch would monitor the old
 * master forever.
 */
export function decideDisagreeingSentinelRestart(
  view: ControlDecisionInput,
  members: ReportsByAddress,
  sentinelMaster: string | undefined,
): ControlDecision | undefined {
  const { sentinel } = view.mine
  if (!sentinel || sentinelMaster === undefined || sentinel.master === sentinelMaster) return undefined
  if (view.sentinelDisagreesMs < MAX_DISAGREEMENT_MS || sentinel.tilt || isFailoverInProgress(members))
    return undefined
  // Ignore the local Sentinel's master-down flag, which refers to the old master.
  const isMasterDown = [...members.values()].some((r) => r.ip !== view.self && r.sentinel?.masterDown)
  if (isMasterDown || members.get(sentinelMaster)?.redis?.role !== 'master') return undefined
  if (isRestartTooSoon(view)) return undefined
  return toDecision({ do: 'stop-sentinel' }, 'sentinel-astray', {
    watches: sentinel.master,
    master: sentinelMaster,
  })
}

/** Returns the action that starts the local Sentinel for this master. */
export function toStartSentinelAction(reports: ReportsByAddress, master: string): ControlAction {
  // Sentinels with different masters in one epoch never converge, so a disagreement needs a new epoch.
  const disputed = [...reports.values()].some((r) => r.sentinel && r.sentinel.master !== master)
  return { do: 'start-sentinel', master, epoch: findHighestEpoch(reports) + (disputed ? 1 : 0) }
}

/**
 * Sentinels start last, on the master or a linked replica. The first one waits until every reachable server
 * that can sync is an online replica, so that none starts with an incomplete topology.
 */
export function isReadyForSentinel(
  view: ControlDecisionInput,
  members: ReportsByAddress,
  master: string,
): boolean {
  const isFirst = ![...members.values()].some((r) => r.sentinel)
  const online = members.get(master)?.redis?.replicas.length ?? 0
  const expected = [...collectReports(view).values()].filter((r) => !r.redis?.syncFailed && !r.damage)
  const needed = isFirst ? Math.max(1, expected.length - 1) : 1
  return (view.self === master || view.mine.redis!.linkUp) && online >= needed
}
