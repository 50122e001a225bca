import { getEventListeners, once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { Agent } from 'node:http'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as delay } from 'node:timers/promises'
import { describe, expect, onTestFinished, test } from 'vitest'
import { isProgrammingError } from '../../../../src/base/platform/log.ts'
import { fetchProbeStatus } from '../../../../src/http/client/health-probe.ts'
import {
  type HttpRequest,
  HttpTimeoutError,
  readResponseBody,
  sendRequest,
} from '../../../../src/http/client/request.ts'
import { sendToUnixSocket } from '../../../../src/http/client/unix-socket.ts'
import { until } from '../../../support/until.ts'

const OK = 'HTTP/1.1 200 OK\r\n'
const PROCESSING = 'HTTP/1.1 102 Processing\r\n\r\n'

/** Raw bytes to close the connection with, or a callback for each request. */
type Reply = string | ((socket: Socket, raw: string) => void)

function createRawServer(reply: Reply) {
  const open = new Set<Socket>()
  const server = createServer((socket) => {
    open.add(socket)
    socket.on('error', () => {}).once('close', () => open.delete(socket))
    socket.on('data', (raw) => (typeof reply === 'string' ? socket.end(reply) : reply(socket, String(raw))))
  })
  onTestFinished(() => {
    for (const socket of open) socket.destroy()
    server.close()
  })
  return { server, open }
}

async function serve(reply: Reply) {
  const { server, open } = createRawServer(reply)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const destination = { host: '127.0.0.1', port: (server.address() as AddressInfo).port }
  return {
    destination,
    send: (request: Partial<HttpRequest> = {}) => sendRequest(destination, { path: '/a', ...request }),
    waitUntilClosed: () => until('no connection is open', () => open.size === 0),
  }
}

const echo = (socket: Socket, raw: string) => socket.end(`${OK}\r\n${raw}`)
const hang = () => {}
const stall = (socket: Socket) => socket.write(`${OK}\r\nab`)

function repeat(socket: Socket, data: string): void {
  const timer = setInterval(() => socket.write(data), 20)
  socket.once('close', () => clearInterval(timer))
}

describe('sendRequest', () => {
  test('sends GET without a body, and POST with its type and its length in bytes', async () => {
    const { send } = await serve(echo)
    expect(await text(await send())).toMatch(/^GET \/a HTTP\/1.1\r\n.*Connection: close\r\n\r\n$/s)
    expect(await text(await send({ json: ['ß'] }))).toMatch(
      /^POST \/a .*content-type: application\/json\r\n.*Content-Length: 6\r\n\r\n\["ß"\]$/s,
    )
    expect(await text(await send({ method: 'PUT', body: 'x' }))).toMatch(/^PUT \/a .*\r\n\r\nx$/s)
  })

  test.each(['totalMs', 'firstResponseMs', 'idleMs'])('%s ends a request to a hung server', async (name) => {
    const { send, waitUntilClosed } = await serve(hang)
    const error = await send({ timeouts: { [name]: 200 } }).catch((error: unknown) => error)
    expect(error).toBeInstanceOf(HttpTimeoutError)
    expect(error).toMatchObject({ code: 'ETIMEDOUT', message: 'no response within 0.2 s' })
    await waitUntilClosed()
  })

  test('only the first 102 Processing extends the time for the head', async () => {
    const { send } = await serve((socket) => repeat(socket, PROCESSING))
    const timeouts = { firstResponseMs: 1000, processingMs: 1200 }
    await expect(send({ timeouts, createTimeoutError: (name) => new Error(name) })).rejects.toThrow(
      'processingMs',
    )
  })

  test('the total timeout ends a body that trickles, which the other timeouts allow', async () => {
    const { send, waitUntilClosed } = await serve((socket) => {
      stall(socket)
      repeat(socket, 'x')
    })
    const response = await send({ timeouts: { totalMs: 1500, firstResponseMs: 1000, bodyIdleMs: 1000 } })
    await expect(text(response)).rejects.toThrow('no response within 1.5 s')
    await waitUntilClosed()
  })

  test('the idle timeout of the body starts with the head', async () => {
    const { send } = await serve((socket) => setTimeout(stall, 300, socket))
    const response = await send({ timeouts: { bodyIdleMs: 100 } })
    await expect(text(response)).rejects.toThrow('no response within 0.1 s')
  })

  test('a signal ends the request at any stage with its reason, and keeps no listener', async () => {
    const { send, waitUntilClosed } = await serve((socket, raw) => raw.includes('/body') && stall(socket))
    const controller = new AbortController()
    const { signal } = controller
    const head = expect(send({ signal })).rejects.toThrow('enough')
    const body = expect(text(await send({ path: '/body', signal }))).rejects.toThrow('enough')
    controller.abort(new Error('enough'))
    await Promise.all([head, body, expect(send({ signal })).rejects.toThrow('enough')])
    expect(getEventListeners(signal, 'abort')).toEqual([])
    await waitUntilClosed()
  })

  test('a finished request leaves its connection to the next, whatever its signal and timers do', async () => {
    const { destination } = await serve((socket) => socket.write(`${OK}Content-Length: 2\r\n\r\nab`))
    const agent = new Agent({ keepAlive: true })
    onTestFinished(() => agent.destroy())
    const reuses: boolean[] = []
    for (const totalMs of [500, 5000]) {
      const controller = new AbortController()
      const onConnected = (isReused: boolean) => reuses.push(isReused)
      const request = { path: '/a', timeouts: { totalMs }, signal: controller.signal, onConnected }
      expect(await text(await sendRequest({ ...destination, agent }, request))).toBe('ab')
      controller.abort()
      await delay(600)
    }
    expect(reuses).toEqual([false, true])
  })

  test('closes the connection of an endless response at the size limit', async () => {
    const { send, waitUntilClosed } = await serve((socket) => {
      stall(socket)
      repeat(socket, 'x'.repeat(50_000))
    })
    await expect(readResponseBody(await send(), 100_000, 'it')).rejects.toThrow('from it exceeds 100')
    await waitUntilClosed()
  })

  test('does not take a reset for the end of a body without a length', async () => {
    const { send } = await serve((socket) => {
      stall(socket)
      setTimeout(() => socket.resetAndDestroy(), 300)
    })
    await expect(text(await send())).rejects.toMatchObject({ code: 'ECONNRESET' })
  })

  test('hands over an upgraded connection, to which no timeout applies', async () => {
    const switched = 'HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: redis\r\n\r\n'
    const { send } = await serve((socket, raw) =>
      raw === 'PING' ? socket.end('PONG') : socket.write(switched),
    )
    const headers = { connection: 'upgrade', upgrade: 'redis' }
    const { socket } = await send({ headers, timeouts: { totalMs: 500 } })
    await delay(600)
    socket.write('PING')
    expect(await text(socket)).toBe('PONG')
  })
})

