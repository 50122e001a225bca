import { once } from 'node:events'
import { createServer } from 'node:http'
import { type AddressInfo, createConnection, type Socket } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import type { HttpReply } from '../../../src/http/reply.ts'
import { ResponseBudget } from '../../../src/http/response-budget.ts'
import { until } from '../../support/until.ts'

const [operator, rogue] = ['127.0.0.2', '127.0.0.3']

test('who does not read its answers loses them where they are too many, and nobody else does', async () => {
  const answer: HttpReply = { status: 200, type: 'text/plain', body: 'x'.repeat(20_000_000) }
  const unread = new ResponseBudget(65_000_000)
  const ends: string[] = []
  let begun = 0
  const server = createServer((call, response) => {
    begun++
    unread.send(response, answer).then(
      () => ends.push(`${call.url} is read`),
      () => ends.push(`${call.url} is broken off`),
    )
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const sockets: Socket[] = []
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy()
    server.close()
  })
  const ask = async (from: string, path: string): Promise<Socket> => {
    const socket = createConnection({ port, host: '127.0.0.1', localAddress: from }).pause()
    sockets.push(socket)
    // One that is broken off may end with an error.
    socket.on('error', () => {})
    socket.write(`GET ${path} HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n`)
    const before = begun
    await until(`${path} is on its way`, () => begun > before)
    return socket
  }
  const slow = await ask(operator, '/slow')
  for (const path of ['/1', '/2', '/3', '/4']) await ask(rogue, path)
  await until('two are broken off', () => ends.length === 2)
  expect(ends).toEqual(['/1 is broken off', '/2 is broken off'])
  slow.resume()
  await until('the one of the operator is read to its end', () => ends.length === 3)
  expect(ends[2]).toBe('/slow is read')
})
