import type { ServerReport } from '../../../contracts/cluster/server-report.ts'
import { controllerReasons } from '../../../contracts/messages/controller-reasons.ts'
import { formatAge } from '../../../text/format/duration.ts'
import { stripPeriod } from '../../../text/format/plurals-and-periods.ts'
import type { ClusterKeyStatus } from '../decide/key-rotation.ts'

/** Formats the line `Cluster key` of `show server <ip>`: that server's key, and any pending rotation. */
export function formatClusterKey(
  { clusterKey }: ServerReport,
  status: ClusterKeyStatus | undefined,
  now: number,
): string {
  if (!clusterKey) return "the cluster's first; this server's release cannot rotate it"
  const { id, at } = clusterKey
  const age = at === undefined ? 'never rotated' : `rotated ${formatAge(Math.max(0, now - at))} ago`
  return `${id}, ${age}${status && status.state !== 'current' ? `; ${formatPendingRotation(status)}` : ''}`
}

/** Formats the footer of `show server`. Returns '' unless a rotation is held up. */
export const formatRotationFooter = (status: ClusterKeyStatus | undefined): string =>
  status?.waitsFor ? `\nCluster key: ${stripPeriod(formatPendingRotation(status))}.\n` : ''

function formatPendingRotation({ state, exposedTo, waitsFor }: ClusterKeyStatus): string {
  const exposure = exposedTo.length > 0 ? ` (still known to the former ${exposedTo.join(' and ')})` : ''
  const wait = waitsFor ? `; ${controllerReasons.format(waitsFor)}` : ''
  return `rotation ${state === 'due' ? 'due' : 'in progress'}${exposure}${wait}`
}

/** Returns the JSON key `clusterKey` of `show server`. Times are in seconds. */
export function toClusterKeyJson(status: ClusterKeyStatus | undefined, now: number): object | null {
  if (!status) return null
  const { state, key, exposedTo, waitsFor } = status
  return {
    id: key.id,
    state,
    rotations: key.serial,
    rotatedAt: key.at === undefined ? null : key.at / 1000,
    ageSeconds: key.at === undefined ? null : Math.max(0, now - key.at) / 1000,
    exposedTo,
    waitsFor: waitsFor ? controllerReasons.toMessage(waitsFor) : null,
  }
}
