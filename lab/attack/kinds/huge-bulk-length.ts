import { setTimeout as pause } from 'node:timers/promises'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import type { Sockets, Target } from './sockets.ts'

/** So many connections to the master announce a command of so many bytes each, and trickle it. */
const announcing =
  (connections: number, bytes: number, everyMs: number) =>
  async (sockets: Sockets, { servers }: Target): Promise<void> => {
    const [host = ''] = servers
    const holding = sockets.hold([{ host, port: REDIS_PORT }], connections, true, (socket) => {
      socket.write(`*2\r\n$4\r\nPING\r\n$${bytes}\r\n`)
    })
    while (!sockets.over) {
      for (const socket of sockets.held) socket.write('x')
      await pause(everyMs)
    }
    await holding
  }

/** A huge command each, in 18 bytes. */
export const announce = announcing(30, 500 << 20, 200)
/** One that is allowed: together they are gigabytes. */
export const manyLarge = announcing(3000, 1 << 20, 1000)
