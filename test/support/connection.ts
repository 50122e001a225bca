import type { Redis } from 'ioredis'
import { LAB_TIMEOUTS } from '../../lab/cluster/admin-connection.ts'
import { ANY_CERTIFICATE } from '../../lab/cluster/store-client.ts'
import { connectRedis as connectTo, type RedisConnectOptions } from '../../src/store/client/connection.ts'

/** Connects to a Redis or Sentinel with generous timeouts. The caller must disconnect. */
export const connect = (target: RedisConnectOptions): Promise<Redis> =>
  connectTo({ ...LAB_TIMEOUTS, ...ANY_CERTIFICATE, ...target })
