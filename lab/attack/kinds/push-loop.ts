import { randomUUID } from 'node:crypto'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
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
    socket.on('data', (reply) => {
      const text = reply.toString()
      const [, repliedSeq] = /\$\d+\r\n(?:OK|GAP|KNOWN)\r\n\$\d+\r\n(\d+)/.exec(text) ?? []
      if (repliedSeq !== undefined) appliedSeq = Number(repliedSeq)
      if (repliedSeq === undefined) setTimeout(push, RETRY_DELAY_MS)
      else push()
    })
    socket.write(encodeCommand('FCALL', 'netq_hello', '0', name, 'aa', session, String(Date.now())))
  })
}
