import { expect, onTestFinished, test } from 'vitest'
import { MAX_AGENTS_OF_SMALL_NETWORK } from '../../../../src/query/topology/cache.ts'
import { startThresholdStore } from '../../../support/threshold-store.ts'

test('the topology of a large network keeps answering after its reads in the background', async () => {
  const store = await startThresholdStore()
  onTestFinished(() => store.stop())
  for (let i = 0; i <= MAX_AGENTS_OF_SMALL_NETWORK; i++) await store.addAgent(`leaf${i}`)
  const listPending = async () => JSON.parse((await store.netq('show topology summary json')).out).pending
  expect(await listPending()).toContain('ports')
  await expect.poll(listPending, { timeout: 10_000 }).toEqual([])
})
