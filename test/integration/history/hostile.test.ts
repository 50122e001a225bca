import type { Redis } from 'ioredis'
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { ClusterSecrets } from '../../../src/base/config/secrets.ts'
import { ChangeLogConsumer } from '../../../src/history/ingest/log-consumer.ts'
import { PointInTimeReader } from '../../../src/history/read/point-in-time-reader.ts'
import { HistoryDb } from '../../../src/history/storage/history-db.ts'
import { READER_USER, REDIS_PORT } from '../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { LocalRedisConnection } from '../../../src/store/client/local-connection.ts'
import { AGENT_SECRET } from '../../support/acceptance.ts'
import { connect } from '../../support/connection.ts'
import { startStore } from '../../support/redis.ts'
import { until } from '../../support/until.ts'

let store: Awaited<ReturnType<typeof startStore>>
let db: HistoryDb
let connection: LocalRedisConnection<ClusterSecrets>
const clients: Redis[] = []
const log = { info() {}, warning() {}, error() {}, debug() {} }

beforeEach(async () => {
  store = await startStore()
  db = new HistoryDb(':memory:')
  connection = new LocalRedisConnection(
    () => store.secrets,
    ({ reader }) => connectWithoutTimeout({ username: READER_USER, password: reader }),
  )
  await store.admin.hset(buildStoreKeys(store.secrets.prefix).cluster, 'marker-time', Date.now())
})
afterEach(async () => {
  connection.close()
  for (const redis of clients.splice(0)) redis.disconnect()
  db.close()
  await store.stop()
})

/** Opens a connection without a command timeout, for busy machines. */
async function connectWithoutTimeout(login?: { username: string; password: string }) {
  const redis = await connect({ host: store.address, port: REDIS_PORT, ...(login ? { login } : {}) })
  clients.push(redis)
  return redis
}

async function registerAgent(host: string) {
  const network = await store.as()
  await network.call('FCALL', 'netq_hello', 0, host, 'aa', 'bb', Date.now(), AGENT_SECRET)
  let seq = 0
  return async (...lines: string[]) => {
    const batch = [seq, ++seq, Date.now(), '', lines.join('\n')]
    expect((await network.call('FCALL', 'netq_push', 0, host, 'bb', ...batch)) as string[]).toContain('OK')
  }
}

test('an agent whose entries exceed the Redis output buffer does not stop the history of other hosts', async () => {
  const noisy = await registerAgent('leaf01')
  const other = await registerAgent('leaf02')
  await other('P\tlink\tswp1\t{"interface":"swp1","mtu":1500}')
  const consumer = new ChangeLogConsumer(connection, db, log)
  await consumer.step()
  await store.admin.config('SET', 'client-output-buffer-limit', 'normal 6mb 6mb 1')
  const long = 'x'.repeat(200_000)
  for (let i = 0; i < 60; i++) await noisy(`P\tlink\tswp1\t{"interface":"${long}${i}"}`)
  await other('P\tlink\tswp1\t{"interface":"swp1","mtu":9000}')
  await until('the entry after the large ones is recorded', async () => {
    await consumer.step().catch(() => {})
    const [rows = []] = await new PointInTimeReader(db, Date.now()).rows(['link'], ['leaf02'])
    return rows[0]?.row.mtu === 9000
  })
})
