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
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { loadOrCreateTlsIdentity, type ServerTlsIdentity } from '../../../../src/cluster/pki/identity.ts'
import {
  type CertificateVerifier,
  PinnedPool,
  type PinnedPoolOptions,
} from '../../../../src/http/client/pinned-pool.ts'
import { type HttpRequest, readResponseBody, sendRequest } from '../../../../src/http/client/request.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { until } from '../../../support/until.ts'

const PORT = 9001
let directory: string
let serverIdentity: ServerTlsIdentity
let clientIdentity: ServerTlsIdentity
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'pi-'))
  serverIdentity = loadOrCreateTlsIdentity(resolvePaths(join(directory, 'theirs')))
  clientIdentity = loadOrCreateTlsIdentity(resolvePaths(join(directory, 'mine')))
})
afterAll(() => rmSync(directory, { recursive: true, force: true }))

let host: string
const closers: (() => unknown)[] = []
beforeEach(() => {
  host = freshAddresses()[0]
})
afterEach(async () => {
  for (const close of closers.splice(0)) await close()
})

/** Starts the server and tracks its open connections. */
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
      {
        key: serverIdentity.key,
        cert: serverIdentity.certificate,
        requestCert: true,
        rejectUnauthorized: false,
      },
      listener,
    ),
  )

function createClient(behavior: Partial<PinnedPoolOptions> = {}): PinnedPool {
  const https = new PinnedPool({ connectMs: 5000, maxKeepAliveSockets: 4, ...behavior })
  closers.unshift(() => https.close())
  return https
}

type PinnedRequest = HttpRequest & { readonly verifyCertificate: CertificateVerifier }

function send(pool: PinnedPool, { verifyCertificate = () => {}, ...overrides }: Partial<PinnedRequest> = {}) {
  const destination = pool.getDestination(host, PORT, verifyCertificate)
  return sendRequest(destination, { path: '/v1/thing', body: '{"secret":1}', ...overrides })
}

function sendAbortable(pool: PinnedPool) {
  const controller = new AbortController()
  const response = send(pool, { signal: controller.signal })
  return { response, abort: (reason: Error) => controller.abort(reason) }
}

/** Sends a request and returns the response body. */
async function fetchBody(https: PinnedPool, overrides: Partial<PinnedRequest> = {}): Promise<string> {
  return readResponseBody(await send(https, overrides), 1000, 'the server')
}

test('sends the request with the client certificate, and passes the server certificate to the verifier', async () => {
  const seen: unknown[] = []
  await serve(async (incoming, reply) => {
    const { fingerprint256 } = (incoming.socket as TLSSocket).getPeerCertificate()
    seen.push(
      `${incoming.method} ${incoming.url} ${await readResponseBody(incoming, 100, 'the client')}`,
      fingerprint256,
    )
    reply.end('ok')
  })
  const https = createClient({ identity: clientIdentity })
  const verified: (string | undefined)[] = []
  expect(await fetchBody(https, { verifyCertificate: (fingerprint) => verified.push(fingerprint) })).toBe(
    'ok',
  )
  expect(await fetchBody(https, { body: undefined, path: '/v1/other' })).toBe('ok')
  expect(verified).toEqual([serverIdentity.fingerprint])
  const me = clientIdentity.fingerprint
  expect(seen).toEqual(['POST /v1/thing {"secret":1}', me, 'GET /v1/other ', me])
})

test('sends nothing to a server that fails certificate verification', async () => {
  let bytes = 0
  const pair = { key: serverIdentity.key, cert: serverIdentity.certificate }
  const { open } = await listen(
    createTlsServer(pair, (socket) => {
      socket.on('error', () => {})
      socket.on('data', (chunk) => {
        bytes += chunk.length
      })
    }),
  )
  const verify = () => {
    throw new Error('certificate mismatch')
  }
  await expect(fetchBody(createClient(), { verifyCertificate: verify })).rejects.toThrow(
    'certificate mismatch',
  )
  await until('the connection is closed', () => open.size === 0)
  expect(bytes).toBe(0)
  const { response, abort } = sendAbortable(createClient())
  await until('the request reaches the server', () => bytes > 0)
  abort(new Error('enough'))
  await expect(response).rejects.toThrow('enough')
})

test('reuses connections if keep-alive is on, and verifies the certificate for every request', async () => {
  let connections = 0
  const { server, open } = await serve((_, reply) => reply.end('ok'))
  server.on('secureConnection', () => {
    connections += 1
  })
  const https = createClient()
  let isTrusted = true
  const verify = () => {
    if (!isTrusted) throw new Error('no longer a member')
  }
  for (let i = 0; i < 3; i++) await fetchBody(https, { verifyCertificate: verify })
  expect([connections, open.size]).toEqual([1, 1])
  isTrusted = false
  await expect(fetchBody(https, { verifyCertificate: verify })).rejects.toThrow('no longer a member')
  await until('the connection is closed', () => open.size === 0)
  const once = createClient({ maxKeepAliveSockets: 0 })
  for (let i = 0; i < 3; i++) await fetchBody(once)
  expect(connections).toBe(4)
  await until('no connection is open', () => open.size === 0)
})

