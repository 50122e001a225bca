import { afterAll, beforeAll, expect, test } from 'vitest'
import { readBlueprint } from '../../../../src/store/settings/read.ts'
import { createConfigurationApi } from '../../../support/configuration-api.ts'
import { startThresholdStore, type ThresholdStore } from '../../../support/threshold-store.ts'

let store: ThresholdStore
beforeAll(async () => {
  store = await startThresholdStore()
})
afterAll(() => store.stop())

test('a file that is cut off after a cable is refused, and the blueprint stays', async () => {
  const api = await createConfigurationApi(store)
  const start = 'graph {\n  "a":"p1" -- "b":"p1"\n'
  await api.post('/v1/blueprint/add', { text: `${start}  "a":"p2" -- "c":"p1"\n}\n` })
  const { body } = await api.post('/v1/blueprint/add', { text: start })
  expect(body).toContain('line 2: the file ends before its graph does')
  expect(await readBlueprint(store.handle)).toEqual([
    ['a', 'p1', 'b', 'p1'],
    ['a', 'p2', 'c', 'p1'],
  ])
})
