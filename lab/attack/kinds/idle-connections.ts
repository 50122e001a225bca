import { REDIS_PORT, SENTINEL_PORT } from '../../../src/store/client/constants.ts'
import type { AttackSockets, AttackTarget } from './sockets.ts'

/** More than Redis and Sentinel take. */
const CONNECTIONS = 10_200

/** All connections of one port of the master's server are held, and nothing is said on them. */
const createIdleAttack =
  (port: number) =>
  (sockets: AttackSockets, { servers }: AttackTarget): Promise<void> =>
    sockets.hold([{ host: servers[0]!, port }], CONNECTIONS, true)

export const runIdleRedis = createIdleAttack(REDIS_PORT)
export const runIdleSentinel = createIdleAttack(SENTINEL_PORT)
