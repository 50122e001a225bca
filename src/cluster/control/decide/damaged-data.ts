import { type DataVersion, isOlderData } from '../../../protocol/cluster/data-version.ts'
import type { ServerReport } from '../../../protocol/cluster/server-report.ts'
import { findSentinelMaster, listMasters, quorumSize, type ReportsByAddress } from './cluster-facts.ts'

/** True if the server's Redis has loaded every write that was confirmed up to this version. */
const holdsVersion = ({ redis, desired }: ServerReport, version: DataVersion) =>
  redis !== undefined &&
  !redis.loading &&
  !redis.syncFailed &&
  redis.clusterId === desired?.clusterId &&
  !isOlderData(redis, version)

/**
 * Returns a server that has all that `damaged` has confirmed, so that replacing its data loses nothing. If
 * that is unknown, only a master with a Sentinel majority will do: any other may be outdated.
 */
export function findRepairSource(damaged: ServerReport, members: ReportsByAddress): string | undefined {
  const master = findSentinelMaster(members)?.ip
  const redis = members.get(master ?? '')?.redis
  if (redis?.role === 'master' && !redis.loading && redis.clusterId !== '') return master
  const confirmed = damaged.owed ?? damaged.damage?.confirmed
  // The server will copy the master, if there is one.
  const masters = listMasters(members)
  const sources = masters.length > 0 ? masters : [...members.keys()]
  return confirmed && sources.find((ip) => holdsVersion(members.get(ip)!, confirmed))
}

/**
 * Returns a server that has given up confirmed data which `candidate` lacks. A majority that includes such a
 * server no longer proves that the candidate has every confirmed write.
 */
export function findUnpaidServer(
  candidate: ServerReport,
  present: readonly ServerReport[],
): ServerReport | undefined {
  // Any confirmed write is on one of a majority of intact servers, whatever another server owes.
  const witnesses = present.filter(
    ({ redis, owed, damage }) =>
      redis &&
      !redis.loading &&
      !redis.syncFailed &&
      !owed &&
      !damage &&
      !isOlderData(candidate.redis!, redis),
  )
  const isProven = witnesses.length >= quorumSize(candidate.desired?.order.length ?? 1)
  return present.find(
    ({ owed }) => owed && (owed.isUnknown ? !isProven : isOlderData(candidate.redis!, owed)),
  )
}
