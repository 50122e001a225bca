import { REDIS_PORT, SENTINEL_MASTER_NAME, SENTINEL_PORT } from '../../../src/store/client/constants.ts'
import { command, type Sockets, type Target } from './sockets.ts'

const CONNECTIONS = 20

/**
 * What would do harm if it were allowed: false hellos of Sentinels, subscriptions, transactions, scripts that
 * run long, pauses, roles.
 */
export function forbidden(sockets: Sockets, { servers, from }: Target): Promise<void> {
  const hello = `${from},26379,${'a'.repeat(40)},99,${SENTINEL_MASTER_NAME},${from},6379,99`
  const words = [
    command('PUBLISH', '__sentinel__:hello', hello),
    command('SUBSCRIBE', ...Array.from({ length: 500 }, (_, i) => `c${i}`)),
    command('PSUBSCRIBE', '*'),
    command('MULTI'),
    command('EVAL', 'while true do end', '0'),
    command('CLIENT', 'PAUSE', '60000'),
    command('CLIENT', 'KILL', 'TYPE', 'normal'),
    command('CLIENT', 'NO-EVICT', 'ON'),
    command('DEBUG', 'SLEEP', '60'),
    command('REPLICAOF', from, '6379'),
    command('FAILOVER'),
    command('SHUTDOWN', 'NOSAVE'),
    command('FUNCTION', 'FLUSH'),
    command('FLUSHALL'),
    command('CONFIG', 'SET', 'maxmemory', '1'),
    command('SENTINEL', 'FAILOVER', SENTINEL_MASTER_NAME),
    command('SENTINEL', 'REMOVE', SENTINEL_MASTER_NAME),
    command('SENTINEL', 'SET', SENTINEL_MASTER_NAME, 'quorum', '9'),
    command('PSYNC', '?', '-1'),
    command('MONITOR'),
  ]
  const places = servers.flatMap((host) => [REDIS_PORT, SENTINEL_PORT].map((port) => ({ host, port })))
  return sockets.hold(places, CONNECTIONS, true, (socket) => {
    for (const word of words) socket.write(word)
  })
}
