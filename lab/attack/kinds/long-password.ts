import { setTimeout as pause } from 'node:timers/promises'
import { REDIS_PORT, SENTINEL_PORT } from '../../../src/store/client/constants.ts'
import type { Sockets, Target } from './sockets.ts'

const BYTES = 256 << 20
const PART = 'x'.repeat(1 << 20)

/** A log-in with a password of 256 MB, of which a digest has to be made, at the master and its Sentinel. */
export async function longPassword(sockets: Sockets, { servers }: Target): Promise<void> {
  const [host = ''] = servers
  for (const port of [REDIS_PORT, SENTINEL_PORT]) {
    sockets.open(host, port, true, (socket) => {
      socket.write(`*2\r\n$4\r\nAUTH\r\n$${BYTES}\r\n`)
      for (let sent = 0; sent < BYTES; sent += PART.length) socket.write(PART)
      socket.write('\r\n')
    })
  }
  while (!sockets.over) await pause(100)
}
