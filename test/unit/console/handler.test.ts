import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { type ConsoleHandlerDeps, createConsoleListener } from '../../../src/console/handler.ts'
import { resolvePaths } from '../../../src/platform/paths.ts'

const alice = async () => ({ user: 'alice', administers: false })

async function startConsole(fetchAccount: ConsoleHandlerDeps['sessions']['fetchAccount']) {
  const paths = resolvePaths(mkdtempSync(join(tmpdir(), 'co-')))
  const errors: string[] = []
  const log = { debug() {}, info() {}, warning() {}, error: (message: string) => void errors.push(message) }
  const server = createServer(createConsoleListener({ paths, log, sessions: { fetchAccount } } as never))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => {
    server.close().closeAllConnections()
    rmSync(paths.root, { recursive: true })
  })
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/api/v1/agents?count=true`
  return { paths, errors, get: () => fetch(url, { headers: { cookie: '__Host-netq=a' } }) }
}

test('answers a bug with 500 and logs its stack', async () => {
  const { get, errors } = await startConsole(() => Promise.reject(new TypeError('x is not a function')))
  expect(await (await get()).json()).toMatchObject({ status: 500, code: 'internal-error' })
  expect(errors).toEqual([expect.stringMatching(/x is not a function .*handler\.test\.ts:\d+/)])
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
  expect([response.status, await response.text()]).toEqual([500, '/api/v1/agents?count=true Bearer alice'])
  expect([response.headers.get('cache-control'), response.headers.get('internal')]).toEqual([
    'no-store',
    null,
  ])
})
