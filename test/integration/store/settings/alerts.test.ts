import { afterEach, beforeEach, expect, it } from 'vitest'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { readAlerts } from '../../../../src/store/read/alerts.ts'
import { applySettingEdit } from '../../../../src/store/settings/write.ts'
import { createAlert } from '../../../support/query/sample-alerts.ts'
import { startStore } from '../../../support/redis.ts'

type Store = Awaited<ReturnType<typeof startStore>>
let store: Store

const toHandle = ({ admin, secrets }: Store) => ({ redis: admin, keys: buildStoreKeys(secrets.prefix) })
const initialize = ({ admin, address }: Store) => admin.call('FCALL', 'netq_cluster', 0, '', 0, address)

beforeEach(async () => {
  store = await startStore()
  await initialize(store)
})
afterEach(() => store.stop())

it('the last release may withhold alerts, until the migration', async () => {
  const notifier = await store.notifier()
  const mayWithhold = async (fields: Record<string, string>) => {
    await store.admin.hset(toHandle(store).keys.cluster, fields)
    return notifier.mayWithholdAlerts()
  }
  expect(await notifier.mayWithholdAlerts()).toBe(false)
  expect(await mayWithhold({ format: '1' })).toBe(true)
  expect(await mayWithhold({ 'alert-notifications': 'off' })).toBe(true)
  expect(await mayWithhold({ 'alert-notifications': 'on' })).toBe(false)
})

it('only a firing alert can be acknowledged, and each change is logged', async () => {
  // The summary imitates another state, and ends in half a surrogate pair.
  const summary = '"state":"resolved" \ud83d'
  for (const [id, state] of Object.entries({ 1: 'pending', 2: 'firing', 3: 'resolved' })) {
    const { state: _, ...fields } = createAlert(id, 1000, { summary })
    const row = JSON.stringify({ ...fields, state })
    await store.admin.call('FCALL', 'netq_observe', 0, 'cluster', 'cluster', `alert ${id}`, row)
  }
  const acknowledgment = { user: 'alice', time: 2000 }
  const edit = async (id: string, fields: object = { acknowledgment }) =>
    (await applySettingEdit(store.admin, 1, 'alertAcknowledgment', { id, ...fields })).outcome
  const listStates = async () => (await readAlerts(toHandle(store))).map(({ state }) => state)
  const { log } = toHandle(store).keys
  const logLength = await store.admin.xlen(log)
  expect(await Promise.all(['1', '2', '3', '4'].map((id) => edit(id)))).toEqual([
    ...['PENDING', 'OK', 'RESOLVED', 'UNKNOWN'],
  ])
  expect(await listStates()).toEqual(['pending', 'acknowledged', 'resolved'])
  expect([await edit('2', {}), await edit('2', {})]).toEqual(['OK', 'OK'])
  expect(await listStates()).toEqual(['pending', 'firing', 'resolved'])
  expect(await store.admin.xlen(log)).toBe(logLength + 2)
})
