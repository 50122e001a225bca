import type { Redis } from 'ioredis'
import { type Clock, SYSTEM_CLOCK } from '../../base/platform/clock.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { REDIS_PORT } from '../../store/client/constants.ts'
import { RedisInfo } from '../../store/client/redis-info.ts'

/** Redis resumes writes by itself after this time. Shorter than Sentinel's down-after time. */
const WRITE_PAUSE_MS = 900
/** Time for the candidate to reach the master's offset. Well within the write pause. */
const CATCH_UP_TIMEOUT_MS = 400
/** Timeout of the promotion request. Leaves time to probe the candidate's role within the write pause. */
export const PROMOTE_TIMEOUT_MS = 600
const ROLE_PROBE_TIMEOUTS = { connectMs: 200, commandMs: 200 }

/** Connects to the Redis of the candidate. */
export type RedisConnector = (timeouts: typeof ROLE_PROBE_TIMEOUTS) => Promise<Redis>

/**
 * Performs the master's side of a switchover without losing a write: pauses writes, has the candidate promote
 * itself at exactly the master's offset, then replicates from it. If this stops before the promotion, the
 * pause expires and nothing has changed. Afterwards the new master's cts-auth informs the Sentinels.
 *
 * Redis's FAILOVER command took 45 to 1040 ms (median 750 ms), because after a WAIT it waits for the
 * replica's periodic acknowledgment, and agents always WAIT. Comparing offsets takes 2 to 5 ms.
 *
 * Rejects if the candidate was not promoted.
 * @param promote asks the candidate to promote itself at this replication offset
 * @param connect opens a connection to the candidate's Redis
 */
export async function demoteMaster(
  master: Redis,
  to: string,
  promote: (offset: number) => Promise<void>,
  connect: RedisConnector,
): Promise<void> {
  // A replication ping would move the master's offset past the candidate's and force a full sync.
  const period = ((await master.config('GET', 'repl-ping-replica-period')) as string[])[1] ?? '10'
  await master.config('SET', 'repl-ping-replica-period', '3600')
  try {
    await master.call('CLIENT', 'PAUSE', WRITE_PAUSE_MS, 'WRITE')
    try {
      await promote(new RedisInfo(await master.info('replication')).requireNumber('master_repl_offset'))
    } catch (error) {
      // A lost or late response does not prove that the promotion failed.
      if (!(await isMaster(connect))) throw error
    }
    await master.call('REPLICAOF', to, REDIS_PORT)
  } finally {
    await master.call('CLIENT', 'UNPAUSE')
    await master.config('SET', 'repl-ping-replica-period', period)
  }
}

/**
 * Performs the candidate's side of a switchover: promotes it at exactly this offset, or rejects. A late
 * request is harmless, because a master that has resumed writes is past the offset.
 * @param ip the candidate's address
 * @param isAwaited returns whether the master is still waiting for the response
 * @param relay the loopback port through which the candidate may follow the master
 */
export async function promoteWhenCaughtUp(
  candidate: Redis,
  ip: string,
  master: string,
  offset: number,
  isAwaited: () => boolean = () => true,
  clock: Clock = SYSTEM_CLOCK,
  relay?: { findMaster(port: number): string | undefined },
): Promise<void> {
  for (const deadline = clock.monotonicNow() + CATCH_UP_TIMEOUT_MS; ; ) {
    const info = new RedisInfo(await candidate.info('replication'))
    const follows = relay?.findMaster(info.number('master_port')) ?? info.text('master_host')
    if (follows !== master) throw toPromotionError(`${ip} is not a replica of ${master}`)
    const localOffset = info.requireNumber('slave_repl_offset')
    if (!isAwaited() || localOffset > offset)
      throw toPromotionError(`${master} has already resumed writes; nothing was changed`)
    if (localOffset === offset) break
    if (clock.monotonicNow() > deadline)
      throw toPromotionError(`${ip} did not catch up within ${CATCH_UP_TIMEOUT_MS} ms; nothing was changed`)
  }
  await candidate.call('REPLICAOF', 'NO', 'ONE')
}

const toPromotionError = (problem: string) => new ApiError(apiErrors.create('not-taken-over', { problem }))

/** Asks the candidate's Redis for its role, which needs no credentials. */
async function isMaster(connect: RedisConnector): Promise<boolean> {
  try {
    const redis = await connect(ROLE_PROBE_TIMEOUTS)
    try {
      return ((await redis.call('ROLE')) as string[])[0] === 'master'
    } finally {
      redis.disconnect()
    }
  } catch {
    return false
  }
}
