import { REDIS_PORT, SENTINEL_MASTER_NAME, SENTINEL_PORT } from '../../../src/store/client/constants.ts'
import { type AttackSockets, type AttackTarget, encodeCommand } from './sockets.ts'

const CONNECTIONS = 20

/**
 * Sends commands that the ACL must deny: forged Sentinel hellos, subscriptions, transactions, long-running
 * scripts, pauses and role changes.
 */
export function runForbiddenCommands(sockets: AttackSockets, { servers, from }: AttackTarget): Promise<void> {
  const hello = `${from},26379,${'a'.repeat(40)},99,${SENTINEL_MASTER_NAME},${from},6379,99`
  const commands = [
    encodeCommand('PUBLISH', '__sentinel__:hello', hello),
    encodeCommand('SUBSCRIBE', ...Array.from({ length: 500 }, (_, i) => `c${i}`)),
    encodeCommand('PSUBSCRIBE', '*'),
    encodeCommand('MULTI'),
    encodeCommand('EVAL', 'while true do end', '0'),
    encodeCommand('CLIENT', 'PAUSE', '60000'),
    encodeCommand('CLIENT', 'KILL', 'TYPE', 'normal'),
    encodeCommand('CLIENT', 'NO-EVICT', 'ON'),
    encodeCommand('DEBUG', 'SLEEP', '60'),
    encodeCommand('REPLICAOF', from, '6379'),
    encodeCommand('FAILOVER'),
    encodeCommand('SHUTDOWN', 'NOSAVE'),
    encodeCommand('FUNCTION', 'FLUSH'),
    encodeCommand('FLUSHALL'),
    encodeCommand('CONFIG', 'SET', 'maxmemory', '1'),
    encodeCommand('SENTINEL', 'FAILOVER', SENTINEL_MASTER_NAME),
    encodeCommand('SENTINEL', 'REMOVE', SENTINEL_MASTER_NAME),
    encodeCommand('SENTINEL', 'SET', SENTINEL_MASTER_NAME, 'quorum', '9'),
    encodeCommand('PSYNC', '?', '-1'),
    encodeCommand('MONITOR'),
  ]
  const endpoints = servers.flatMap((host) => [REDIS_PORT, SENTINEL_PORT].map((port) => ({ host, port })))
  return sockets.hold(endpoints, CONNECTIONS, true, (socket) => {
    for (const command of commands) socket.write(command)
  })
}
