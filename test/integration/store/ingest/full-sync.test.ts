import { afterAll, beforeAll, expect, test } from 'vitest'
import { batchLineEncoders } from '../../../../src/protocol/core/batch.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { AGENT_SECRET } from '../../../support/acceptance.ts'
import { startStore } from '../../../support/redis.ts'

let store: Awaited<ReturnType<typeof startStore>>
beforeAll(async () => {
  store = await startStore()
})
afterAll(() => store.stop())

test('a row that is deleted and re-added during a full sync survives it', async () => {
  const network = await store.as()
  await network.call('FCALL', 'netq_hello', 0, 'leaf01', 'aa', 'bb', 1000, AGENT_SECRET)
  const row = '{"mtu":1}'
  const syncRow = (key: string) => batchLineEncoders.syncRow('link', key, row)
  const payloads = [
    [batchLineEncoders.beginSync('link'), syncRow('a'), syncRow('b')],
    // Once in the same batch as sync rows, and once in separate batches.
    [batchLineEncoders.delete('link', 'a'), syncRow('c'), batchLineEncoders.put('link', 'a', row)],
    [batchLineEncoders.delete('link', 'b')],
    [batchLineEncoders.put('link', 'b', row)],
    [batchLineEncoders.endSync('link')],
  ]
  const batches = payloads.flatMap((lines, i) => [i, i + 1, 2000, '', lines.join('\n')])
  await network.call('FCALL', 'netq_push', 0, 'leaf01', 'bb', ...batches)
  const storedKeys = await store.admin.hkeys(buildStoreKeys(store.secrets.prefix).state('link', 'leaf01'))
  expect(storedKeys.sort()).toEqual(['a', 'b', 'c'])
})
