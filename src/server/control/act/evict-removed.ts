import type { ClusterSecrets } from '../../../config/secrets.ts'
import type { Log } from '../../../platform/log.ts'
import { connectRedis, type RedisConnectOptions } from '../../../store/client/connection.ts'
import {
  REDIS_PORT,
  SENTINEL_MASTER_NAME,
  SENTINEL_PORT,
  SENTINEL_USER,
} from '../../../store/client/constants.ts'
import type { ClusterState } from '../../peers/cluster-state.ts'
import { FENCE_ADDRESS } from '../../redis/redis-conf.ts'

/**
 * Sends servers away that were replaced and still run: one whose cts-auth is dead learns nothing of that. Its
 * Sentinel would go on naming itself to the members', and its Redis, a replica with everything, could be
 * promoted. The Sentinel forgets the cluster, and the Redis follows nobody from then on; what it holds stays.
 * A server that has left by itself has other log-ins and is not touched, and one that does not answer does no
 * harm. It is told as a Sentinel would tell it: that log-in is known to a former member, and may no more than
 * this takes. Never rejects.
 * @param getVerifier how one is judged over TLS, where clear text is refused
 */
export async function evictRemovedServers(
  removedServers: readonly string[],
  state: ClusterState,
  secrets: ClusterSecrets,
  log: Log,
  getVerifier: (ip: string) => RedisConnectOptions['verifyCertificate'],
): Promise<void> {
  // The log-in is shown to servers only that were members once, and know it.
  for (const host of removedServers.filter((ip) => state.pin(ip) !== undefined)) {
    const send = async (port: number, ...command: [string, ...(string | number)[]]) => {
      try {
        const login = { username: SENTINEL_USER, password: secrets.sentinel }
        const judge = getVerifier(host)
        const options = { connectMs: 300, commandMs: 500, ...(judge ? { judge } : {}) }
        const redis = await connectRedis({ host, port, login, ...options })
        try {
          await redis.call(...command)
          log.info(`sent ${host}:${port} away: it is no member, and nobody there has noticed`)
        } finally {
          redis.disconnect()
        }
      } catch {
        // Gone, or no Sentinel of this cluster any more.
      }
    }
    await send(SENTINEL_PORT, 'SENTINEL', 'REMOVE', SENTINEL_MASTER_NAME)
    await send(REDIS_PORT, 'SLAVEOF', FENCE_ADDRESS.ip, FENCE_ADDRESS.port)
  }
}
