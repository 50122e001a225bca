import { execFileSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import type { RequestListener } from 'node:http'
import { createServer } from 'node:https'
import { createServer as createTcpServer, type Server, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createServer as createTlsServer, type TLSSocket } from 'node:tls'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import {
  type PinnedClientOptions,
  PinnedHttpsClient,
  type PinnedRequest,
  readResponseBody,
} from '../../../src/http/pinned-client.ts'
import { resolvePaths } from '../../../src/platform/paths.ts'
import { loadIdentity, type ServerIdentity } from '../../../src/server/pki/identity.ts'
import { freshAddresses } from '../../support/addresses.ts'
import { until } from '../../support/until.ts'

const PORT = 9001
let folder: string
let theirs: ServerIdentity
let mine: ServerIdentity
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'pi-'))
  theirs = loadIdentity(resolvePaths(join(folder, 'theirs')))
  mine = loadIdentity(resolvePaths(join(folder, 'mine')))
})
afterAll(() => rmSync(folder, { recursive: true, force: true }))

let host: string
const closers: (() => unknown)[] = []
beforeEach(() => {
  host = freshAddresses()[0]
})
afterEach(async () => {
  for (const close of closers.splice(0)) await close()
})

/** Listens, and counts the connections that are open. */
async function listen<S extends Server>(server: S): Promise<{ server: S; open: Set<Socket> }> {
  const open = new Set<Socket>()
  server.on('connection', (socket: Socket) => {
    open.add(socket)
    socket.on('error', () => {})
    socket.once('close', () => open.delete(socket))
  })
  server.listen({ host, port: PORT })
  await once(server, 'listening')
  closers.push(() => {
    for (const socket of open) socket.destroy()
    server.close()
    return once(server, 'close')
  })
  return { server, open }
}

const serve = (listener: RequestListener) =>
  listen(
    createServer(
      { key: theirs.key, cert: theirs.certificate, requestCert: true, rejectUnauthorized: false },
      listener,
    ),
  )

function asker(way: Partial<PinnedClientOptions> = {}): PinnedHttpsClient {
  const https = new PinnedHttpsClient({ connectMs: 5000, maxKeepAliveSockets: 4, ...way })
  closers.unshift(() => https.close())
  return https
}

const question = (more: Partial<PinnedRequest> = {}): PinnedRequest => ({
  host,
  port: PORT,
  path: '/v1/thing',
  body: '{"secret":1}',
  verifyCertificate: () => {},
  ...more,
})

/** The whole of an answer. */
async function answered(https: PinnedHttpsClient, more: Partial<PinnedRequest> = {}): Promise<string> {
  return readResponseBody(await https.request(question(more)).response, 1000, 'it answered')
}

test('a question comes to the server as it is, from whom it is, and the certificate is given to be judged', async () => {
  const seen: unknown[] = []
  await serve(async (call, reply) => {
    const { fingerprint256 } = (call.socket as TLSSocket).getPeerCertificate()
    seen.push(`${call.method} ${call.url} ${await readResponseBody(call, 100, 'it asked')}`, fingerprint256)
    reply.end('well')
  })
  const https = asker({ identity: mine })
  const judged: (string | undefined)[] = []
  expect(await answered(https, { verifyCertificate: (one) => judged.push(one) })).toBe('well')
  expect(await answered(https, { body: undefined, path: '/v1/other' })).toBe('well')
  expect(judged).toEqual([theirs.fingerprint])
  const me = mine.fingerprint
  expect(seen).toEqual(['POST /v1/thing {"secret":1}', me, 'GET /v1/other ', me])
})

test('nothing is sent to a server whose certificate is not the right one', async () => {
  let bytes = 0
  const pair = { key: theirs.key, cert: theirs.certificate }
  const { open } = await listen(
    createTlsServer(pair, (socket) => {
      socket.on('error', () => {})
      socket.on('data', (part) => {
        bytes += part.length
      })
    }),
  )
  const judge = () => {
    throw new Error('its certificate is another')
  }
  await expect(answered(asker(), { verifyCertificate: judge })).rejects.toThrow('its certificate is another')
  await until('the connection is ended', () => open.size === 0)
  expect(bytes).toBe(0)
  const { response, abort } = asker().request(question())
  await until('the question comes to the right one', () => bytes > 0)
  abort(new Error('enough'))
  await expect(response).rejects.toThrow('enough')
})

test('a connection is kept for the next questions, and the certificate judged for each; or not kept', async () => {
  let connections = 0
  const { server, open } = await serve((_, reply) => reply.end('well'))
  server.on('secureConnection', () => {
    connections += 1
  })
  const https = asker()
  let right = true
  const judge = () => {
    if (!right) throw new Error('it is no member any more')
  }
  for (let i = 0; i < 3; i++) await answered(https, { verifyCertificate: judge })
  expect([connections, open.size]).toEqual([1, 1])
  right = false
  await expect(answered(https, { verifyCertificate: judge })).rejects.toThrow('it is no member any more')
  await until('the connection is ended', () => open.size === 0)
  const once = asker({ maxKeepAliveSockets: 0 })
  for (let i = 0; i < 3; i++) await answered(once)
  expect(connections).toBe(4)
  await until('none is kept', () => open.size === 0)
})

