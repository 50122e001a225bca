import { expect, it } from 'vitest'
import { agent, FakeReader, NOW, show } from '../../../support/query/fake-reader.ts'

/* The JSON keys of build f0105f5 keep their types and units alongside the keys that superseded them. */

it('show agents has skew, in seconds', async () => {
  const store = new FakeReader([agent('leaf01', { skew: -1500 })])
  const { body } = await show({ question: 'agents', args: { json: true } }, store, NOW)
  expect(JSON.parse(body).agents).toMatchObject([{ skew: -1.5, skewSeconds: -1.5 }])
})
