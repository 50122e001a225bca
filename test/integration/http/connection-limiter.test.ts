import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, type RequestListener, request, type Server } from 'node:http'
import { createServer as createSecureServer, request as secureRequest } from 'node:https'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { connect as secureConnect } from 'node:tls'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { loadOrCreateTlsIdentity } from '../../../src/cluster/pki/identity.ts'
import {
  type ConnectionLimits,
  getClientId,
  limitConnections,
  limitConnectionsPerUser,
  SLOW_REQUEST_CHECK_INTERVAL_MS,
} from '../../../src/http/connection-limiter.ts'
import { freshAddresses } from '../../support/addresses.ts'
import { until } from '../../support/until.ts'

const PORT = 9003
const [serverAddress, clientA, clientB] = freshAddresses()
const GENEROUS_RATES = {
  connectsPerClientPerSecond: 1000,
  anonymousConnectsPerSecond: 1000,
  requestsPerSecond: 1000,
}
let server: Server
let openSockets: Socket[]
let handler: RequestListener
beforeEach(() => {
  openSockets = []
  handler = (_, reply) => reply.end('yes')
})
afterEach(async () => {
  for (const socket of openSockets) socket.destroy()
  server.closeAllConnections()
  server.close()
  await once(server, 'close')
})

async function start(
  limits: ConnectionLimits,
  httpServer = createServer({ connectionsCheckingInterval: 50 }),
) {
  server = httpServer as Server
  server.on('request', (incoming, reply) => handler(incoming, reply))
  limitConnections(server, limits)
  server.listen({ host: serverAddress, port: PORT })
  await once(server, 'listening')
}

/** Opens a connection that sends nothing. */
async function connectIdle(localAddress: string): Promise<Socket> {
  const socket = connect({ host: serverAddress, port: PORT, localAddress })
  socket.on('error', () => {})
  openSockets.push(socket)
  await once(socket, 'connect')
  return socket
}
async function get(localAddress: string): Promise<string> {
  const incoming = request({ host: serverAddress, port: PORT, localAddress, agent: false })
  incoming.end()
  const [response] = await once(incoming, 'response')
  return text(response)
}
const countClosed = (sockets: readonly Socket[]) => sockets.filter(({ closed }) => closed).length

test('a client at its limit loses its own idle connections, and is rejected while all are busy', async () => {
  await start({ maxConnections: 100, maxConnectionsPerClient: 3, ...GENEROUS_RATES })
  const otherClientSocket = await connectIdle(clientB)
  const held = [await connectIdle(clientA), await connectIdle(clientA), await connectIdle(clientA)]
  // A load balancer and a user may share an address.
  expect(await get(clientA)).toBe('yes')
  expect([countClosed(held), countClosed([otherClientSocket])]).toEqual([1, 0])
  const release = Promise.withResolvers<void>()
  let arrived = 0
  handler = async (_, reply) => {
    arrived += 1
    await release.promise
    reply.end('late')
  }
  const pending = [get(clientA), get(clientA), get(clientA)]
  await until('all requests have arrived', () => arrived === 3)
  await expect(get(clientA)).rejects.toThrow()
  release.resolve()
  expect(await Promise.all(pending)).toEqual(['late', 'late', 'late'])
})

test('at the total limit, the longest-idle connection is closed and busy ones are kept', async () => {
  await start({ maxConnections: 4, maxConnectionsPerClient: 100, ...GENEROUS_RATES })
  const release = Promise.withResolvers<void>()
  let arrived = false
  handler = async (_, reply) => {
    arrived = true
    await release.promise
    reply.end('late')
  }
  const pending = get(clientB)
  await until('the request has arrived', () => arrived)
  const idle: Socket[] = []
  for (let i = 0; i < 20; i++) idle.push(await connectIdle(clientA))
  await until('the oldest connections are closed', () => countClosed(idle) === 17)
  expect(idle.slice(-3).some(({ closed }) => closed)).toBe(false)
  handler = (_, reply) => reply.end('yes')
  expect(await get(clientB)).toBe('yes')
  release.resolve()
  expect(await pending).toBe('late')
})

test('if all connections are busy, the client with the most connections loses one', async () => {
  await start({ maxConnections: 4, maxConnectionsPerClient: 3, ...GENEROUS_RATES })
  let arrived = 0
  handler = () => {
    arrived += 1
  }
  const unanswered = [clientA, clientA, clientA, clientB].map((from) => get(from).catch(() => from))
  await until('all requests have arrived', () => arrived === 4)
  handler = (_, reply) => reply.end('yes')
  expect(await get(clientA.replace(/\d+$/, '98'))).toBe('yes')
  expect(await Promise.race(unanswered)).toBe(clientA)
})

