import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import type { Redis } from 'ioredis'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { LAB_TIMEOUTS } from '../../../../lab/cluster/admin-connection.ts'
import { deriveSecrets, requireServiceSecrets, writeSecrets } from '../../../../src/base/config/secrets.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { READER_USER, REDIS_PORT } from '../../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import {
  createNotifierConnection,
  createReaderConnection,
  type LocalRedisConnection,
} from '../../../../src/store/client/local-connection.ts'
import { startFakeRedis } from '../../../support/fake-redis.ts'
import { startStore } from '../../../support/redis.ts'
import { until } from '../../../support/until.ts'

let store: Awaited<ReturnType<typeof startStore>>
let root: string
let connection: LocalRedisConnection
const paths = () => resolvePaths(root)
const createReader = (timeouts = LAB_TIMEOUTS) =>
  createReaderConnection({
    paths: paths(),
    secrets: () => requireServiceSecrets(paths()),
    ...timeouts,
  })

beforeEach(async () => {
  store = await startStore()
  root = mkdtempSync(join(tmpdir(), 'or-'))
  mkdirSync(dirname(paths().secrets), { recursive: true })
  writeSecrets(store.ownedBy(paths()), store.secrets.key)
  connection = createReader()
})
afterEach(async () => {
  connection.close()
  await store.stop()
  rmSync(root, { recursive: true, force: true })
})

/** Counts the reader user's connections. */
async function countConnections(admin: Redis = store.admin): Promise<number> {
  return String(await admin.call('CLIENT', 'LIST')).split(` user=${READER_USER} `).length - 1
}
const waitForNoConnections = () =>
  until('no connection is open', async () => (await countConnections()) === 0)

/** Suspends Redis while `work` runs, as if its disk hung. */
async function whileSuspended(work: () => Promise<void>): Promise<void> {
  const pid = Number(/^process_id:(\d+)/m.exec(await store.admin.info('server'))?.[1])
  process.kill(pid, 'SIGSTOP')
  try {
    await work()
  } finally {
    process.kill(pid, 'SIGCONT')
  }
}

test("connects lazily, shares one connection among callers, and uses the service's own user", async () => {
  expect(await countConnections()).toBe(0)
  const [first, ...others] = await Promise.all([1, 2, 3].map(() => connection.get()))
  expect(new Set([first, ...others]).size).toBe(1)
  expect(await connection.get()).toBe(first)
  expect(await countConnections()).toBe(1)
  expect(first!.keys.log).toBe(buildStoreKeys(store.secrets.prefix).log)
  const notifier = createNotifierConnection({
    paths: paths(),
    secrets: () => store.secrets,
    ...LAB_TIMEOUTS,
  })
  expect(await (await notifier.get()).redis.ping()).toBe('PONG')
  expect(await countConnections()).toBe(1)
  notifier.close()
})

test('rejects while Redis is down, and reconnects after it restarts', async () => {
  const { redis } = await connection.get()
  await store.end()
  await until('the connection has ended', () => redis.status === 'end')
  await expect(connection.get()).rejects.toThrow(
    `${paths().redisSocket} refused the connection (not running)`,
  )
  const admin = await store.start()
  const again = await connection.get()
  expect(again.redis).not.toBe(redis)
  expect(await again.redis.ping()).toBe('PONG')
  expect(await countConnections(admin)).toBe(1)
})

test('never sends a password to a process that has taken over the TCP port', async () => {
  await store.end()
  const sockets = await startFakeRedis(store.address, REDIS_PORT)
  await expect(connection.get()).rejects.toThrow('(not running)')
  expect(sockets.size).toBe(0)
})

test('reconnects with the new secrets after they change, as when the server joins a cluster', async () => {
  const before = await connection.get()
  const key = 'cd'.repeat(32)
  writeSecrets(paths(), key)
  await expect(connection.get()).rejects.toThrow(
    'rejected the credentials (it belongs to another cluster, or the secrets have changed)',
  )
  await waitForNoConnections()
  expect(before.redis.status).toBe('end')
  await store.admin.call('ACL', 'SETUSER', READER_USER, `>${deriveSecrets(key).reader}`)
  const after = await connection.get()
  expect(await after.redis.ping()).toBe('PONG')
  expect(after.keys.log).toBe(buildStoreKeys(deriveSecrets(key).prefix).log)
  expect(await countConnections()).toBe(1)
})

test('abandons a connection attempt if the secrets change during it', async () => {
  await store.admin.call('ACL', 'SETUSER', READER_USER, `>${deriveSecrets('cd'.repeat(32)).reader}`)
  const before = expect(connection.get()).rejects.toThrow('was closed')
  writeSecrets(paths(), 'cd'.repeat(32))
  const after = connection.get()
  await before
  expect((await after).keys.log).toBe(buildStoreKeys(deriveSecrets('cd'.repeat(32)).prefix).log)
  await until('one connection is open', async () => (await countConnections()) === 1)
})

test('rejects while the secrets are missing instead of returning the previous connection', async () => {
  await connection.get()
  rmSync(paths().serviceSecrets)
  await expect(connection.get()).rejects.toThrow('this server is not initialized: cts-auth has not run yet')
  writeSecrets(paths(), store.secrets.key)
  expect(await (await connection.get()).redis.ping()).toBe('PONG')
})

test('times out on both open and new connections when Redis hangs', async () => {
  connection = createReader({ connectMs: 300, commandMs: 500 })
  const waitForPong = () =>
    until('Redis responds', async () => (await (await connection.get()).redis.ping()) === 'PONG')
  await waitForPong()
  const { redis } = await connection.get()
  await whileSuspended(async () => {
    await expect(redis.ping()).rejects.toThrow(/^\S+ did not respond within [\d.]+ s$/)
    await expect(redis.ping()).rejects.toMatchObject({ cause: { message: 'Command timed out' } })
    connection.drop()
    // Concurrent callers share this attempt too, and the abandoned connection is closed.
    const results = await Promise.allSettled([connection.get(), connection.get()])
    expect(results.map((item) => (item as PromiseRejectedResult).reason.message)).toEqual([
      `${paths().redisSocket} did not respond in time`,
      `${paths().redisSocket} did not respond in time`,
    ])
  })
  await waitForPong()
  await until('one connection is open', async () => (await countConnections()) === 1)
})

test('close during an attempt rejects the waiting caller, and leaves no connection open', async () => {
  const opening = expect(connection.get()).rejects.toThrow(
    'the connection to Redis was closed by this process',
  )
  connection.close()
  await opening
  await waitForNoConnections()
  await expect(connection.get()).rejects.toThrow('the connection to Redis was closed by this process')
  expect(await countConnections()).toBe(0)
})

test('drop during an attempt gives the next caller a new connection', async () => {
  const opening = expect(connection.get()).rejects.toThrow('was closed')
  connection.drop()
  const next = await connection.get()
  await opening
  expect(await next.redis.ping()).toBe('PONG')
  await until('one connection is open', async () => (await countConnections()) === 1)
})
