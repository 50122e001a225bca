import type { Redis } from 'ioredis'
import { ApiError, apiErrors } from '../../model/messages/errors.ts'
import { connectRedis, type RedisConnectOptions } from '../../store/client/connection.ts'
import { REDIS_PORT } from '../../store/client/constants.ts'
import { RedisInfo } from '../../store/client/info.ts'

/**
 * How long writes may be paused; then Redis takes them again by itself. Less than the Sentinels' patience;
 * milliseconds.
 */
const WRITE_PAUSE_MS = 900
/**
 * How long the successor may take to have everything, in milliseconds: far less, so that the pause still
 * holds.
 */
const CATCH_UP_TIMEOUT_MS = 400
/**
 * How long its answer may take, in milliseconds: whether it is the master is asked after that, and within the
 * pause.
 */
export const PROMOTE_TIMEOUT_MS = 600
const ROLE_PROBE_TIMEOUT_MS = 200

/**
 * Hands the master's role over without losing a write: writes are paused, the successor is told the master's
 * offset and promotes itself once it is at the very same, and the master follows it. Where it stops before
 * the promotion, the pause runs out and nothing has changed; after it, the former master is a replica of its
 * successor, whose own cts-auth then tells the Sentinels.
 *
 * Redis' own FAILOVER was measured first: 45-1040 ms, median 750 ms, because it waits for a replica's
 * periodic acknowledgement whenever a WAIT came just before, and agents always WAIT. Reading the offsets
 * instead takes 2-5 ms.
 *
 * Rejects with a sentence if nothing was changed.
 * @param promote has the successor take over at this offset of the replication (bytes)
 * @param judge how the successor is judged over TLS, where clear text is refused
 */
export async function demoteMaster(
  master: Redis,
  to: string,
  promote: (offset: number) => Promise<void>,
  judge?: RedisConnectOptions['verifyCertificate'],
): Promise<void> {
  // A ping to the replicas in between would put the master's offset beyond its successor's: a full copy would
  // follow.
  const period = ((await master.config('GET', 'repl-ping-replica-period')) as string[])[1] ?? '10'
  await master.config('SET', 'repl-ping-replica-period', '3600')
  try {
    await master.call('CLIENT', 'PAUSE', WRITE_PAUSE_MS, 'WRITE')
    try {
      await promote(new RedisInfo(await master.info('replication')).requireNumber('master_repl_offset'))
    } catch (error) {
      // An answer that is lost, or late, is none that says no.
      if (!(await isMaster(to, judge))) throw error
    }
    await master.call('REPLICAOF', to, REDIS_PORT)
  } finally {
    await master.call('CLIENT', 'UNPAUSE')
    await master.config('SET', 'repl-ping-replica-period', period)
  }
}

/**
 * The successor's part: it is promoted at this offset of its master, neither before nor after. A master that
 * has taken writes since, because its pause has run out, is further: a request that comes late does no harm.
 * Rejects with a sentence if it was not promoted.
 * @param ip the successor's address
 * @param isAwaited whether the master still waits for the answer
 */
export async function promoteAtOffset(
  candidate: Redis,
  ip: string,
  master: string,
  offset: number,
  isAwaited: () => boolean = () => true,
): Promise<void> {
  for (const deadline = performance.now() + CATCH_UP_TIMEOUT_MS; ; ) {
    const info = new RedisInfo(await candidate.info('replication'))
    if (info.text('master_host') !== master) throw toPromotionError(`${ip} is not a replica of ${master}`)
    const localOffset = info.requireNumber('slave_repl_offset')
    if (!isAwaited() || localOffset > offset)
      throw toPromotionError(`${master} has already resumed writes; nothing was changed`)
    if (localOffset === offset) break
    if (performance.now() > deadline)
      throw toPromotionError(`${ip} did not catch up within ${CATCH_UP_TIMEOUT_MS} ms; nothing was changed`)
  }
  await candidate.call('REPLICAOF', 'NO', 'ONE')
}

const toPromotionError = (problem: string) => new ApiError(apiErrors.create('not-taken-over', { problem }))

/** Whether the Redis of a server says that it is a master; anybody may ask it that. */
async function isMaster(host: string, judge: RedisConnectOptions['verifyCertificate']): Promise<boolean> {
  try {
    const timeouts = {
      connectMs: ROLE_PROBE_TIMEOUT_MS,
      commandMs: ROLE_PROBE_TIMEOUT_MS,
      ...(judge ? { verifyCertificate: judge } : {}),
    }
    const redis = await connectRedis({ host, port: REDIS_PORT, ...timeouts })
    try {
      return ((await redis.call('ROLE')) as string[])[0] === 'master'
    } finally {
      redis.disconnect()
    }
  } catch {
    return false
  }
}
