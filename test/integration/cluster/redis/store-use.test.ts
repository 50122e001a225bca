import { hash } from 'node:crypto'
import { hostname } from 'node:os'
import { expect, onTestFinished, test } from 'vitest'
import { replaceFile } from '../../../../src/base/platform/files.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { listChannelIds, readMonitored } from '../../../../src/cluster/redis/store-use.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { createTempDir } from '../../../support/agent/helpers.ts'
import { startStore } from '../../../support/redis.ts'

test("the server's own agent is not a use, under its hostname or an earlier one", async () => {
  const store = await startStore()
  onTestFinished(() => store.stop())
  const paths = resolvePaths(createTempDir())
  const { admin: redis } = store
  const keys = buildStoreKeys(store.secrets.prefix)
  replaceFile(paths.agentSecret, 'own\n')
  await redis.sadd(keys.hosts, hostname().toLowerCase(), 'image')
  await redis.hset(keys.owners, 'image', hash('sha1', 'own'))
  expect(await readMonitored({ redis, keys }, paths)).toEqual({ hosts: [], devices: [] })

  await redis.sadd(keys.hosts, 'leaf01', 'router')
  await redis.hset(keys.devices, 'router', '{}')
  expect(await readMonitored({ redis, keys }, paths)).toEqual({ hosts: ['leaf01'], devices: ['router'] })
})

test('a channel is identified by its type and name, whatever its secret', () => {
  const identify = (type: string, name: string, webhook: string) =>
    listChannelIds(JSON.stringify({ 'notifier-integrations': [{ type, name, webhook }] }))
  expect(identify('slack', 'noc', 'a')).toEqual(identify('slack', 'noc', 'b'))
  expect(identify('slack', 'noc', 'a')).not.toEqual(identify('slack', 'lab', 'a'))
  expect(identify('slack', 'noc', 'a')).not.toEqual(identify('email', 'noc', 'a'))
  expect([listChannelIds(null), listChannelIds('')]).toEqual([[], []])
})
