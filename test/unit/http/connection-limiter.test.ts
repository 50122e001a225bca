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
import {
  type ConnectionLimits,
  getClientId,
  limitConnections,
  limitConnectionsPerUser,
  SLOW_REQUEST_CHECK_INTERVAL_MS,
} from '../../../src/http/connection-limiter.ts'
import { resolvePaths } from '../../../src/platform/paths.ts'
import { loadIdentity } from '../../../src/server/pki/identity.ts'
import { freshAddresses } from '../../support/addresses.ts'
import { until } from '../../support/until.ts'

const PORT = 9003
const [here, one, two] = freshAddresses()
const plenty = { connectsPerClientPerSecond: 1000, anonymousConnectsPerSecond: 1000, requestsPerSecond: 1000 }
let server: Server
let open: Socket[]
let answer: RequestListener
beforeEach(() => {
  open = []
  answer = (_, reply) => reply.end('yes')
})
afterEach(async () => {
  for (const socket of open) socket.destroy()
  server.closeAllConnections()
  server.close()
  await once(server, 'close')
})

async function start(limits: ConnectionLimits, made = createServer({ connectionsCheckingInterval: 50 })) {
  server = made as Server
  server.on('request', (call, reply) => answer(call, reply))
  limitConnections(server, limits)
  server.listen({ host: here, port: PORT })
  await once(server, 'listening')
}

/** A connection that says nothing. */
async function silent(localAddress: string): Promise<Socket> {
  const socket = connect({ host: here, port: PORT, localAddress })
  socket.on('error', () => {})
  open.push(socket)
  await once(socket, 'connect')
  return socket
}
async function ask(localAddress: string): Promise<string> {
  const call = request({ host: here, port: PORT, localAddress, agent: false })
  call.end()
  const [response] = await once(call, 'response')
  return text(response)
}
const ended = (sockets: readonly Socket[]) => sockets.filter(({ closed }) => closed).length

test('an address that has its share loses its own silent connections, and gets none while all are answered', async () => {
  await start({ maxConnections: 100, maxConnectionsPerClient: 3, ...plenty })
  const others = await silent(two)
  const held = [await silent(one), await silent(one), await silent(one)]
  // A load balancer and a user may have one address.
  expect(await ask(one)).toBe('yes')
  expect([ended(held), ended([others])]).toEqual([1, 0])
  const release = Promise.withResolvers<void>()
  let came = 0
  answer = async (_, reply) => {
    came += 1
    await release.promise
    reply.end('late')
  }
  const asked = [ask(one), ask(one), ask(one)]
  await until('all have come', () => came === 3)
  await expect(ask(one)).rejects.toThrow()
  release.resolve()
  expect(await Promise.all(asked)).toEqual(['late', 'late', 'late'])
})

test('when all places are taken, who was without a question for longest gives way, and who waits for an answer never', async () => {
  await start({ maxConnections: 4, maxConnectionsPerClient: 100, ...plenty })
  const release = Promise.withResolvers<void>()
  let came = false
  answer = async (_, reply) => {
    came = true
    await release.promise
    reply.end('late')
  }
  const asked = ask(two)
  await until('the question is there', () => came)
  const idle: Socket[] = []
  for (let i = 0; i < 20; i++) idle.push(await silent(one))
  await until('the first have gone', () => ended(idle) === 17)
  expect(idle.slice(-3).some(({ closed }) => closed)).toBe(false)
  answer = (_, reply) => reply.end('yes')
  expect(await ask(two)).toBe('yes')
  release.resolve()
  expect(await asked).toBe('late')
})

test('where all wait for answers that they may never read, who has most places gives way', async () => {
  await start({ maxConnections: 4, maxConnectionsPerClient: 3, ...plenty })
  let came = 0
  answer = () => {
    came += 1
  }
  const never = [one, one, one, two].map((from) => ask(from).catch(() => from))
  await until('all have come', () => came === 4)
  answer = (_, reply) => reply.end('yes')
  expect(await ask(one.replace(/\d+$/, '98'))).toBe('yes')
  expect(await Promise.race(never)).toBe(one)
})

test('new connections of an address, and of all strangers, are so many a second; who is known is no stranger', async () => {
  const limits = { ...plenty, connectsPerClientPerSecond: 4, anonymousConnectsPerSecond: 2 }
  await start({
    maxConnections: 100,
    maxConnectionsPerClient: 100,
    ...limits,
    isTrusted: (address) => address === two,
  })
  /** How many of many connections from there are taken, and how many may be: a burst of 2 s, and the rate. */
  const tries = async (from: string, perSecond: number) => {
    const begun = performance.now()
    const answers = await Promise.all(Array.from({ length: 100 }, () => ask(from).catch(() => 'no')))
    const taken = answers.filter((said) => said === 'yes').length
    return { taken, most: perSecond * (2 + (performance.now() - begun) / 1000) + 1 }
  }
  const member = await tries(two, limits.connectsPerClientPerSecond)
  const stranger = await tries(one, limits.anonymousConnectsPerSecond)
  expect(member.taken).toBeGreaterThanOrEqual(8)
  expect(member.taken).toBeLessThanOrEqual(member.most)
  expect(stranger.taken).toBeGreaterThanOrEqual(4)
  expect(stranger.taken).toBeLessThanOrEqual(stranger.most)
})

