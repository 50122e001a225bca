import { createSocket } from 'node:dgram'
import { once } from 'node:events'

const HEADER_BYTES = 12
const TYPE_A = 1
const NO_SUCH_NAME = 3

/** An IPv4 address to answer with, or what to do instead. */
export type NameServerReply = string | 'missing' | 'silent'

/** Starts a name server on 127.0.0.1, port 53, for a private network namespace. Returns the names asked. */
export async function startNameServer(
  getReply: (name: string) => NameServerReply | Promise<NameServerReply>,
): Promise<Set<string>> {
  const asked = new Set<string>()
  const socket = createSocket('udp4').on('message', async (query, client) => {
    const labels: string[] = []
    let end = HEADER_BYTES
    for (; query[end] > 0; end += query[end] + 1)
      labels.push(query.toString('latin1', end + 1, end + 1 + query[end]))
    asked.add(labels.join('.'))
    const reply = await getReply(labels.join('.'))
    if (reply === 'silent') return
    const hasAnswer = reply !== 'missing' && query.readUInt16BE(end + 1) === TYPE_A
    const flags = [0x81, 0x80 | (reply === 'missing' ? NO_SUCH_NAME : 0)]
    const counts = [0, 1, 0, hasAnswer ? 1 : 0, 0, 0, 0, 0]
    // A pointer to the question's name, the type, the class, a TTL of 0, and the length.
    const answer = [0xc0, HEADER_BYTES, 0, TYPE_A, 0, 1, 0, 0, 0, 0, 0, 4, ...reply.split('.').map(Number)]
    const question = query.subarray(HEADER_BYTES, end + 5)
    const response = [...query.subarray(0, 2), ...flags, ...counts, ...question, ...(hasAnswer ? answer : [])]
    socket.send(Buffer.from(response), client.port, client.address)
  })
  await once(socket.bind(53, '127.0.0.1'), 'listening')
  return asked
}
