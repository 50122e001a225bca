import type { Redis } from 'ioredis'
import { LAB_TIMEOUTS } from '../../lab/cluster/admin-connection.ts'
import { connectRedis as connectTo, type RedisConnectOptions } from '../../src/store/client/connection.ts'

/** A test's own connection to a Redis or a Sentinel; the caller disconnects it. */
export const connect = (target: RedisConnectOptions): Promise<Redis> =>
  connectTo({ ...LAB_TIMEOUTS, ...target })
