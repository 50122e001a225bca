import type { Redis } from 'ioredis'
import { REDIS_PORT, SENTINEL_MASTER_NAME } from '../../store/client/constants.ts'
import { parseFieldPairs } from './fcall.ts'

/**
 * Has the Sentinel of this server fail over from the master that it watches, in an epoch above `epoch`, the
 * newest that any server has seen. A Sentinel counts on from the newest that it has heard of itself, which it
 * is told every 2 s: with an epoch that another one had already, the two would watch different masters for
 * ever.
 * @param from the master that is to be replaced: rejects if this Sentinel watches another one
 */
export async function forceSentinelFailover(sentinel: Redis, epoch: number, from?: string): Promise<void> {
  const master = parseFieldPairs(
    (await sentinel.call('SENTINEL', 'MASTER', SENTINEL_MASTER_NAME)) as string[],
  )
  const ip = master.get('ip') ?? ''
  if (from !== undefined && ip !== from) throw new Error(`the Sentinel here does not name ${from} but ${ip}`)
  if (Number(master.get('config-epoch')) < epoch) {
    const id = String(await sentinel.call('SENTINEL', 'MYID'))
    // Asked for its vote in an epoch, for itself, it takes the epoch for the current one.
    await sentinel.call('SENTINEL', 'IS-MASTER-DOWN-BY-ADDR', ip, REDIS_PORT, epoch, id)
  }
  await sentinel.call('SENTINEL', 'FAILOVER', SENTINEL_MASTER_NAME)
}
