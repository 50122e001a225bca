import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import type { Redis } from 'ioredis'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { LAB_TIMEOUTS } from '../../../../lab/cluster/admin-connection.ts'
import { deriveSecrets, requireServiceSecrets, writeSecrets } from '../../../../src/config/secrets.ts'
import { resolvePaths } from '../../../../src/platform/paths.ts'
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
let own: LocalRedisConnection
const paths = () => resolvePaths(root)
const reader = (limits = LAB_TIMEOUTS) =>
  createReaderConnection({
    paths: paths(),
    secrets: () => requireServiceSecrets(paths()),
    ...limits,
  })

beforeEach(async () => {
  store = await startStore()
  root = mkdtempSync(join(tmpdir(), 'or-'))
  mkdirSync(dirname(paths().secrets), { recursive: true })
  writeSecrets(store.ownedBy(paths()), store.secrets.key)
  own = reader()
})
afterEach(async () => {
  own.close()
  await store.stop()
  rmSync(root, { recursive: true, force: true })
})

/** How many connections of the reading user Redis has. */
async function connections(admin: Redis = store.admin): Promise<number> {
  return String(await admin.call('CLIENT', 'LIST')).split(` user=${READER_USER} `).length - 1
}
const noneIsLeft = () => until('none is left', async () => (await connections()) === 0)

/** Redis does nothing while this runs, as one whose disk hangs. */
async function whileItHangs(work: () => Promise<void>): Promise<void> {
  const pid = Number(/^process_id:(\d+)/m.exec(await store.admin.info('server'))?.[1])
  process.kill(pid, 'SIGSTOP')
  try {
    await work()
  } finally {
    process.kill(pid, 'SIGCONT')
  }
}

test('nothing is open until somebody asks; all who ask get one connection, as their own user', async () => {
  expect(await connections()).toBe(0)
  const [first, ...others] = await Promise.all([1, 2, 3].map(() => own.get()))
  expect(new Set([first, ...others]).size).toBe(1)
  expect(await own.get()).toBe(first)
  expect(await connections()).toBe(1)
  expect(first!.keys.log).toBe(buildStoreKeys(store.secrets.prefix).log)
  const notifier = createNotifierConnection({
    paths: paths(),
    secrets: () => store.secrets,
    ...LAB_TIMEOUTS,
  })
  expect(await (await notifier.get()).redis.ping()).toBe('PONG')
  expect(await connections()).toBe(1)
  notifier.close()
})

test('Redis restarts: a sentence while it is gone, and a new connection once it is back', async () => {
  const { redis } = await own.get()
  await store.end()
  await until('the connection has ended', () => redis.status === 'end')
  await expect(own.get()).rejects.toThrow(`${paths().redisSocket} refused the connection (not running)`)
  const admin = await store.start()
  const again = await own.get()
  expect(again.redis).not.toBe(redis)
  expect(await again.redis.ping()).toBe('PONG')
  expect(await connections(admin)).toBe(1)
})

test('who has taken the port of a Redis that is gone is told no password', async () => {
  await store.end()
  const heard = await startFakeRedis(store.address, REDIS_PORT)
  await expect(own.get()).rejects.toThrow('(not running)')
  expect(heard.size).toBe(0)
})

test('the secrets change, as when this server joins a cluster: the next who asks is in with the new ones', async () => {
  const before = await own.get()
  const key = 'cd'.repeat(32)
  writeSecrets(paths(), key)
  await expect(own.get()).rejects.toThrow('refused the log-in (another cluster, or changed secrets)')
  await noneIsLeft()
  expect(before.redis.status).toBe('end')
  await store.admin.call('ACL', 'SETUSER', READER_USER, `>${deriveSecrets(key).reader}`)
  const after = await own.get()
  expect(await after.redis.ping()).toBe('PONG')
  expect(after.keys.log).toBe(buildStoreKeys(deriveSecrets(key).prefix).log)
  expect(await connections()).toBe(1)
})

test('the secrets change while it is being opened: who asks then does not get the one of before', async () => {
  await store.admin.call('ACL', 'SETUSER', READER_USER, `>${deriveSecrets('cd'.repeat(32)).reader}`)
  const before = expect(own.get()).rejects.toThrow('was closed')
  writeSecrets(paths(), 'cd'.repeat(32))
  const after = own.get()
  await before
  expect((await after).keys.log).toBe(buildStoreKeys(deriveSecrets('cd'.repeat(32)).prefix).log)
  await until('one is left', async () => (await connections()) === 1)
})

test('no secrets, or damaged ones, are a sentence, and no connection of before is given out', async () => {
  await own.get()
  rmSync(paths().serviceSecrets)
  await expect(own.get()).rejects.toThrow('this server is not set up yet: cts-auth has not run on it')
  writeSecrets(paths(), store.secrets.key)
  expect(await (await own.get()).redis.ping()).toBe('PONG')
})

test('Redis hangs: neither an open connection nor a new one is waited for past its limits', async () => {
  own = reader({ connectMs: 300, commandMs: 500 })
  const answers = () => until('it answers', async () => (await (await own.get()).redis.ping()) === 'PONG')
  await answers()
  const { redis } = await own.get()
  await whileItHangs(async () => {
    await expect(redis.ping()).rejects.toThrow(/^\S+ did not answer within [\d.]+ s$/)
    own.drop()
    // All who ask share this one as well, and what is given up is not left open.
    const asked = await Promise.allSettled([own.get(), own.get()])
    expect(asked.map((one) => (one as PromiseRejectedResult).reason.message)).toEqual([
      `${paths().redisSocket} did not answer in time`,
      `${paths().redisSocket} did not answer in time`,
    ])
  })
  await answers()
  await until('one is left', async () => (await connections()) === 1)
})

test('closed while it is being opened: who waits is told, nothing stays open, and nothing is opened again', async () => {
  const opening = expect(own.get()).rejects.toThrow('the connection to Redis was closed by this process')
  own.close()
  await opening
  await noneIsLeft()
  await expect(own.get()).rejects.toThrow('the connection to Redis was closed by this process')
  expect(await connections()).toBe(0)
})

test('given up while it is being opened, the next who asks gets another', async () => {
  const opening = expect(own.get()).rejects.toThrow('was closed')
  own.drop()
  const next = await own.get()
  await opening
  expect(await next.redis.ping()).toBe('PONG')
  await until('one is left', async () => (await connections()) === 1)
})
