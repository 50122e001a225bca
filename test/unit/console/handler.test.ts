import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { type ConsoleHandlerDeps, createConsoleListener } from '../../../src/console/handler.ts'

const alice = async () => ({ user: 'alice', administers: false })

type Sessions = ConsoleHandlerDeps['sessions']

async function startConsole(fetchAccount: Sessions['fetchAccount'], others: Partial<Sessions> = {}) {
  const paths = resolvePaths(mkdtempSync(join(tmpdir(), 'co-')))
  const errors: string[] = []
  const log = { debug() {}, info() {}, warning() {}, error: (message: string) => void errors.push(message) }
  const server = createServer(
    createConsoleListener({ paths, log, sessions: { fetchAccount, ...others } } as never),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => {
    server.close().closeAllConnections()
    rmSync(paths.root, { recursive: true })
  })
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/api/v1/agents?count=true`
  const postLogin = (body: object, path = '/console/session') =>
    fetch(new URL(path, url), {
      method: 'POST',
      headers: { 'sec-fetch-site': 'same-origin' },
      body: JSON.stringify(body),
    })
  return {
    paths,
    errors,
    postLogin,
    get: (headers = {}) => fetch(url, { headers: { cookie: '__Host-netq=a', ...headers } }),
  }
}

test('answers a bug with 500 and logs its stack', async () => {
  const { get, errors } = await startConsole(() => Promise.reject(new TypeError('x is not a function')))
  expect(await (await get()).json()).toMatchObject({ status: 500, code: 'internal-error' })
  expect(errors).toEqual([expect.stringMatching(/x is not a function .*handler\.test\.ts\S*:\d+/)])
})

test('answers with 503 while netqd is down', async () => {
  const { get, errors } = await startConsole(alice)
  expect(await (await get()).json()).toMatchObject({ status: 503, code: 'unavailable' })
  expect(errors).toEqual([])
})

test('forwards a REST request for its user, and passes on the status and selected headers', async () => {
  const { get, paths } = await startConsole(alice)
  const netqd = createServer(({ url, headers }, response) =>
    response
      .writeHead(500, { 'cache-control': 'no-store', internal: 'x' })
      .end(`${url} ${headers.authorization}`),
  )
  mkdirSync(dirname(paths.netqdSocket), { recursive: true })
  await once(netqd.listen(paths.netqdSocket), 'listening')
  onTestFinished(() => void netqd.close())
  const response = await get()
  expect([response.status, await response.text()]).toEqual([
    500,
    '/api/v1/agents?count=true Bearer read-only:alice',
  ])
  expect([response.headers.get('cache-control'), response.headers.get('internal')]).toEqual([
    'no-store',
    null,
  ])
})

test.each([
  ['application/json; charset=utf-8', 'gzip, br', 'gzip'],
  ['application/json', 'identity', null],
  ['application/json', 'gzip;q=0, br', null],
  ['text/event-stream', 'gzip', null],
])('sends %s to a client that accepts %s with the encoding %s', async (type, accepted, encoding) => {
  const { get, paths } = await startConsole(alice)
  const netqd = createServer((_, response) => response.writeHead(200, { 'content-type': type }).end('{}'))
  mkdirSync(dirname(paths.netqdSocket), { recursive: true })
  await once(netqd.listen(paths.netqdSocket), 'listening')
  onTestFinished(() => void netqd.close())
  const response = await get({ 'accept-encoding': accepted })
  expect([response.headers.get('content-encoding'), await response.text()]).toEqual([encoding, '{}'])
})

test.each([
  ['has ended', async () => ({ ended: 'locked' as const }), 3000],
  ['cannot be confirmed', () => Promise.reject(new Error('cts-auth is not running')), 21_000],
])('cuts off an open stream when its session %s', async (_, fetchLater, afterMs) => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance'] })
  onTestFinished(() => void vi.useRealTimers())
  let fetchAccount: Sessions['fetchAccount'] = alice
  const { get, paths } = await startConsole((...args) => fetchAccount(...args))
  const netqd = createServer((_request, response) => response.write('first'))
  mkdirSync(dirname(paths.netqdSocket), { recursive: true })
  await once(netqd.listen(paths.netqdSocket), 'listening')
  onTestFinished(() => void netqd.close())
  const requested = once(netqd, 'request')
  const reader = (await get()).body.getReader()
  const [, upstream] = await requested
  await reader.read()
  await vi.advanceTimersByTimeAsync(30_000)
  upstream.write('second')
  expect(Buffer.from((await reader.read()).value).toString()).toBe('second')

  const closed = once(upstream, 'close')
  fetchAccount = fetchLater
  await vi.advanceTimersByTimeAsync(afterMs)
  await expect(reader.read()).rejects.toThrow()
  await closed
})

test('a prompt sets no cookie, and answers count toward the rate limit of logins', async () => {
  const prompt = { conversation: 'c', text: 'Code:', echo: true }
  const logIn = vi.fn(async () => ({ ok: false as const, why: 'more', prompt }))
  const { postLogin } = await startConsole(alice, { logIn })
  const response = await postLogin({ user: 'alice', password: 'secret' })
  expect(response.headers.has('set-cookie')).toBe(false)
  expect(await response.json()).toMatchObject({ status: 403, code: 'login-prompt', facts: { prompt } })
  const answer = { conversation: 'c', answer: '123456' }
  const responses = await Promise.all(Array.from({ length: 10 }, () => postLogin(answer)))
  expect(responses.map(({ status }) => status).sort()).toEqual([...Array(9).fill(403), 429])
  expect(logIn).toHaveBeenLastCalledWith(answer, '127.0.0.1')
})

test('starts of single sign-on do not use up the completions of their address', async () => {
  vi.useFakeTimers({ toFake: ['performance'] })
  onTestFinished(() => void vi.useRealTimers())
  const { postLogin } = await startConsole(alice, {
    startSso: async () => ({ ok: true, url: 'https://login.example.net', pending: 'p' }),
    finishSso: async () => ({ ok: true, ...(await alice()), role: 'reader', session: 's', returnTo: '/' }),
  })
  const starts = await Promise.all(Array.from({ length: 61 }, () => postLogin({}, '/console/sso/start')))
  expect(starts.filter(({ status }) => status === 429)).toHaveLength(1)
  expect((await postLogin({}, '/console/sso/finish')).status).toBe(200)
})
