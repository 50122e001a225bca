import { once } from 'node:events'
import { createServer } from 'node:http'
import { type AddressInfo, createConnection, type Socket } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import type { HttpReply } from '../../../src/http/reply.ts'
import { ResponseMemoryBudget } from '../../../src/http/response-memory-budget.ts'
import { until } from '../../support/until.ts'

const operator = '127.0.0.2'
const rogue = '127.0.0.3'

test('over the budget, only the client that does not read loses its responses', async () => {
  const reply: HttpReply = { status: 200, type: 'text/plain', body: 'x'.repeat(20_000_000) }
  const budget = new ResponseMemoryBudget(65_000_000)
  const outcomes: string[] = []
  let startedCount = 0
  const server = createServer((incoming, response) => {
    startedCount++
    budget.send(response, reply).then(
      () => outcomes.push(`${incoming.url} is read`),
      () => outcomes.push(`${incoming.url} aborted`),
    )
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const sockets: Socket[] = []
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy()
    server.close()
  })
  const sendRequest = async (from: string, path: string): Promise<Socket> => {
    const socket = createConnection({ port, host: '127.0.0.1', localAddress: from }).pause()
    sockets.push(socket)
    // An aborted connection may emit an error.
    socket.on('error', () => {})
    socket.write(`GET ${path} HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n`)
    const before = startedCount
    await until(`${path} is in flight`, () => startedCount > before)
    return socket
  }
  const slow = await sendRequest(operator, '/slow')
  for (const path of ['/1', '/2', '/3', '/4']) await sendRequest(rogue, path)
  await until('two responses are aborted', () => outcomes.length === 2)
  expect(outcomes).toEqual(['/1 aborted', '/2 aborted'])
  slow.resume()
  await until('the slow response is read completely', () => outcomes.length === 3)
  expect(outcomes[2]).toBe('/slow is read')
})
