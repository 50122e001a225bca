import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { until } from '../../../../lab/util/until.ts'
import { writeSecrets } from '../../../../src/base/config/secrets.ts'
import { describeUnexpectedError } from '../../../../src/base/platform/log.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { isUnexpectedError } from '../../../../src/http/unexpected-error.ts'
import { ApiError, apiErrors } from '../../../../src/protocol/messages/errors.ts'
import type { ServerPathsAndAddress } from '../../../../src/query/service/executor.ts'
import { getModelHeapMib, QueryWorker } from '../../../../src/query/service/worker-client.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { show } from '../../../support/query/fake-reader.ts'
import { startStore } from '../../../support/redis.ts'

let store: Awaited<ReturnType<typeof startStore>>
let location: ServerPathsAndAddress
beforeAll(async () => {
  store = await startStore()
  const root = mkdtempSync(join(tmpdir(), 'ap-'))
  location = { paths: store.ownedBy(resolvePaths(root)), address: store.address }
  writeSecrets(location.paths, store.secrets.key)
})
afterAll(async () => {
  await store.stop()
  rmSync(location.paths.root, { recursive: true })
})

const now = Date.now()
const buildQuery = (question: string, args = {}) => ({
  request: { question, args },
  at: now,
  now,
  isHistorical: false,
})
const logged: string[] = []
const log = { error: (message: string) => void logged.push(message) }

test('a worker returns the same result as the main thread, and passes on API errors', async () => {
  const worker = new QueryWorker(location, log)
  onTestFinished(() => worker.close())
  const question = buildQuery('check-bgp')
  expect(await worker.execute(question)).toEqual(await show(question.request, await store.reader(), now))
  await expect(worker.execute(buildQuery('check-bgp', { include: true, tests: '99' }))).rejects.toThrow(
    ApiError,
  )
})

test('a worker streams a large result between other queries, and fails it if the thread stops', async () => {
  const { hosts, state } = buildStoreKeys(store.secrets.prefix)
  const row = `1 1 ${JSON.stringify({ prefix: '10.0.0.0/8', protocol: 'x'.repeat(100_000) })}`
  await store.admin.hset(state('route', 'leaf1'), ...Array.from({ length: 100 }, (_, i) => [i, row]).flat())
  await store.admin.sadd(hosts, 'leaf1')
  onTestFinished(async () => void (await store.admin.del(hosts)))
  const worker = new QueryWorker(location, log)
  onTestFinished(() => worker.close())
  const query = buildQuery('ip-routes', { json: true })
  const first = await worker.execute(query)
  const second = await worker.execute(query)
  expect(JSON.parse((await Array.fromAsync(first.chunks!)).join('')).route).toHaveLength(100)
  worker.close()
  await expect(Array.fromAsync(second.chunks!)).rejects.toThrow('the query worker stopped')
})

test('a worker counts through the index of the main thread, and scans if that fails', async () => {
  const { hosts, state } = buildStoreKeys(store.secrets.prefix)
  await store.admin.hset(state('mac', 'leaf1'), 'a', '1 1 {}')
  await store.admin.sadd(hosts, 'leaf1')
  onTestFinished(async () => void (await store.admin.del(hosts)))
  const worker = new QueryWorker(location, log)
  onTestFinished(() => worker.close())
  // A fake index, whose count differs from that of the store.
  const selections = [new Map([['leaf1', { rowKeys: [], groups: [{ sample: {}, count: 7 }] }]])]
  worker.selectIndexed = async () => selections.pop() ?? Promise.reject(new Error('no store'))
  const query = buildQuery('query', { sql: 'select count(*) as n from mac', json: true })
  for (const n of [7, 1]) expect(JSON.parse((await worker.execute(query)).body).query).toEqual([{ n }])
})

test('a delayed live query is evaluated as of when it runs', async () => {
  const worker = new QueryWorker(location, log)
  onTestFinished(() => worker.close())
  const { cluster } = buildStoreKeys(store.secrets.prefix)
  await store.admin.hset(cluster, 'marker-time', Date.now())
  onTestFinished(async () => void (await store.admin.hdel(cluster, 'marker-time')))
  const arrivedAt = Date.now() - 60_000
  const { warnings } = await worker.execute({ ...buildQuery('check-bgp'), at: arrivedAt, now: arrivedAt })
  // As of the arrival time, the local clock would be a minute behind the master heartbeat.
  expect(warnings.map(({ code }) => code)).not.toContain('clock-behind')
})

