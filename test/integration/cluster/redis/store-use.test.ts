import { hash } from 'node:crypto'
import { hostname } from 'node:os'
import { expect, onTestFinished, test } from 'vitest'
import { replaceFile } from '../../../../src/base/platform/files.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { listChannelIds, readMonitored } from '../../../../src/cluster/redis/store-use.ts'
import { batchLineEncoders } from '../../../../src/protocol/core/batch.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { IngestSession } from '../../../../src/store/ingest/session.ts'
import { createTempDir } from '../../../support/agent/helpers.ts'
import { startStore } from '../../../support/redis.ts'
import { until } from '../../../support/until.ts'

test("the server's own agent is not a use, under its hostname or an earlier one", async () => {
  const store = await startStore()
  onTestFinished(() => store.stop())
  const paths = resolvePaths(createTempDir())
  const { admin: redis } = store
  const keys = buildStoreKeys(store.secrets.prefix)
  replaceFile(paths.agentSecret, 'own\n')
  await redis.sadd(keys.hosts, hostname().toLowerCase(), 'image')
  await redis.hset(keys.owners, 'image', hash('sha1', 'own'))
  for (const host of [hostname().toLowerCase(), 'image', 'leaf01', 'router'])
    await redis.hset(keys.agent(host), 'mark', 1)
  expect(await readMonitored({ redis, keys }, paths)).toEqual({ hosts: [], devices: [] })

  await redis.sadd(keys.hosts, 'leaf01', 'router')
  await redis.hset(keys.devices, 'router', '{}')
  expect(await readMonitored({ redis, keys }, paths)).toEqual({ hosts: ['leaf01'], devices: ['router'] })
})

test('an agent that has only said hello, as in a search for its master, is not a use', async () => {
  const store = await startStore()
  onTestFinished(() => store.stop())
  const handle = { redis: store.admin, keys: buildStoreKeys(store.secrets.prefix) }
  const paths = resolvePaths(createTempDir())
  const session = new IngestSession('', await store.anonymous(), 'leaf01', 'a')
  await until('it has a login', async () => {
    await session.hello(Date.now(), { secret: 'x'.repeat(43) })
    return true
  })
  expect(await handle.redis.smembers(handle.keys.hosts)).toEqual(['leaf01'])
  expect((await readMonitored(handle, paths)).hosts).toEqual([])

  const payload = batchLineEncoders.put('link', 'swp1', '{}')
  await session.push([{ prev: 0, seq: 1, time: Date.now(), payload }], 0)
  expect((await readMonitored(handle, paths)).hosts).toEqual(['leaf01'])
})

test('a channel is identified by its type and name, whatever its secret', () => {
  const identify = (type: string, name: string, webhook: string) =>
    listChannelIds(JSON.stringify({ 'notifier-integrations': [{ type, name, webhook }] }))
  expect(identify('slack', 'noc', 'a')).toEqual(identify('slack', 'noc', 'b'))
  expect(identify('slack', 'noc', 'a')).not.toEqual(identify('slack', 'lab', 'a'))
  expect(identify('slack', 'noc', 'a')).not.toEqual(identify('email', 'noc', 'a'))
  expect([listChannelIds(null), listChannelIds('')]).toEqual([[], []])
})
