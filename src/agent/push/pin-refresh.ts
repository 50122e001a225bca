import type { KnownServers } from '../../http/known-servers.ts'
import { type ClusterInfo, fetchClusterInfo } from '../../store/ingest/cluster-info.ts'
import type { Dialer } from '../../store/ingest/dial.ts'

interface PinRefreshDeps {
  readonly certificates: Pick<KnownServers, 'isPinned' | 'hasRejectedAny' | 'acceptConfirmedPins'>
  readonly dial: Dialer
  /** Where the servers' Redis listens. */
  readonly port: number
  /** Throws if a server that says this is not of the agent's cluster. */
  requireOwnCluster(clusterInfo: ClusterInfo): void
}

/**
 * Asks the servers that are known whether the cluster vouches for those that were refused by their
 * certificate. The master tells the agents when a server was installed afresh. An agent that was away then,
 * or whose master died before its next heartbeat, refused that server for good, also as the next master.
 * Never rejects.
 * @returns whether one that was refused is known now, so that it is worth to look for the master at once
 */
export async function refreshCertificatePins(
  servers: readonly string[],
  { certificates, dial, port, requireOwnCluster }: PinRefreshDeps,
): Promise<boolean> {
  if (!certificates.hasRejectedAny(servers)) return false
  const responses = await Promise.all(
    servers.map(async (host) => {
      try {
        if (!certificates.isPinned(host)) return undefined
        const connection = await dial({ host, port })
        try {
          const clusterInfo = await fetchClusterInfo(connection)
          requireOwnCluster(clusterInfo)
          return clusterInfo
        } finally {
          connection.redis.disconnect()
        }
      } catch {
        return undefined
      }
    }),
  )
  // One that is cut off says what was so before: a certificate of then may be that of a stolen server.
  const [newest] = responses
    .filter((response) => response !== undefined)
    .sort((a, b) => b.lastAppliedSeq - a.lastAppliedSeq)
  return certificates.acceptConfirmedPins(newest?.certificates ?? new Map())
}