test('a health probe returns the status, or undefined if the server hangs', async () => {
  const unhealthy = await serve('HTTP/1.1 503 No\r\n\r\n')
  expect(await fetchProbeStatus({ ...unhealthy.destination, path: '/health' }, 5000)).toBe(503)
  const hung = await serve(hang)
  expect(await fetchProbeStatus({ ...hung.destination, path: '/health' }, 100)).toBeUndefined()
})

describe('sendToUnixSocket', () => {
  async function send(reply: Reply, request: Partial<HttpRequest> = {}) {
    const directory = mkdtempSync(join(tmpdir(), 'uh-'))
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
    const path = join(directory, 's')
    await once(createRawServer(reply).server.listen(path), 'listening')
    return sendToUnixSocket(path, { path: '/a', ...request })
  }

  test('names localhost or the given host, and asks the server to close the connection', async () => {
    expect(await text((await send(echo)).body)).toBe(
      'GET /a HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n',
    )
    expect(await text((await send(echo, { headers: { host: 'docker' } })).body)).toContain('host: docker\r\n')
  })

  test.each([`${OK}Content-Length: 9\r\n\r\nab`, `${OK}Transfer-Encoding: chunked\r\n\r\n2\r\nab\r\n`])(
    'reports the incomplete body of %j',
    async (reply) => {
      await expect(text((await send(reply)).body)).rejects.toThrow(/^the response was interrupted$/)
    },
  )

  test('reports a malformed chunk', async () => {
    const response = await send(`${OK}Transfer-Encoding: chunked\r\n\r\nzz\r\n`)
    await expect(text(response.body)).rejects.toThrow('the response was interrupted')
  })

  test.each([
    ['another protocol', '+PONG\r\n\r\n'],
    ['an invalid length', `${OK}Content-Length: many\r\n\r\n`],
    ['a head over 16 KiB', `${OK}x: ${'y'.repeat(17_000)}\r\n\r\n`],
  ])('rejects %s', async (_, reply) => {
    await expect(send(reply)).rejects.toThrow('invalid HTTP response')
  })

  test('reports a connection that closes before the head as ECONNRESET', async () => {
    await expect(send(OK)).rejects.toMatchObject({
      code: 'ECONNRESET',
      message: 'connection closed without a response',
    })
  })

  test.each([
    { path: '/a\r\nb' },
    { headers: { accept: 'a\nb: c' } },
    { headers: { accept: 'a\u010ab: c' } },
  ])('does not send a line break in %j, and does not take it for a bug', async (request) => {
    const error = await send(OK, request).catch((error: unknown) => error)
    expect(error).toMatchObject({ message: 'invalid character in an HTTP request head' })
    expect(isProgrammingError(error)).toBe(false)
  })

  test('the idle timeout and the signal also end a stalled body', async () => {
    const idle = await send(stall, { timeouts: { idleMs: 1000 } })
    await expect(text(idle.body)).rejects.toMatchObject({ cause: { code: 'ETIMEDOUT' } })
    const controller = new AbortController()
    const aborted = await send(stall, { signal: controller.signal })
    controller.abort()
    await expect(text(aborted.body)).rejects.toThrow('the response was interrupted')
  })
})
