import { randomUUID } from 'node:crypto'
import { PROTOCOL_VERSION } from '../../../src/protocol/core/version.ts'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { type AttackSockets, type AttackTarget, encodeCommand } from './sockets.ts'

const CONNECTIONS = 20
const MAX_SEQUENCE = String(2 ** 53 - 1)

/**
 * Impersonates every known host (in each spelling, with a wrong secret, and as an agent of protocol 1),
 * and tries to exhaust its sequence numbers in one batch.
 */
export function runHostnameTakeover(
  sockets: AttackSockets,
  { servers, agents }: AttackTarget,
): Promise<void> {
  const endpoints = servers.map((host) => ({ host, port: REDIS_PORT }))
  return sockets.hold(endpoints, CONNECTIONS, true, (socket) => {
    for (const host of agents.flatMap((name) => [name, name.toUpperCase(), `${name}.`])) {
      const session = randomUUID()
      const id = randomUUID()
      const now = String(Date.now())
      const hello = ['FCALL', 'netq_hello', '0', host, id, session, now]
      socket.write(encodeCommand(...hello))
      socket.write(encodeCommand(...hello, 'x'.repeat(43), '10.0.0.1', ''))
      const info = JSON.stringify({ protocol: PROTOCOL_VERSION })
      socket.write(encodeCommand('FCALL', 'netq_beat', '0', host, session, now, info))
      const batch = [String(2 ** 53 - 2), MAX_SEQUENCE, now, '', 'D\tlink\tswp1']
      socket.write(encodeCommand('FCALL', 'netq_push', '0', host, session, ...batch))
    }
  })
}
