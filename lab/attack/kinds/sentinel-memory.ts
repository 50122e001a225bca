import { setTimeout as pause } from 'node:timers/promises'
import { SENTINEL_PORT } from '../../../src/store/client/constants.ts'
import type { Sockets, Target } from './sockets.ts'

const BYTES = 400 << 20
const PART = 'x'.repeat(1 << 20)

/** One connection to each Sentinel sends a command of 400 MB, and does not end it. */
export async function sentinelMemory(sockets: Sockets, { servers }: Target): Promise<void> {
  for (const host of servers) {
    sockets.open(host, SENTINEL_PORT, true, (socket) => {
      socket.write(`*2\r\n$4\r\nPING\r\n$${BYTES + 1}\r\n`)
      for (let sent = 0; sent < BYTES; sent += PART.length) socket.write(PART)
    })
  }
  while (!sockets.over) await pause(100)
}