test('a server that takes connections and says nothing is given up in time, and leaves none open', async () => {
  const { open } = await listen(createTcpServer((socket) => socket.resume()))
  const https = asker({ connectMs: 200, maxKeepAliveSockets: 1 })
  const asked = [1, 2, 3].map(() => https.request(question()).response)
  const results = await Promise.allSettled(asked)
  expect(results.map((one) => (one as PromiseRejectedResult).reason.message)).toEqual(
    Array(3).fill('no connection within 0.2 s'),
  )
  await until('none is left', () => open.size === 0)
})

test('who asks can give up at any time: while the connection is made, and while the answer comes', async () => {
  const silent = await listen(createTcpServer((socket) => socket.resume()))
  const early = asker({ connectMs: 300 }).request(question())
  early.abort(new Error('enough'))
  await expect(early.response).rejects.toThrow('enough')
  await until('none is left', () => silent.open.size === 0)
  for (const close of closers.splice(1)) await close()
  const { open } = await serve((_, reply) => void reply.writeHead(200).write('half'))
  const late = asker().request(question())
  const head = await late.response
  const text = expect(readResponseBody(head, 1000, 'it')).rejects.toThrow('too long')
  late.abort(new Error('too long'))
  await text
  await until('none is left', () => open.size === 0)
})

test('what is not running, breaks off or answers too much is an error, and never waited for', async () => {
  await expect(answered(asker())).rejects.toMatchObject({ code: 'ECONNREFUSED' })
  let way: RequestListener = (_, reply) => reply.end('x'.repeat(2000))
  await serve((call, reply) => way(call, reply))
  await expect(answered(asker())).rejects.toThrow('it answered more than 1.0 kB')
  way = (_, reply) => reply.writeHead(200, { 'content-length': 99 }).write('x', () => reply.destroy())
  await expect(answered(asker())).rejects.toThrow('aborted')
  way = (call) => call.socket.destroy()
  await expect(answered(asker())).rejects.toThrow('hang up')
})

test('it is told once that the server is at work, however often the server says so', async () => {
  await serve((_, reply) => {
    for (let i = 0; i < 3; i++) reply.writeProcessing()
    reply.end('well')
  })
  const told: string[] = []
  const hooks = { onConnected: () => told.push('connected'), onAtWork: () => told.push('at work') }
  expect(await answered(asker(), hooks)).toBe('well')
  expect(told).toEqual(['connected', 'at work'])
})

/** A pair whose certificate was valid for a day in the year 2000. */
function expired(): { key: string; cert: string } {
  const at = (name: string) => join(folder, name)
  const settings = `
[ca]
default_ca = it
[it]
new_certs_dir = ${folder}
database = ${at('database')}
rand_serial = yes
default_md = sha256
policy = any
[any]
commonName = supplied
`
  writeFileSync(at('settings'), settings)
  writeFileSync(at('database'), '')
  const openssl = (words: string) => execFileSync('openssl', words.split(' '), { stdio: 'pipe' })
  openssl(
    `req -new -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=old -keyout ${at('old.key')} -out ${at('old.csr')}`,
  )
  openssl(
    `ca -batch -notext -selfsign -config ${at('settings')} -keyfile ${at('old.key')} -in ${at('old.csr')} -out ${at('old.crt')} -startdate 000101000000Z -enddate 000102000000Z`,
  )
  return { key: readFileSync(at('old.key'), 'utf8'), cert: readFileSync(at('old.crt'), 'utf8') }
}

test('the dates of certificates count for nothing: those that are pinned are taken (docs/security.md)', async () => {
  const pair = expired()
  const { fingerprint256, validToDate } = new X509Certificate(pair.cert)
  expect(validToDate.getUTCFullYear()).toBe(2000)
  const shown: (string | undefined)[] = []
  await listen(
    createServer({ ...pair, requestCert: true, rejectUnauthorized: false }, (call, reply) => {
      shown.push((call.socket as TLSSocket).getPeerCertificate().fingerprint256)
      reply.end('taken')
    }),
  )
  const judge = (fingerprint: string | undefined) => void shown.push(fingerprint)
  const https = asker({ identity: { key: pair.key, certificate: pair.cert } })
  const { response } = https.request(question({ verifyCertificate: judge }))
  expect(await readResponseBody(await response, 100, 'it')).toBe('taken')
  expect(shown).toEqual([fingerprint256, fingerprint256])
  // Those that are made now are valid for longer than any server runs.
  const left = new X509Certificate(theirs.certificate).validToDate.getTime() - Date.now()
  expect(left / 86_400_000).toBeGreaterThan(36_000)
})
