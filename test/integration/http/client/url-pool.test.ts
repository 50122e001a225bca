import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { HttpTimeoutError, sendRequest } from '../../../../src/http/client/request.ts'
import { UrlPool } from '../../../../src/http/client/url-pool.ts'

function trickle(socket: Socket): void {
  const timer = setInterval(() => socket.write('x'), 20)
  socket.once('close', () => clearInterval(timer))
}

test.each([
  ['trickles its response', trickle],
  ['leads to a server that never ends the handshake', (socket) => socket.write('HTTP/1.1 200 OK\r\n\r\n')],
])('closes the connection to a proxy that %s', async (_, respond: (socket: Socket) => unknown) => {
  const onWarning = vi.fn()
  process.on('warning', onWarning)
  onTestFinished(() => void process.off('warning', onWarning))
  const closed = Promise.withResolvers<unknown>()
  const server = createServer((socket) => {
    socket.on('error', () => {}).once('close', closed.resolve)
    socket.once('data', () => respond(socket))
  })
  onTestFinished(() => void server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const proxy = new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
  const url = new URL('https://hook.example.test/')
  const pool = new UrlPool(url, { proxy, ca: undefined, keepAlive: true, idleMs: 800 })
  const request = sendRequest(pool.getDestination(), { path: '/', timeouts: { totalMs: 100 } })
  await expect(request).rejects.toThrow(HttpTimeoutError)
  await closed.promise
  expect(onWarning).not.toHaveBeenCalled()
})
