import type { Redis } from 'ioredis'
import { REDIS_PORT, SENTINEL_MASTER_NAME, SENTINEL_PORT } from '../../store/client/constants.ts'
import { type LocalAdminConnections, parseFieldPairs } from './admin-connections.ts'

/** Returns what a Sentinel knows about the master that it monitors. */
export async function readMonitoredMaster(sentinel: Redis): Promise<ReadonlyMap<string, string>> {
  return parseFieldPairs((await sentinel.call('SENTINEL', 'MASTER', SENTINEL_MASTER_NAME)) as string[])
}

/**
 * Makes the local Sentinel fail over in an epoch above `epoch`, the highest that any server has seen.
 * Sentinel increments the highest epoch that it knows, which may be 2 s out of date. If it reused another
 * Sentinel's epoch, the two would monitor different masters forever.
 * @param from the master to replace; rejects if Sentinel monitors a different one
 */
export async function forceSentinelFailover(sentinel: Redis, epoch: number, from: string): Promise<void> {
  const master = await readMonitoredMaster(sentinel)
  const ip = master.get('ip') ?? ''
  if (ip !== from) throw new Error(`the local Sentinel monitors ${ip}, not ${from}`)
  if (Number(master.get('config-epoch')) < epoch) {
    const id = String(await sentinel.call('SENTINEL', 'MYID'))
    // A vote request for itself makes Sentinel adopt the epoch as its current one.
    await sentinel.call('SENTINEL', 'IS-MASTER-DOWN-BY-ADDR', ip, REDIS_PORT, epoch, id)
  }
  await sentinel.call('SENTINEL', 'FAILOVER', SENTINEL_MASTER_NAME)
}

/** The channel on which Sentinels gossip their configuration. The highest epoch wins. */
const HELLO_CHANNEL = '__sentinel__:hello'

/**
 * Tells all Sentinels that the local Redis is the master in `epoch`, with the hello message that a Sentinel
 * sends after a failover. SENTINEL FAILOVER would take three timer ticks of up to 100 ms each, and would
 * disconnect every agent from the new master.
 * @param onPeersTold awaited before the local Sentinel is told
 */
export async function announceMaster(
  local: LocalAdminConnections,
  epoch: number,
  onPeersTold?: () => Promise<void>,
): Promise<void> {
  const [redis, sentinel] = await Promise.all([local.redis(), local.sentinel()])
  const formatHello = (ip: unknown, id: unknown) =>
    [ip, SENTINEL_PORT, id, epoch, SENTINEL_MASTER_NAME, local.address, REDIS_PORT, epoch].join(',')
  const [id, others] = await Promise.all([
    sentinel.call('SENTINEL', 'MYID'),
    sentinel.call('SENTINEL', 'SENTINELS', SENTINEL_MASTER_NAME) as Promise<string[][]>,
  ])
  // The peers' Sentinels subscribe to the channel on every Redis.
  await redis.publish(HELLO_CHANNEL, formatHello(local.address, id))
  await onPeersTold?.()
  // A Sentinel ignores its own messages, so the local one gets the message in a peer's name.
  const peer = others.map(parseFieldPairs).find((fields) => fields.get('port') === String(SENTINEL_PORT))
  if (peer) await sentinel.publish(HELLO_CHANNEL, formatHello(peer.get('ip'), peer.get('runid')))
}

/** Interval at which Sentinel polls the Redis servers with INFO. The setting is lost on restart. */
export const SENTINEL_INFO_PERIOD_MS = 1000

/** By default Sentinel refreshes roles and priorities every 10 s, which would delay a switchover. */
export async function setSentinelInfoPeriod(local: LocalAdminConnections): Promise<void> {
  await (await local.sentinel()).call('SENTINEL', 'DEBUG', 'INFO-PERIOD', SENTINEL_INFO_PERIOD_MS)
}
