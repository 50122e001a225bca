import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { command, type Sockets, type Target } from './sockets.ts'

const CONNECTIONS = 500
const REST = 'x'.repeat(4 << 20)

/**
 * 500 connections wait for nine replicas without an end, which no time-out of Redis ends, and send 4 MB each
 * that is kept until then.
 */
export function waiting(sockets: Sockets, { servers }: Target): Promise<void> {
  const [host = ''] = servers
  return sockets.hold([{ host, port: REDIS_PORT }], CONNECTIONS, true, (socket) => {
    socket.write(command('WAIT', '9', '0'))
    socket.write(REST)
  })
}
