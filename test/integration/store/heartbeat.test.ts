import { afterEach, beforeEach, expect, test } from 'vitest'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { startStore } from '../../support/redis.ts'

const HOUR_MS = 3_600_000
let store: Awaited<ReturnType<typeof startStore>>

beforeEach(async () => {
  store = await startStore()
})
afterEach(() => store.stop())

// Redis answers a reverse range that ends before the first entry by walking the whole stream.
test('the heartbeat searches the log backward only if an entry has expired', async () => {
  const { log, cluster } = buildStoreKeys(store.secrets.prefix)
  const now = Date.now()
  const beat = (keepFrom: number) => store.admin.call('FCALL', 'netq_marker', 0, 1, keepFrom, keepFrom, 'x')
  for (const hours of [3, 2, 0]) await store.admin.xadd(log, `${now - hours * HOUR_MS}-0`, 'h', 'leaf01')

  await beat(now - 24 * HOUR_MS)
  expect(await store.admin.info('commandstats')).not.toContain('cmdstat_xrevrange')
  expect(await store.admin.hget(cluster, 'log-lost')).toBeNull()

  await beat(now - HOUR_MS)
  expect(await store.admin.hget(cluster, 'log-lost')).toBe(`${now - 2 * HOUR_MS}-0`)
})
