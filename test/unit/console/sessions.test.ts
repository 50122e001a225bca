import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { json } from 'node:stream/consumers'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { ConsoleSessionCache } from '../../../src/console/sessions.ts'
import { OverloadedError } from '../../../src/http/request-queue.ts'
import { resolvePaths } from '../../../src/platform/paths.ts'

let root: string
let ctsAuth: Server
let lookups: number
let addresses: string[]
let sessions: ConsoleSessionCache
beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'co-'))
  const paths = resolvePaths(root)
  mkdirSync(dirname(paths.ctsAuthSocket), { recursive: true })
  lookups = 0
  addresses = []
  // The fake cts-auth knows one session.
  ctsAuth = createServer(async (request, reply) => {
    lookups += 1
    addresses.push(`${request.url} ${request.headers['netq-client-address']}`)
    const { session } = (await json(request)) as { session?: string }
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
  await sessions.logOut('known', '2001:db8::1')
  expect(addresses).toEqual([
    '/v1/log-in 10.0.0.8',
    '/v1/log-in/session 2001:db8::1',
    '/v1/log-in/end 2001:db8::1',
  ])
})