test.each([
  ['time', 'for (;;) {}', { seconds: 1, memory: 1024 }, '1 s'],
  ['memory', 'for (const all = []; ; ) all.push({})', { seconds: 200, memory: 100 }, '100 MiB'],
])('aborts a query that exceeds the %s limit, and runs the next one', async (_, work, limits, limit) => {
  const program = join(location.paths.root, 'thread.mjs')
  writeFileSync(
    program,
    `import { parentPort } from 'node:worker_threads'
    parentPort.on('message', ({ request, id }) => {
      if (request.question === 'endless') ${work}
      parentPort.postMessage({ response: 'another', id })
    })`,
  )
  const worker = new QueryWorker(location, log, limits, program)
  onTestFinished(() => worker.close())
  await expect(worker.execute(buildQuery('endless'))).rejects.toThrow(
    new ApiError(apiErrors.create('takes-long', { limit })),
  )
  limits.seconds = 200
  expect(await worker.execute(buildQuery('short'))).toBe('another')
})

test('a worker replies to a poll while a query runs, and fails every task when one exceeds a limit', async () => {
  const program = join(location.paths.root, 'concurrent.mjs')
  writeFileSync(
    program,
    `import { parentPort } from 'node:worker_threads'
    let suspended
    parentPort.on('message', ({ request: { question }, id }) => {
      if (question === 'query') suspended = id
      if (question === 'poll') for (const [response, task] of [['poll', id], ['query', suspended]])
        parentPort.postMessage({ response, id: task })
    })`,
  )
  const limits = { seconds: 200, memory: 1024 }
  const worker = new QueryWorker(location, log, limits, program)
  onTestFinished(() => worker.close())
  const runBoth = () => Promise.all(['query', 'poll'].map((name) => worker.execute(buildQuery(name))))
  expect(await runBoth()).toEqual(['query', 'poll'])
  const bystander = expect(worker.execute(buildQuery('query'))).rejects.toThrow('the query worker stopped')
  limits.seconds = 0.05
  await expect(worker.execute(buildQuery('endless'))).rejects.toThrow(ApiError)
  await bystander
  limits.seconds = 200
  expect(await runBoth()).toEqual(['query', 'poll'])
})

test('a bug in a handler keeps its stack across the thread boundary, and an outage stays an outage', async () => {
  const worker = new QueryWorker(location, log)
  onTestFinished(() => worker.close())
  const withoutArgs = { ...buildQuery('agents'), request: { question: 'agents' } as never }
  const bug = await worker.execute(withoutArgs).catch((error: unknown) => error)
  expect(isUnexpectedError(bug)).toBe(true)
  expect(describeUnexpectedError(bug)).toMatch(
    /Cannot read properties of undefined .*\[at \S*execute \(\S*worker/,
  )
  const outage = await worker.execute(buildQuery('interface-stats')).catch((error: unknown) => error)
  expect(outage).toMatchObject({ message: expect.stringContaining('cannot read interface statistics') })
  expect(isUnexpectedError(outage)).toBe(false)
})

test('a crash fails the running query as a bug, or is logged if the worker was idle', async () => {
  const program = join(location.paths.root, 'crash.mjs')
  writeFileSync(
    program,
    `import { parentPort } from 'node:worker_threads'
    parentPort.on('message', ({ request, id }) => {
      if (request.question === 'crash') throw new Error('during a query')
      parentPort.postMessage({ response: 'ok', id })
      setTimeout(() => { throw new Error('while idle') }, 200)
    })`,
  )
  const worker = new QueryWorker(location, log, undefined, program)
  onTestFinished(() => worker.close())
  const error = await worker.execute(buildQuery('crash')).catch((error: unknown) => error)
  expect(isUnexpectedError(error)).toBe(true)
  expect(describeUnexpectedError(error)).toMatch(/caused by: during a query .*crash\.mjs:3/)
  expect(await worker.execute(buildQuery('next'))).toBe('ok')
  await until('the crash is logged', () => logged.length > 0)
  expect(logged).toEqual([expect.stringMatching(/while idle .*crash\.mjs:5/)])
})

test('the model may take a quarter of the RAM, and never less than another query', () => {
  expect([2, 4, 24].map((gib) => getModelHeapMib(gib * 2 ** 30))).toEqual([1024, 1024, 6144])
})