test('a host that has many addresses does not use up what all strangers may open', async () => {
  await start({
    maxConnections: 1000,
    maxConnectionsPerClient: 100,
    ...plenty,
    anonymousConnectsPerSecond: 40,
  })
  const many = Array.from({ length: 10 }, (_, i) => one.replace(/\d+$/, String(100 + i)))
  const tries = many.flatMap((from) => Array.from({ length: 50 }, () => ask(from).catch(() => 'no')))
  expect((await Promise.all(tries)).filter((said) => said === 'no').length).toBeGreaterThan(100)
  expect(await ask(two)).toBe('yes')
})

test.each(['', 'expect: a wonder\r\n'])(
  'who asks more than its share, on however few connections, loses them and gets no other; the rest are heard (%j)',
  async (header) => {
    const requestsPerSecond = 20
    await start({
      maxConnections: 100,
      maxConnectionsPerClient: 100,
      ...plenty,
      requestsPerSecond: requestsPerSecond,
    })
    let answered = 0
    answer = (_, reply) => {
      answered += 1
      reply.end('yes')
    }
    const begun = performance.now()
    const flood = [await silent(one), await silent(one)]
    flood[1]!.resume()
    let said = ''
    flood[0]!.on('data', (piece) => {
      said += piece
    })
    flood[0]!.write(`GET / HTTP/1.1\r\nhost: a\r\n${header}\r\n`.repeat(5000))
    await until('both have ended', () => ended(flood) === 2)
    // All 5,000 were answered, and who else asked waited for that: 1.7 s on 9003.
    answered += said.split(' 417 ').length - 1
    expect(answered).toBeLessThanOrEqual(requestsPerSecond * (2 + (performance.now() - begun) / 1000) + 1)
    expect(said.split('HTTP/1.1 ').at(-1)).toMatch(
      /^503 .*retry-after: 10\r\n.*no more are heard for 10 s\./is,
    )
    await expect(ask(one)).rejects.toThrow()
    expect(await ask(two)).toBe('yes')
  },
)

describe('on a unix socket', () => {
  test('each user has a share, and each process of the services', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'pl-'))
    try {
      const socketPath = join(folder, 'socket')
      let came = 0
      const uidOf = (nth: number) => (nth <= 300 ? 1000 : nth === 301 ? 1001 : 7)
      server = createServer((call, reply) => reply.end(getClientId(call.socket)))
      limitConnectionsPerUser(server, () => ({ pid: 812, uid: uidOf(++came) }), 7, 100)
      server.listen(socketPath)
      await once(server, 'listening')
      open = Array.from({ length: 300 }, () => connect(socketPath).on('error', () => {}))
      await until('the first user has no more than its share', () => ended(open) === 44)
      const asked = async () => {
        const call = request({ socketPath, agent: false }).end()
        const [response] = await once(call, 'response')
        return text(response)
      }
      expect([await asked(), await asked()]).toEqual(['uid 1001', 'a service: 812'])
    } finally {
      rmSync(folder, { recursive: true, force: true })
    }
  })
})

describe('above TLS', () => {
  test('a question keeps its connection, a handshake that does not go on gives way', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'pl-'))
    try {
      const { key, certificate: cert } = loadIdentity(resolvePaths(folder))
      const made = createSecureServer({
        key,
        cert,
        connectionsCheckingInterval: SLOW_REQUEST_CHECK_INTERVAL_MS,
      })
      await start({ maxConnections: 3, maxConnectionsPerClient: 100, ...plenty }, made as never)
      const release = Promise.withResolvers<void>()
      let came = false
      answer = async (_, reply) => {
        came = true
        await release.promise
        reply.end('late')
      }
      const call = secureRequest({ host: here, port: PORT, localAddress: two, rejectUnauthorized: false })
      call.end()
      await until('the question is there', () => came)
      const idle: Socket[] = []
      for (let i = 0; i < 10; i++) idle.push(await silent(one))
      await until('all but two have gone', () => ended(idle) === 8)
      const socket = secureConnect({ host: here, port: PORT, rejectUnauthorized: false })
      open.push(socket)
      await once(socket, 'secureConnect')
      release.resolve()
      const [response] = await once(call, 'response')
      expect(await text(response)).toBe('late')
    } finally {
      rmSync(folder, { recursive: true, force: true })
    }
  })
})
