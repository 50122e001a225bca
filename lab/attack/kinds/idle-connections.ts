import { REDIS_PORT, SENTINEL_PORT } from '../../../src/store/client/constants.ts'
import type { Sockets, Target } from './sockets.ts'

/** More than Redis and Sentinel take. */
const CONNECTIONS = 10_200

/** All connections of one port of the master's server are held, and nothing is said on them. */
const idleOn =
  (port: number) =>
  (sockets: Sockets, { servers }: Target): Promise<void> =>
    sockets.hold([{ host: servers[0]!, port }], CONNECTIONS, true)

export const idleAtRedis = idleOn(REDIS_PORT)
export const idleAtSentinel = idleOn(SENTINEL_PORT)
