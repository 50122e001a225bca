import { setImmediate } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { CauseSearch } from '../../../src/alerts/cause-search.ts'

const fault = (alertId, hostname) => [
  alertId,
  { alertId, isOriginal: true, detectedAt: 0, condition: { source: 'check', scope: 'session', hostname } },
]
const state = {
  alerts: new Map([['1', { id: '1', state: 'firing', since: 0 }]]),
  conditions: new Map([fault('1', 'leaf01'), fault('2', 'spine01')]),
}

test('searches again for a cause that shows late, and does not take that of another fault', async () => {
  const answers = [undefined, { hostname: 'leaf01' }, { hostname: 'spine01' }]
  const search = new CauseSearch({ findCause: async () => answers.shift() })
  for (let second = 0; second < 60; second++) {
    search.stepAlerts(state, 1000 * second)
    await setImmediate()
  }
  expect([answers, search.getCause('alert', '1')]).toEqual([[], { hostname: 'leaf01' }])
})

test('explains a dead node by its effects, but only with a change on its own node', async () => {
  const [, node] = fault('1', 'leaf01')
  node.condition = { ...node.condition, diagnosis: { kind: 'node-down' } }
  const effect = { ...fault('1', 'spine01')[1], isOriginal: undefined }
  const conditions = new Map(Object.entries({ node, effect }))
  const answers = [{ hostname: 'spine01' }, { hostname: 'leaf01' }, { hostname: 'spine01' }]
  const search = new CauseSearch({ findCause: async () => answers.shift() })
  for (let second = 0; second < 60; second++) {
    search.stepAlerts({ ...state, conditions }, 1000 * second)
    await setImmediate()
  }
  expect(search.getCause('alert', '1')).toEqual({ hostname: 'leaf01' })
})

test('does not blame a node that is behind on the changes of the others', async () => {
  const [, stale] = fault('1', 'node3')
  stale.condition = { ...stale.condition, diagnosis: { kind: 'drop', isBehind: true } }
  const search = new CauseSearch({ findCause: async () => ({ hostname: 'node2' }) })
  for (let second = 0; second < 60; second++) {
    search.stepAlerts({ ...state, conditions: new Map([['stale', stale]]) }, 1000 * second)
    await setImmediate()
  }
  expect(search.getCause('alert', '1')).toBeUndefined()
})

test.each([
  ['a lost carrier', { isTentative: true }, 'leaf03'],
  ['an edit', {}, 'server03'],
])(
  'looks behind the first cause of a failed link only if that is no edit: %s',
  async (_, fields, hostname) => {
    const [, link] = fault('1', 'server03')
    link.condition = { ...link.condition, scope: 'link' }
    const answers = [{ hostname: 'server03', ...fields }, { hostname: 'leaf03' }]
    const search = new CauseSearch({ findCause: async () => answers.shift() })
    for (let second = 0; second < 60; second++) {
      search.stepAlerts({ ...state, conditions: new Map([['link', link]]) }, 1000 * second)
      await setImmediate()
      if (second === 2) expect(search.getCause('alert', '1')).toEqual({ hostname: 'server03' })
    }
    expect(search.getCause('alert', '1')).toEqual({ hostname })
  },
)
