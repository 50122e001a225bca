import { controllerReasons } from '../../../model/messages/controller-reasons.ts'
import { isFailoverInProgress, type ReportsByAddress } from './cluster-facts.ts'
import type { ControlDecision, ControlView } from './types.ts'

/** When a member's Sentinel is started, and when it is restarted: the part of the decision about it. */

/**
 * For the same strangers a Sentinel is restarted at most this often, in milliseconds: they may name
 * themselves again.
 */
const MIN_RESTART_INTERVAL_MS = 30_000
/**
 * For how long a Sentinel may watch another master than the others do, in milliseconds: it is told every 2 s,
 * and learns at the first word.
 */
const MAX_DISAGREEMENT_MS = 8000

/**
 * A Sentinel that knows servers of a former list would count them for its majority. It is restarted with
 * the list of now; one server after the other, and only while the master is up and no failover is going on.
 */
export function decideStaleSentinelRestart(
  view: ControlView,
  members: ReportsByAddress,
  order: readonly string[],
  master: string | undefined,
): ControlDecision | undefined {
  const stale = (ip: string) =>
    members.get(ip)?.sentinel?.knows.filter((known) => !order.includes(known)) ?? []
  const strangers = stale(view.self)
  if (strangers.length === 0 || master === undefined || members.get(master)?.redis?.role !== 'master')
    return undefined
  if (isFailoverInProgress(members) || [...members.values()].some((r) => r.sentinel?.masterDown))
    return undefined
  const isRepeat = strangers.every((ip) => view.restartedFor.includes(ip))
  if (isRepeat && view.sinceSentinelRestartMs < MIN_RESTART_INTERVAL_MS) return undefined
  // Its epoch is taken from the store when it starts again: an older one would name a master that nobody
  // believes.
  if (view.mine.redis!.epoch < view.mine.sentinel!.epoch) return undefined
  if (order.slice(0, order.indexOf(view.self)).some((ip) => stale(ip).length > 0)) return undefined
  return {
    action: { do: 'stop-sentinel', removedServers: strangers },
    reason: controllerReasons.create('strangers', { servers: strangers }),
  }
}

/**
 * A Sentinel follows a newer epoch only. Two failovers had the same one, where it was started for the first
 * while the second began: it watched the former master for ever, as a master that is down, and was no help to
 * anybody (seen in 2 of 4 whole test runs on a loaded machine). It is restarted, with the master and the
 * epoch of the others.
 */
export function decideDisagreeingSentinelRestart(
  view: ControlView,
  members: ReportsByAddress,
  named: string | undefined,
): ControlDecision | undefined {
  const { sentinel } = view.mine
  if (!sentinel || named === undefined || sentinel.master === named) return undefined
  if (view.sentinelDisagreesMs < MAX_DISAGREEMENT_MS || sentinel.tilt || isFailoverInProgress(members))
    return undefined
  // It says itself that its own master is down, which is none any more: what the others say counts.
  const isMasterDown = [...members.values()].some((r) => r.ip !== view.self && r.sentinel?.masterDown)
  if (isMasterDown || members.get(named)?.redis?.role !== 'master') return undefined
  if (view.sinceSentinelRestartMs < MIN_RESTART_INTERVAL_MS) return undefined
  return {
    action: { do: 'stop-sentinel' },
    reason: controllerReasons.create('sentinel-astray', { watches: sentinel.master, master: named }),
  }
}

/**
 * Sentinels start last, on a server that is the master or linked to it: the first of them when every
 * reachable server is online as a replica, so that none begins with an incomplete picture.
 */
export function isReadyForSentinel(
  view: ControlView,
  members: ReportsByAddress,
  reachable: number,
  master: string,
): boolean {
  const isFirst = ![...members.values()].some((r) => r.sentinel)
  const online = members.get(master)?.redis?.replicas.length ?? 0
  return (
    (view.self === master || view.mine.redis!.linkUp) && online >= (isFirst ? Math.max(1, reachable - 1) : 1)
  )
}
