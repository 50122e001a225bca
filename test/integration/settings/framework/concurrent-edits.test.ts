import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { readStoredLabels } from '../../../../src/store/read/labels.ts'
import { readBlueprint, readThresholdRules } from '../../../../src/store/settings/read.ts'
import { readApiToken } from '../../../../src/store/settings/tokens.ts'
import { type ConfigurationApi, createConfigurationApi } from '../../../support/configuration-api.ts'
import { startStore } from '../../../support/redis.ts'
import { startThresholdStore, type ThresholdStore } from '../../../support/threshold-store.ts'

const BUSY = 'event: TCA_CPU_UTILIZATION_UPPER, threshold: 90'

let store: ThresholdStore
let first: ConfigurationApi
let second: ConfigurationApi

beforeAll(async () => {
  store = await startThresholdStore()
  first = await createConfigurationApi(store)
  second = await createConfigurationApi(store)
  for (const host of ['leaf01', 'leaf02']) await store.addAgent(host)
})
afterEach(() => vi.restoreAllMocks())
afterAll(() => store.stop())

const apply = (api: ConfigurationApi, text: string) => api.post('/v1/configuration/apply', { text })

/** Lets another edit reach the master after the first server has read, and before its write arrives. */
function overtakeNextWrite(edit: () => Promise<unknown>) {
  const write = first.peers.writeSetting
  return vi.spyOn(first.peers, 'writeSetting').mockImplementationOnce(async (...args) => {
    await edit()
    return write(...args)
  })
}

test('apply keeps the label that a command adds meanwhile', async () => {
  const writes = overtakeNextWrite(() => store.netq('add label leaf01 role=leaf'))
  expect((await apply(first, 'labels: {leaf02: {rack: r2}}')).body).toContain('Applied 1 change')
  expect(writes).toHaveBeenCalledTimes(2)
  expect((await readStoredLabels(store.handle)).stored.cli).toEqual({
    leaf01: { role: 'leaf' },
    leaf02: { rack: 'r2' },
  })
})

test('apply keeps the blueprint that a command uploads meanwhile', async () => {
  overtakeNextWrite(() => second.post('/v1/blueprint/add', { text: 'graph { "a":"p1" -- "b":"p1" }' }))
  await apply(first, 'blueprint: {"a:p2": "c:p1"}')
  expect(await readBlueprint(store.handle)).toEqual([
    ['a', 'p1', 'b', 'p1'],
    ['a', 'p2', 'c', 'p1'],
  ])
})

test('a command keeps what apply changes meanwhile in the same rule', async () => {
  await apply(second, `thresholds: {busy: {${BUSY}}}`)
  overtakeNextWrite(() => apply(second, `thresholds: {busy: {${BUSY}, duration: 5m}}`))
  await first.post('/v1/thresholds/add', { tcaId: 'busy', threshold: 80 })
  expect(await readThresholdRules(store.handle)).toContainEqual(
    expect.objectContaining({ name: 'busy', threshold: 80, durationMs: 300_000 }),
  )
})

test('a command does not bring back a rule that apply deletes meanwhile', async () => {
  await apply(second, `thresholds: {gone: {${BUSY}}}`)
  overtakeNextWrite(() => second.post('/v1/configuration/apply', { text: 'thresholds: {}', prune: true }))
  expect((await first.post('/v1/thresholds/add', { tcaId: 'gone', threshold: 80 })).json().code).toBe(
    'no-tca',
  )
})

test('two commands that change different rules at once both succeed at their first attempt', async () => {
  await apply(second, `thresholds: {one: {${BUSY}}, two: {${BUSY}}}`)
  const writes = overtakeNextWrite(() => second.post('/v1/thresholds/add', { tcaId: 'two', threshold: 72 }))
  await first.post('/v1/thresholds/add', { tcaId: 'one', threshold: 71 })
  expect(writes).toHaveBeenCalledOnce()
  const rules = (await readThresholdRules(store.handle)).filter(({ name }) => ['one', 'two'].includes(name))
  expect(rules.map(({ threshold }) => threshold)).toEqual([71, 72])
})

test('two commands that change the same rule at once both take effect', async () => {
  await apply(second, `thresholds: {shared: {${BUSY}}}`)
  const writes = overtakeNextWrite(() => store.netq('add tca tca_id shared duration 5m'))
  await first.post('/v1/thresholds/add', { tcaId: 'shared', threshold: 80 })
  expect(writes).toHaveBeenCalledTimes(2)
  expect(await readThresholdRules(store.handle)).toContainEqual(
    expect.objectContaining({ name: 'shared', threshold: 80, durationMs: 300_000 }),
  )
})

test('a token is revoked through a replica that has not received it', async () => {
  const token = (await store.netq('add api-token leaked')).out.trim()
  expect(await readApiToken(store.handle, token)).toBeDefined()
  const lagging = await startStore()
  onTestFinished(() => lagging.stop())
  vi.spyOn(store.deps.local, 'redis').mockResolvedValue(lagging.admin)
  expect((await store.netq('show api-token')).out).not.toContain('leaked')
  expect(await store.netq('del api-token leaked')).toMatchObject({ status: 0 })
  expect(await readApiToken(store.handle, token)).toBeUndefined()
})

test.each([
  ['labels-changed', '/v1/labels/delete-imported', {}],
  ['tca-changed', '/v1/thresholds/add', { tcaId: 'TCA_DISK_UTILIZATION_UPPER_DEFAULT', threshold: 99 }],
  ['configuration-outdated', '/v1/configuration/apply', { text: 'labels: {}' }],
])('an edit that stays outdated ends with %s', async (code, path, body) => {
  await apply(second, 'imported-labels: {leaf01: {site: ams}}')
  vi.spyOn(first.peers, 'writeSetting').mockResolvedValue({ outcome: 'TAKEN' })
  expect((await first.post(path, body)).json().code).toBe(code)
})
