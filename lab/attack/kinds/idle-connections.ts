import { REDIS_PORT, SENTINEL_PORT } from '../../../src/store/client/constants.ts'
import type { AttackSockets, AttackTarget } from './sockets.ts'

/** Above `maxclients` of Redis and Sentinel. */
const CONNECTIONS = 10_200

/** Fills one port of the master with idle connections, which take a slot before any handshake. */
const createIdleAttack =
  (port: number) =>
  (sockets: AttackSockets, { servers }: AttackTarget): Promise<void> => {
    sockets.tlsPorts = []
    return sockets.hold([{ host: servers[0]!, port }], CONNECTIONS, true)
  }

export const runIdleRedis = createIdleAttack(REDIS_PORT)
export const runIdleSentinel = createIdleAttack(SENTINEL_PORT)
