import { randomUUID } from 'node:crypto'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { command, type Sockets, type Target } from './sockets.ts'

const CONNECTIONS = 20
/** The number after which there is none. */
const LAST = String(2 ** 53 - 1)

/**
 * Says hello as each of the hosts that are known, in all spellings, with another secret and as an agent of
 * build f0105f5, and spends all their numbers in one batch.
 */
export function names(sockets: Sockets, { servers, agents }: Target): Promise<void> {
  const places = servers.map((host) => ({ host, port: REDIS_PORT }))
  return sockets.hold(places, CONNECTIONS, true, (socket) => {
    for (const host of agents.flatMap((name) => [name, name.toUpperCase(), `${name}.`])) {
      const [session, id] = [randomUUID(), randomUUID()]
      const now = String(Date.now())
      const hello = ['FCALL', 'netq_hello', '0', host, id, session, now]
      socket.write(command(...hello))
      socket.write(command(...hello, 'x'.repeat(43), '10.0.0.1', ''))
      socket.write(command('FCALL', 'netq_beat', '0', host, session, now, '{}'))
      const batch = [String(2 ** 53 - 2), LAST, now, '', 'D\tlink\tswp1']
      socket.write(command('FCALL', 'netq_push', '0', host, session, ...batch))
    }
  })
}
