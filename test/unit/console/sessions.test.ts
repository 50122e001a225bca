import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { json } from 'node:stream/consumers'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { ConsoleSessionCache } from '../../../src/console/sessions.ts'
import { OverloadedError } from '../../../src/http/request-queue.ts'

let root: string
let ctsAuth: Server
let lookups: number
let addresses: string[]
let ended: (string | undefined)[]
let sessions: ConsoleSessionCache
beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'co-'))
  const paths = resolvePaths(root)
  mkdirSync(dirname(paths.ctsAuthSocket), { recursive: true })
  lookups = 0
  addresses = []
  ended = []
  // The fake cts-auth knows one session.
  ctsAuth = createServer(async (request, reply) => {
    lookups += 1
    addresses.push(`${request.url} ${request.headers['netq-client-address']}`)
    const { session } = (await json(request)) as { session?: string }
    if (request.url === '/v1/log-in/end') ended.push(session)
    else if (session === 'unwatched') return void reply.end(JSON.stringify({ ended: 'unwatched' }))
    else if (session === 'unverifiable') return void reply.writeHead(500).end('{}')
    const alice = { user: 'alice', administers: false }
    const serverResponse = request.url === '/v1/log-in' ? { ok: true, session: 'new', ...alice } : alice
    reply.end(JSON.stringify(session === undefined || session === 'known' ? serverResponse : {}))
  })
  ctsAuth.listen(paths.ctsAuthSocket)
  await once(ctsAuth, 'listening')
  sessions = new ConsoleSessionCache(paths)
})
afterEach(() => {
  ctsAuth.close()
  rmSync(root, { recursive: true, force: true })
})

test('lookups of invented sessions are rate-limited without affecting other clients', async () => {
  const alice = { user: 'alice', administers: false }
  expect(await sessions.fetchAccount('known', '10.0.0.8')).toEqual(alice)
  const started = performance.now()
  const invented = await Promise.allSettled(
    Array.from({ length: 1000 }, (_, i) => sessions.fetchAccount(`made up ${i}`, '10.0.0.9')),
  )
  // Without the limit, all 1,000 would reach cts-auth, each on its own connection.
  expect(lookups).toBeLessThanOrEqual(22 + (4 * (performance.now() - started)) / 1000)
  expect(
    invented.some((result) => result.status === 'rejected' && result.reason instanceof OverloadedError),
  ).toBe(true)
  expect(invented.some((result) => result.status === 'fulfilled' && result.value.user !== undefined)).toBe(
    false,
  )
  expect(await sessions.fetchAccount('known', '10.0.0.8')).toEqual(alice)
  // Another address can still look up an uncached session, as all must after a console restart.
  expect(await sessions.fetchAccount('of bob', '10.0.0.10')).toEqual({})
  expect(await sessions.logIn({ user: 'alice', password: 'secret' }, '10.0.0.9')).toMatchObject({ ok: true })
  expect(await sessions.fetchAccount('new', '10.0.0.9')).toEqual(alice)
})

test("logins, lookups and logouts carry the browser's address", async () => {
  await sessions.logIn({ user: 'alice', password: 'secret' }, '10.0.0.8')
  await sessions.fetchAccount('known', '2001:db8::1')
  await sessions.logOut('known', '2001:db8::1')
  expect(addresses).toEqual([
    '/v1/log-in 10.0.0.8',
    '/v1/log-in/session 2001:db8::1',
    '/v1/log-in/end 2001:db8::1',
  ])
})

test.each(['unwatched', 'unverifiable'])('a logout revokes a session that is %s for now', async (session) => {
  await sessions.logOut(session, '10.0.0.8')
  expect(ended).toEqual([session])
})

test('logouts of invented sessions are rate-limited, apart from lookups', async () => {
  const invent = (call: 'fetchAccount' | 'logOut') =>
    Promise.allSettled(Array.from({ length: 200 }, (_, i) => sessions[call](`made up ${i}`, '10.0.0.9')))
  const refused = invent('fetchAccount')
  await sessions.logOut('known', '10.0.0.9')
  expect(ended).toEqual(['known'])
  await refused
  expect(await invent('logOut')).toContainEqual({ status: 'rejected', reason: expect.any(OverloadedError) })
})

test('a logout while cts-auth is down holds at once, and is delivered when it returns', async () => {
  await sessions.fetchAccount('known', '10.0.0.8')
  ctsAuth.close().closeAllConnections()
  await expect(sessions.logOut('known', '10.0.0.8')).rejects.toThrow()
  expect(await sessions.fetchAccount('known', '10.0.0.8')).toEqual({})
  ctsAuth.listen(resolvePaths(root).ctsAuthSocket)
  await expect.poll(() => ended, { timeout: 60_000 }).toEqual(['known'])
})