test('times out on a silent server and leaves no connection open', async () => {
  const { open } = await listen(createTcpServer((socket) => socket.resume()))
  const https = createClient({ connectMs: 200, maxKeepAliveSockets: 1 })
  const pending = [1, 2, 3].map(() => send(https))
  const results = await Promise.allSettled(pending)
  expect(results.map((fingerprint) => (fingerprint as PromiseRejectedResult).reason.message)).toEqual(
    Array(3).fill('connection timed out after 0.2 s'),
  )
  await until('no connection is open', () => open.size === 0)
})

test('can abort while connecting and while reading the body', async () => {
  const silent = await listen(createTcpServer((socket) => socket.resume()))
  const early = sendAbortable(createClient({ connectMs: 300 }))
  early.abort(new Error('enough'))
  await expect(early.response).rejects.toThrow('enough')
  await until('no connection is open', () => silent.open.size === 0)
  for (const close of closers.splice(1)) await close()
  const { open } = await serve((_, reply) => void reply.writeHead(200).write('half'))
  const late = sendAbortable(createClient())
  const head = await late.response
  const text = expect(readResponseBody(head, 1000, 'it')).rejects.toThrow('too long')
  late.abort(new Error('too long'))
  await text
  await until('no connection is open', () => open.size === 0)
})

test('rejects promptly if the server is down, disconnects or sends too much', async () => {
  await expect(fetchBody(createClient())).rejects.toMatchObject({ code: 'ECONNREFUSED' })
  let behavior: RequestListener = (_, reply) => reply.end('x'.repeat(2000))
  await serve((incoming, reply) => behavior(incoming, reply))
  await expect(fetchBody(createClient())).rejects.toThrow('the response from the server exceeds 1.0 kB')
  behavior = (_, reply) => reply.writeHead(200, { 'content-length': 99 }).write('x', () => reply.destroy())
  await expect(fetchBody(createClient())).rejects.toThrow('aborted')
  behavior = (incoming) => incoming.socket.destroy()
  await expect(fetchBody(createClient())).rejects.toThrow('hang up')
})

test('reports 102 Processing only once', async () => {
  await serve((_, reply) => {
    for (let i = 0; i < 3; i++) reply.writeProcessing()
    reply.end('ok')
  })
  const events: string[] = []
  const hooks = { onConnected: () => events.push('connected'), onProcessing: () => events.push('processing') }
  expect(await fetchBody(createClient(), hooks)).toBe('ok')
  expect(events).toEqual(['connected', 'processing'])
})

/** Creates a key and a certificate that was valid for one day in 2000. */
function createExpiredPair(): { key: string; cert: string } {
  const at = (name: string) => join(directory, name)
  const settings = `
[ca]
default_ca = it
[it]
new_certs_dir = ${directory}
database = ${at('database')}
rand_serial = yes
default_md = sha256
policy = any
[any]
commonName = supplied
`
  writeFileSync(at('settings'), settings)
  writeFileSync(at('database'), '')
  const openssl = (args: string) => execFileSync('openssl', args.split(' '), { stdio: 'pipe' })
  openssl(
    `req -new -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=old -keyout ${at('old.key')} -out ${at('old.csr')}`,
  )
  openssl(
    `ca -batch -notext -selfsign -config ${at('settings')} -keyfile ${at('old.key')} -in ${at('old.csr')} -out ${at('old.crt')} -startdate 000101000000Z -enddate 000102000000Z`,
  )
  return { key: readFileSync(at('old.key'), 'utf8'), cert: readFileSync(at('old.crt'), 'utf8') }
}

test('accepts a pinned certificate even if it has expired (docs/reference/accounts.md)', async () => {
  const pair = createExpiredPair()
  const { fingerprint256, validToDate } = new X509Certificate(pair.cert)
  expect(validToDate.getUTCFullYear()).toBe(2000)
  const presented: (string | undefined)[] = []
  await listen(
    createServer({ ...pair, requestCert: true, rejectUnauthorized: false }, (incoming, reply) => {
      presented.push((incoming.socket as TLSSocket).getPeerCertificate().fingerprint256)
      reply.end('accepted')
    }),
  )
  const verify = (fingerprint: string | undefined) => void presented.push(fingerprint)
  const https = createClient({ identity: { key: pair.key, certificate: pair.cert } })
  const response = send(https, { verifyCertificate: verify })
  expect(await readResponseBody(await response, 100, 'it')).toBe('accepted')
  expect(presented).toEqual([fingerprint256, fingerprint256])
  // New certificates outlast any server.
  const remainingMs = new X509Certificate(serverIdentity.certificate).validToDate.getTime() - Date.now()
  expect(remainingMs / 86_400_000).toBeGreaterThan(36_000)
})
