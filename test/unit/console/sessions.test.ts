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
let asked: number
let accounts: ConsoleSessionCache
beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'co-'))
  const paths = resolvePaths(root)
  mkdirSync(dirname(paths.ctsAuthSocket), { recursive: true })
  asked = 0
  // It knows one session.
  ctsAuth = createServer(async (call, reply) => {
    asked += 1
    const { session } = (await json(call)) as { session?: string }
    const alice = { user: 'alice', administers: false }
    const answer = call.url === '/v1/log-in' ? { ok: true, session: 'new', ...alice } : alice
    reply.end(JSON.stringify(session === undefined || session === 'known' ? answer : {}))
  })
  ctsAuth.listen(paths.ctsAuthSocket)
  await once(ctsAuth, 'listening')
  accounts = new ConsoleSessionCache(paths)
})
afterEach(() => {
  ctsAuth.close()
  rmSync(root, { recursive: true, force: true })
})

test('sessions that are made up keep cts-auth from nothing, nor anybody else from looking', async () => {
  const alice = { user: 'alice', administers: false }
  expect(await accounts.fetchAccount('known', '10.0.0.8')).toEqual(alice)
  const begun = performance.now()
  const madeUp = await Promise.allSettled(
    Array.from({ length: 1000 }, (_, i) => accounts.fetchAccount(`made up ${i}`, '10.0.0.9')),
  )
  // All 1,000 came to it, each on a connection of its own.
  expect(asked).toBeLessThanOrEqual(22 + (4 * (performance.now() - begun)) / 1000)
  expect(madeUp.some((one) => one.status === 'rejected' && one.reason instanceof OverloadedError)).toBe(true)
  expect(madeUp.some((one) => one.status === 'fulfilled' && one.value !== undefined)).toBe(false)
  expect(await accounts.fetchAccount('known', '10.0.0.8')).toEqual(alice)
  // The console was restarted, and knows nobody.
  expect(await accounts.fetchAccount('of bob', '10.0.0.10')).toBeUndefined()
  expect(await accounts.logIn('alice', 'secret')).toMatchObject({ ok: true })
  expect(await accounts.fetchAccount('new', '10.0.0.9')).toEqual(alice)
})
