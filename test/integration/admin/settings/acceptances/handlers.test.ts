import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { addAcceptance } from '../../../../../src/admin/settings/acceptances/edits.ts'
import { listSettingNames } from '../../../../../src/admin/settings/framework/named-settings.ts'
import { saveBindings } from '../../../../../src/alerts/checks/binding-writer.ts'
import { clusterChangeToEvent } from '../../../../../src/protocol/events/system-events.ts'
import { MAX_ACCEPTANCES } from '../../../../../src/settings/acceptances/schema.ts'
import { MAX_SUPPRESSIONS } from '../../../../../src/settings/acceptances/suppression.ts'
import { buildAlertAcceptance } from '../../../../support/acceptances.ts'
import { type ConfigurationApi, createConfigurationApi } from '../../../../support/configuration-api.ts'
import { startThresholdStore, type ThresholdStore } from '../../../../support/threshold-store.ts'

let store: ThresholdStore
let api: ConfigurationApi
let agent: Awaited<ReturnType<ThresholdStore['addAgent']>>
let hash: string

beforeAll(async () => {
  store = await startThresholdStore()
  api = await createConfigurationApi(store)
  hash = store.handle.keys.control('acceptances')
  agent = await store.addAgent('leaf01')
})
afterAll(() => store.stop())
beforeEach(async () => {
  await store.handle.redis.del(hash, store.handle.keys.baseline)
  await agent.report({})
  await setSession('swp51', 'failed')
  await setSession('swp52', 'established')
})

const setSession = (peerName: string, state: string) =>
  agent.put('bgp', `default ${peerName}`, { vrf: 'default', peerName, asn: 1, peerAsn: 2, state })
const run = async (line: string) => JSON.parse((await store.netq(`${line} json`)).out)
const listFailed = async () =>
  (await run('check bgp include 0')).failedNodes.map(({ peerName }) => peerName).sort()
const apply = async (text: string) => (await api.post('/v1/configuration/apply', { text, json: true })).json()
const put = (records) =>
  store.handle.redis.hset(hash, Object.fromEntries(records.map((one) => [one.name, JSON.stringify(one)])))
const buildSuppression = (name: string, fields: object) => ({
  name,
  created: 1,
  by: 'alice',
  selector: { kind: 'pattern', check: 'bgp' },
  ...fields,
})

test('a suppression without an end covers what fails when it is made, and can be listed and undone', async () => {
  expect((await store.netq('add suppression known check bgp')).out).toContain('until 1 failure clears')
  await setSession('swp52', 'failed')
  expect(await listFailed()).toEqual(['swp52'])
  expect((await run('show acceptances')).acceptances).toMatchObject([
    { name: 'known', kind: 'suppression', what: 'check bgp', findings: 1, until: null },
  ])
  expect((await run('show suppression')).suppressions).toMatchObject([{ name: 'known', check: 'bgp' }])
  expect(await listSettingNames(store.deps)).toMatchObject({
    acceptances: ['known'],
    suppressions: ['known'],
  })
  expect((await store.netq('add suppression known check bgp')).err).toContain('already exists')
  expect(await store.netq('unaccept known')).toMatchObject({ status: 0 })
  expect(await listFailed()).toEqual(['swp51', 'swp52'])
  expect((await store.netq('unaccept known')).err).toContain('Unknown acceptance known')
})

test.each([
  ['add suppression a check bgp about swp52', 'No failure of check bgp matches'],
  ['add suppression a check bgp about /(/', 'Nothing was changed'],
  ['unaccept alert 7', 'Unknown acceptance alert-7'],
  ['del suppression a', 'Unknown suppression a'],
])('refuses %s', async (line, message) => {
  expect(await store.netq(line)).toMatchObject({ status: 1, err: expect.stringContaining(message) })
  expect(await store.handle.redis.exists(hash)).toBe(0)
})

test('in a file, one that matches nothing is a note, and applying it again does not widen it', async () => {
  const text = 'suppressions: {spare: {check: bgp, about: swp52}, known: {check: bgp, about: swp51}}'
  expect((await apply(text)).warnings).toEqual([
    'Note: suppressions spare: it matches no failure of check bgp, and has no effect.',
  ])
  await setSession('swp52', 'failed')
  expect(await apply(text)).toMatchObject({ changes: [], warnings: [] })
  expect(await listFailed()).toEqual(['swp52'])
  expect((await run('show acceptances')).acceptances).toMatchObject([{ name: 'known' }])
})

test('neither a file nor del suppression touches the acceptance of an alert', async () => {
  await put([buildAlertAcceptance('7')])
  const body = { text: 'suppressions: {}', prune: true, json: true }
  expect((await api.post('/v1/configuration/apply', body)).json().changes).toEqual([])
  expect((await apply('suppressions: {alert-7: {check: bgp}}')).detail).toContain(
    'an acceptance has this name',
  )
  expect((await store.netq('del suppression alert-7')).status).toBe(1)
  expect(await store.handle.redis.hkeys(hash)).toEqual(['alert-7'])
})

test('a suppression that has ended frees its name and its place', async () => {
  const live = Array.from({ length: MAX_SUPPRESSIONS - 2 }, (_, i) =>
    buildSuppression(`s${i}`, { until: 2e12 }),
  )
  await put([
    ...live,
    buildSuppression('expired', { until: 8 }),
    buildSuppression('cleared', { findings: [] }),
  ])
  const add = (name: string) => store.netq(`add suppression ${name} check bgp for 1h`)
  for (const name of ['cleared', 'new']) expect(await add(name)).toMatchObject({ status: 0 })
  expect((await add('more')).err).toContain(`The limit of ${MAX_SUPPRESSIONS} suppressions`)
})

test('acceptances without an effect are deleted, and at the limit the oldest that covers nothing', async () => {
  const { redis, keys } = store.handle
  const ids = Array.from({ length: MAX_ACCEPTANCES + 1 }, (_, i) => String(i))
  await put(ids.map((id) => ({ ...buildAlertAcceptance(id), created: Number(id) })))
  await redis.hset(keys.baseline, Object.fromEntries(ids.slice(1).map((id) => [`undo alert-${id}`, '{}'])))
  await addAcceptance(store.deps, buildAlertAcceptance('5000'))
  const exists = (id: number) => redis.hexists(hash, `alert-${id}`)
  expect(await Promise.all([0, 1, 2, 5000].map(exists))).toEqual([0, 0, 1, 1])
})

test('an accepted alert takes another name than a suppression has', async () => {
  await put([buildSuppression('alert-7', { findings: [] })])
  await addAcceptance(store.deps, { ...buildAlertAcceptance('7'), until: 2e12 })
  expect((await store.netq('unaccept alert 7')).out).toContain('Undid acceptance alert-7.2')
})

test('one event lists the suppressions that the monitor has bound', async () => {
  const { redis, keys } = store.handle
  const records = ['a', 'b'].map((name) => buildSuppression(name, {}))
  await put(records)
  const edits = records.map((record) => ({
    name: record.name,
    previous: JSON.stringify(record),
    text: JSON.stringify({ ...record, findings: [] }),
    boundCount: 0,
  }))
  await saveBindings(store.handle, edits)
  expect(await listFailed()).toEqual(['swp51'])
  const after = JSON.parse((await redis.hget(keys.observed, 'cluster\tcluster\tsuppressions'))!)
  expect(clusterChangeToEvent({ key: 'suppressions', after })?.message).toContain('a (0), b (0)')
})
