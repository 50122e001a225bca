import { setTimeout as pause } from 'node:timers/promises'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { listGreeting } from '../../cluster/store-client.ts'
import { type AttackSockets, type AttackTarget, encodeCommand } from './sockets.ts'

const CONNECTIONS = 10
const HELLOS_PER_WRITE = 200
const MAX_BUFFERED_BYTES = 100_000

/** Registers an endless series of new hostnames, to crowd the real ones out of every list. */
export async function runFakeHosts(sockets: AttackSockets, { servers }: AttackTarget): Promise<void> {
  const [host = ''] = servers
  let hostCount = 0
  const holding = sockets.hold([{ host, port: REDIS_PORT }], CONNECTIONS, true)
  while (!sockets.isExpired) {
    for (const socket of sockets.connected) {
      if (socket.writableLength > MAX_BUFFERED_BYTES) continue
      const hellos = Array.from({ length: HELLOS_PER_WRITE }, () =>
        encodeCommand(...listGreeting(`vm${++hostCount}`, 'aa', 'bb')[1]),
      )
      socket.write(hellos.join(''))
    }
    await pause(1)
  }
  await holding
}
