import { afterAll, beforeAll, expect, test } from 'vitest'
import { lineOf } from '../../../../src/model/protocol/batch.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { startStore } from '../../../support/redis.ts'

let store: Awaited<ReturnType<typeof startStore>>
beforeAll(async () => {
  store = await startStore()
})
afterAll(() => store.stop())

test('a row that goes and comes back while a full reading is sent is there after it', async () => {
  const network = await store.as()
  await network.call('FCALL', 'netq_hello', 0, 'leaf01', 'aa', 'bb', 1000)
  const row = '{"mtu":1}'
  const seen = (key: string) => lineOf.seen('link', key, row)
  const payloads = [
    [lineOf.begin('link'), seen('a'), seen('b')],
    // In one batch with rows of the reading, and in batches of their own.
    [lineOf.gone('link', 'a'), seen('c'), lineOf.put('link', 'a', row)],
    [lineOf.gone('link', 'b')],
    [lineOf.put('link', 'b', row)],
    [lineOf.end('link')],
  ]
  const batches = payloads.flatMap((lines, i) => [i, i + 1, 2000, '', lines.join('\n')])
  await network.call('FCALL', 'netq_push', 0, 'leaf01', 'bb', ...batches)
  const held = await store.admin.hkeys(buildStoreKeys(store.secrets.prefix).state('link', 'leaf01'))
  expect(held.sort()).toEqual(['a', 'b', 'c'])
})
