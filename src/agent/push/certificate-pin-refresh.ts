import { fetchClusterInfo } from '../../store/ingest/cluster-info.ts'
import type { RedisDialer } from '../../store/ingest/dial.ts'
import type { PersistentAgentState } from '../identity/agent-state.ts'

/**
 * Asks the pinned servers whether the cluster trusts a certificate that the agent has rejected. The master
 * normally announces a reinstalled server's certificate. An agent that missed the announcement would
 * otherwise reject that server forever, even as the next master. Never rejects.
 * @returns true if a rejected server is now pinned, so the master search should be retried immediately
 */
export async function refreshCertificatePins(
  servers: readonly string[],
  state: Pick<PersistentAgentState, 'certificates' | 'requireOwnCluster' | 'logIn'>,
  dial: RedisDialer,
  port: number,
): Promise<boolean> {
  const { certificates } = state
  if (!certificates.hasRejectedAny(servers)) return false
  const responses = await Promise.all(
    servers.map(async (host) => {
      try {
        if (!certificates.isPinned(host)) return undefined
        const connection = await dial({ host, port })
        try {
          state.logIn(connection)
          const clusterInfo = await fetchClusterInfo(connection.redis)
          state.requireOwnCluster(clusterInfo)
          return clusterInfo
        } finally {
          connection.redis.disconnect()
        }
      } catch {
        return undefined
      }
    }),
  )
  // Use the most recent response: a partitioned server may still list the certificate of a stolen server.
  const [newest] = responses
    .filter((response) => response !== undefined)
    .sort((a, b) => b.lastAppliedSeq - a.lastAppliedSeq)
  return certificates.acceptConfirmedPins(newest?.certificates ?? new Map())
}
