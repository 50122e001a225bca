import { randomUUID } from 'node:crypto'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { command, type Sockets, type Target } from './sockets.ts'

/** What was refused is sent again after this, in milliseconds: sooner than it is told. */
const AGAIN_MS = 20

/**
 * Hosts that are made up push one batch after the other, as fast as each is answered.
 * @param payload of the batch with this number
 */
export function pushing(
  sockets: Sockets,
  { servers }: Target,
  hosts: readonly string[],
  payload: (seq: number) => string,
): Promise<void> {
  const [host = ''] = servers
  let opened = 0
  return sockets.hold([{ host, port: REDIS_PORT }], hosts.length, true, (socket) => {
    const name = hosts[opened++ % hosts.length]!
    const session = randomUUID()
    let mark = 0
    const push = () => {
      const batch = [String(mark), String(mark + 1), String(Date.now()), '', payload(mark + 1)]
      if (socket.writable) socket.write(command('FCALL', 'netq_push', '0', name, session, ...batch))
    }
    socket.on('data', (said) => {
      const text = said.toString()
      const [, answered] = /\$\d+\r\n(?:OK|GAP|KNOWN)\r\n\$\d+\r\n(\d+)/.exec(text) ?? []
      if (answered !== undefined) mark = Number(answered)
      if (answered === undefined) setTimeout(push, AGAIN_MS)
      else push()
    })
    socket.write(command('FCALL', 'netq_hello', '0', name, 'aa', session, String(Date.now())))
  })
}
