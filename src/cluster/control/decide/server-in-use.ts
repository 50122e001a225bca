/** A server that joins starts from a copy of another's store, so one whose own is in use must not join. */

import type { ServerReport } from '../../../protocol/cluster/server-report.ts'
import { type ControllerReason, controllerReasons } from '../../../protocol/messages/controller-reasons.ts'

/** Returns the cluster of which this server holds a member's copy, although it has lost its membership. */
function findCopiedCluster({ desired, redis, left }: ServerReport): string | undefined {
  const clusterId = desired?.clusterId || redis?.clusterId
  // The server that kept the data of a dissolved cluster has the original, and has written to it since.
  return clusterId && clusterId !== left?.clusterId ? clusterId : undefined
}

/** True if `joiner` has only an earlier state of the store that `keepers` have. */
function holdsCopyOf(joiner: ServerReport, keepers: readonly ServerReport[]): boolean {
  const copied = findCopiedCluster(joiner)
  return (
    copied !== undefined &&
    keepers.some(({ desired, redis }) => desired?.clusterId === copied || redis?.clusterId === copied)
  )
}

/**
 * Counts what would be lost if `joiner` replaced its store with that of `keepers`. Returns undefined for
 * nothing. Without keepers, only what is lost whatever they have counts.
 */
function countLosses(joiner: ServerReport, keepers: readonly ServerReport[]) {
  const { monitored, channels: own = [] } = joiner.redis ?? {}
  if (!monitored || holdsCopyOf(joiner, keepers)) return undefined
  if (keepers.length === 0 && findCopiedCluster(joiner) !== undefined) return undefined
  const readable = keepers.filter(({ redis }) => redis && !redis.loading)
  const kept = new Set(readable.flatMap(({ redis }) => redis?.channels ?? []))
  const channels = readable.length === 0 ? 0 : own.filter((id) => !kept.has(id)).length
  return monitored.hosts + monitored.devices + channels > 0 ? { ...monitored, channels } : undefined
}

/** Returns why the server must not join the cluster of `members`, if its store is known to be in use. */
export function findJoinRefusal(
  joiner: ServerReport,
  members: readonly ServerReport[],
): ControllerReason | undefined {
  const losses = countLosses(joiner, members)
  return losses && controllerReasons.create('server-in-use', { server: joiner.ip, ...losses })
}

/**
 * Returns why no cluster may be formed in this order, if a later server is known to be in use.
 * @param reports those of the listed servers that have responded
 */
export function findFormationRefusal(
  order: readonly string[],
  reports: readonly ServerReport[],
): ControllerReason | undefined {
  const listed = order.flatMap((ip) => reports.filter((report) => report.ip === ip))
  const findLoser = (first: string | undefined) => {
    const keepers = listed.filter(({ ip }) => ip === first)
    return listed
      .filter(({ ip }) => ip !== first)
      .flatMap((joiner) => {
        const losses = countLosses(joiner, keepers)
        return losses ? [{ server: joiner.ip, ...losses }] : []
      })[0]
  }
  const loser = findLoser(order[0])
  if (!loser) return undefined
  const first = listed.find(({ ip }) => !findLoser(ip))?.ip
  const better = first === undefined ? {} : { order: [first, ...order.filter((ip) => ip !== first)] }
  return controllerReasons.create('server-in-use', { ...loser, ...better })
}

/** Returns the server whose Redis must first load its data, to tell whether `joiner` would lose any. */
export function findUnreadStore(
  joiner: ServerReport,
  keepers: readonly ServerReport[],
): ControllerReason | undefined {
  if (holdsCopyOf(joiner, keepers)) return undefined
  const { monitored, channels = [] } = joiner.redis ?? {}
  const isComparable = channels.length === 0 || keepers.some(({ redis }) => redis && !redis.loading)
  const server = monitored ? (isComparable ? undefined : keepers[0]?.ip) : joiner.ip
  return server === undefined ? undefined : controllerReasons.create('store-unread', { server })
}

/** Returns why the server cannot join the cluster of `members` now. */
export const findJoinObstacle = (
  joiner: ServerReport,
  members: readonly ServerReport[],
): ControllerReason | undefined => findJoinRefusal(joiner, members) ?? findUnreadStore(joiner, members)

/** Returns why a server outside any cluster must refuse this list: it would cost a server its store. */
export function findListRefusal(
  order: readonly string[],
  mine: ServerReport,
  reports: readonly ServerReport[],
): ControllerReason | undefined {
  const members = reports.filter(
    ({ ip, desired }) => ip !== mine.ip && desired?.formed && desired.clusterId !== mine.left?.clusterId,
  )
  // Only a member, which has lost its disk, can be first in the list of an existing cluster.
  const isJoining = members.some(({ desired }) => order[0] !== mine.ip || desired?.order.includes(mine.ip))
  return isJoining ? findJoinRefusal(mine, members) : findFormationRefusal(order, reports)
}
