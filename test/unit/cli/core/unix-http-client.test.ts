import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import {
  requestUnixSocket,
  TruncatedResponseError,
  type UnixHttpRequest,
} from '../../../../src/cli/core/unix-http-client.ts'

const OK = 'HTTP/1.1 200 OK\r\n'
const PROCESSING = 'HTTP/1.1 102 Processing\r\n\r\n'

/** Sends a request to a server that replies with raw bytes, or through a callback. */
async function send(
  reply: string | ((socket: Socket, raw: string) => void),
  options: Partial<UnixHttpRequest> = {},
) {
  const directory = mkdtempSync(join(tmpdir(), 'uh-'))
  const server = createServer((socket) => {
    socket.on('error', () => {})
    socket.once('data', (raw) => (typeof reply === 'string' ? socket.end(reply) : reply(socket, String(raw))))
  })
  onTestFinished(() => {
    server.close()
    rmSync(directory, { recursive: true, force: true })
  })
  await once(server.listen(join(directory, 's')), 'listening')
  return requestUnixSocket(join(directory, 's'), { path: '/a', ...options })
}

test('sends GET without a body, and POST with the length of the body in bytes', async () => {
  const echo = (socket: Socket, raw: string) => socket.end(`${OK}\r\n${raw}`)
  expect(await text((await send(echo, { headers: { host: 'docker' } })).body)).toBe(
    'GET /a HTTP/1.1\r\nhost: docker\r\nconnection: close\r\n\r\n',
  )
  expect(await text((await send(echo, { body: 'ß' })).body)).toBe(
    'POST /a HTTP/1.1\r\nhost: localhost\r\ncontent-length: 2\r\nconnection: close\r\n\r\nß',
  )
})

test.each([
  ['a length', `${OK}Content-Length: 2\r\n\r\nabcd`, 'ab', true],
  ['chunks', `${OK}Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n1\r\nb\r\n0\r\n\r\n`, 'ab', true],
  ['no framing', `${OK}\r\nab`, 'ab', false],
  ['no content', 'HTTP/1.1 204 No Content\r\n\r\n', '', true],
  ['interim responses', `${PROCESSING.repeat(3)}${OK}Content-Length: 2\r\n\r\nab`, 'ab', true],
])('reads a response with %s', async (_, reply, body, delimited) => {
  const response = await send(reply)
  expect([await text(response.body), response.delimited]).toEqual([body, delimited])
})

test.each([
  `${OK}Content-Length: 9\r\n\r\nab`,
  `${OK}Transfer-Encoding: chunked\r\n\r\n2\r\nab\r\n`,
  `${OK}Transfer-Encoding: chunked\r\n\r\nzz\r\n`,
  `${OK}Transfer-Encoding: chunked\r\n\r\n-1\r\n\r\n0\r\n\r\n`,
])('reports the incomplete body of %j', async (reply) => {
  await expect(text((await send(reply)).body)).rejects.toThrow(TruncatedResponseError)
})

test.each([
  ['another protocol', '+PONG\r\n\r\n'],
  ['an invalid length', `${OK}Content-Length: many\r\n\r\n`],
  ['a head over 16 KiB', `${OK}x: ${'y'.repeat(17_000)}\r\n\r\n`],
])('rejects %s', async (_, reply) => {
  await expect(send(reply)).rejects.toThrow('invalid HTTP response')
})

test('reports a connection that closes before the head as ECONNRESET', async () => {
  await expect(send(OK)).rejects.toMatchObject({ code: 'ECONNRESET' })
})

test.each([{ path: '/a\r\nb' }, { headers: { accept: 'a\nb: c' } }, { headers: { accept: 'a\u010ab: c' } }])(
  'does not send a line break in %j',
  async (options) => {
    await expect(send(OK, options)).rejects.toThrow('invalid character')
  },
)

test('times out before the first byte, and only once more after 102 Processing', async () => {
  const timeouts = { firstByteTimeoutMs: 1000, processingTimeoutMs: 1200 }
  const keepProcessing = (socket: Socket) => {
    const timer = setInterval(() => socket.write(PROCESSING), 20)
    socket.once('close', () => clearInterval(timer))
  }
  await Promise.all([
    expect(send(() => {}, timeouts)).rejects.toMatchObject({
      code: 'ETIMEDOUT',
      message: 'no response within 1 s',
    }),
    expect(send(keepProcessing, timeouts)).rejects.toThrow('no response within 1.2 s'),
  ])
})