test('limits the connection rate per client and for all untrusted clients, exempting trusted ones from the latter', async () => {
  const limits = { ...GENEROUS_RATES, connectsPerClientPerSecond: 4, anonymousConnectsPerSecond: 2 }
  await start({
    maxConnections: 100,
    maxConnectionsPerClient: 100,
    ...limits,
    isTrusted: (address) => address === clientB,
  })
  /**
   * Opens 100 connections. Returns how many were accepted, and the maximum that a 2 s burst plus the rate
   * allows.
   */
  const attempts = async (from: string, perSecond: number) => {
    const startedAt = performance.now()
    const responses = await Promise.all(Array.from({ length: 100 }, () => get(from).catch(() => 'no')))
    const accepted = responses.filter((received) => received === 'yes').length
    return { taken: accepted, most: perSecond * (2 + (performance.now() - startedAt) / 1000) + 1 }
  }
  const trusted = await attempts(clientB, limits.connectsPerClientPerSecond)
  const untrusted = await attempts(clientA, limits.anonymousConnectsPerSecond)
  expect(trusted.taken).toBeGreaterThanOrEqual(8)
  expect(trusted.taken).toBeLessThanOrEqual(trusted.most)
  expect(untrusted.taken).toBeGreaterThanOrEqual(4)
  expect(untrusted.taken).toBeLessThanOrEqual(untrusted.most)
})

test('a host with many addresses cannot use up the shared connection rate', async () => {
  await start({
    maxConnections: 1000,
    maxConnectionsPerClient: 100,
    ...GENEROUS_RATES,
    anonymousConnectsPerSecond: 40,
  })
  const many = Array.from({ length: 10 }, (_, i) => clientA.replace(/\d+$/, String(100 + i)))
  const attempts = many.flatMap((from) => Array.from({ length: 50 }, () => get(from).catch(() => 'no')))
  expect((await Promise.all(attempts)).filter((received) => received === 'no').length).toBeGreaterThan(100)
  expect(await get(clientB)).toBe('yes')
})

test.each(['', 'expect: unsupported\r\n'])(
  'a client over the request rate is disconnected and banned, and other clients are served (%j)',
  async (header) => {
    const requestsPerSecond = 20
    await start({
      maxConnections: 100,
      maxConnectionsPerClient: 100,
      ...GENEROUS_RATES,
      requestsPerSecond: requestsPerSecond,
    })
    let served = 0
    handler = (_, reply) => {
      served += 1
      reply.end('yes')
    }
    const startedAt = performance.now()
    const flood = [await connectIdle(clientA), await connectIdle(clientA)]
    flood[1]!.resume()
    let received = ''
    flood[0]!.on('data', (chunk) => {
      received += chunk
    })
    flood[0]!.write(`GET / HTTP/1.1\r\nhost: a\r\n${header}\r\n`.repeat(5000))
    await until('both connections are closed', () => countClosed(flood) === 2)
    // Serving all 5,000 pipelined requests would delay other clients by 1.7 s.
    served += received.split(' 417 ').length - 1
    expect(served).toBeLessThanOrEqual(requestsPerSecond * (2 + (performance.now() - startedAt) / 1000) + 1)
    expect(received.split('HTTP/1.1 ').at(-1)).toMatch(/^503 .*retry-after: 10\r\n.*blocked for 10 s\./is)
    await expect(get(clientA)).rejects.toThrow()
    expect(await get(clientB)).toBe('yes')
  },
)

describe('on a unix socket', () => {
  test('applies the limits per user, and per process for the service user', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'pl-'))
    try {
      const socketPath = join(directory, 'socket')
      let arrived = 0
      const getUid = (nth: number) => (nth <= 300 ? 1000 : nth === 301 ? 1001 : 7)
      server = createServer((incoming, reply) => reply.end(getClientId(incoming.socket)))
      limitConnectionsPerUser(server, () => ({ pid: 812, uid: getUid(++arrived) }), 7, 100)
      server.listen(socketPath)
      await once(server, 'listening')
      openSockets = Array.from({ length: 300 }, () => connect(socketPath).on('error', () => {}))
      await until('the first user is within the limit', () => countClosed(openSockets) === 44)
      const pending = async () => {
        const incoming = request({ socketPath, agent: false }).end()
        const [response] = await once(incoming, 'response')
        return text(response)
      }
      expect([await pending(), await pending()]).toEqual(['uid 1001', 'service pid 812'])
    } finally {
      rmSync(directory, { recursive: true, force: true })
    }
  })
})

describe('over TLS', () => {
  test('keeps a connection with a request in progress, and evicts stalled handshakes', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'pl-'))
    try {
      const { key, certificate: cert } = loadOrCreateTlsIdentity(resolvePaths(directory))
      const httpServer = createSecureServer({
        key,
        cert,
        connectionsCheckingInterval: SLOW_REQUEST_CHECK_INTERVAL_MS,
      })
      await start({ maxConnections: 3, maxConnectionsPerClient: 100, ...GENEROUS_RATES }, httpServer as never)
      const release = Promise.withResolvers<void>()
      let arrived = false
      handler = async (_, reply) => {
        arrived = true
        await release.promise
        reply.end('late')
      }
      const incoming = secureRequest({
        host: serverAddress,
        port: PORT,
        localAddress: clientB,
        rejectUnauthorized: false,
      })
      incoming.end()
      await until('the request has arrived', () => arrived)
      const idle: Socket[] = []
      for (let i = 0; i < 10; i++) idle.push(await connectIdle(clientA))
      await until('all but two are closed', () => countClosed(idle) === 8)
      const socket = secureConnect({ host: serverAddress, port: PORT, rejectUnauthorized: false })
      openSockets.push(socket)
      await once(socket, 'secureConnect')
      release.resolve()
      const [response] = await once(incoming, 'response')
      expect(await text(response)).toBe('late')
    } finally {
      rmSync(directory, { recursive: true, force: true })
    }
  })
})
