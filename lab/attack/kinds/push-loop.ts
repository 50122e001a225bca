import { randomUUID } from 'node:crypto'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { listGreeting } from '../../cluster/store-client.ts'
import { type AttackSockets, type AttackTarget, encodeCommand } from './sockets.ts'

/** Delay before a rejected batch is resent: shorter than the server asks for. */
const RETRY_DELAY_MS = 20

/**
 * Fake hosts push batches back to back.
 * @param payload returns the payload for a sequence number
 */
export function pushBatches(
  sockets: AttackSockets,
  { servers }: AttackTarget,
  hosts: readonly string[],
  payload: (seq: number) => string,
): Promise<void> {
  const [host = ''] = servers
  let opened = 0
  return sockets.hold([{ host, port: REDIS_PORT }], hosts.length, true, (socket) => {
    const name = hosts[opened++ % hosts.length]!
    const session = randomUUID()
    let appliedSeq = 0
    const push = () => {
      const batch = [
        String(appliedSeq),
        String(appliedSeq + 1),
        String(Date.now()),
        '',
        payload(appliedSeq + 1),
      ]
      if (socket.writable) socket.write(encodeCommand('FCALL', 'netq_push', '0', name, session, ...batch))
    }
    const greet = () => {
      if (socket.writable)
        socket.write(
          listGreeting(name, 'aa', session)
            .map((command) => encodeCommand(...command))
            .join(''),
        )
    }
    let hasSession = false
    socket.on('data', (reply) => {
      const text = reply.toString()
      const [, repliedSeq] = /\$\d+\r\n(?:OK|GAP|KNOWN)\r\n\$\d+\r\n(\d+)/.exec(text) ?? []
      if (repliedSeq !== undefined) {
        hasSession = true
        appliedSeq = Number(repliedSeq)
        push()
      } else if (hasSession) setTimeout(push, RETRY_DELAY_MS)
      // The login has a reply of its own, which may arrive apart.
      else if (/^-(?!WRONGPASS)/m.test(text)) setTimeout(greet, RETRY_DELAY_MS)
    })
    greet()
  })
}
