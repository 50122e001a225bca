import { setTimeout as pause } from 'node:timers/promises'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { command, type Sockets, type Target } from './sockets.ts'

const CONNECTIONS = 10
const AT_ONCE = 200
const MOST_WAITING = 100_000

/** Says hello as one host after the other that nobody knows, so that every list is of them. */
export async function madeUpHosts(sockets: Sockets, { servers }: Target): Promise<void> {
  const [host = ''] = servers
  let made = 0
  const holding = sockets.hold([{ host, port: REDIS_PORT }], CONNECTIONS, true)
  while (!sockets.over) {
    for (const socket of sockets.held) {
      if (socket.writableLength > MOST_WAITING) continue
      const now = String(Date.now())
      const hellos = Array.from({ length: AT_ONCE }, () =>
        command('FCALL', 'netq_hello', '0', `vm${++made}`, 'aa', 'bb', now),
      )
      socket.write(hellos.join(''))
    }
    await pause(1)
  }
  await holding
}
