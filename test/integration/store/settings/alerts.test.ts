import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest'
import { LocalRestoreStaging, stageBackupForRestore } from '../../../../src/cluster/backup/restore-staging.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { readAlertNotifications, readAlerts } from '../../../../src/store/read/alerts.ts'
import { applySettingEdit } from '../../../../src/store/settings/write.ts'
import { createAlert } from '../../../support/query/sample-alerts.ts'
import { startStore } from '../../../support/redis.ts'
import { setScalar } from '../../../support/setting-edits.ts'

type Store = Awaited<ReturnType<typeof startStore>>
let store: Store

const toHandle = ({ admin, secrets }: Store) => ({ redis: admin, keys: buildStoreKeys(secrets.prefix) })
const initialize = ({ admin, address }: Store) => admin.call('FCALL', 'netq_cluster', 0, '', 0, address)
const isOn = () => readAlertNotifications(toHandle(store))

beforeEach(async () => {
  store = await startStore()
  await initialize(store)
})
afterEach(() => store.stop())

it('alert notifications are on in a new store, and stay off in that of an older release', async () => {
  expect(await isOn()).toBe(true)
  await store.admin.hdel(toHandle(store).keys.cluster, 'alert-notifications')
  await initialize(store)
  expect(await isOn()).toBe(false)
  await setScalar(store.admin, 'alert-notifications', 'on')
  expect(await isOn()).toBe(true)
})

it("a restore adopts the backup's alert notifications, unless an operator has chosen", async () => {
  const backup = await startStore()
  onTestFinished(() => backup.stop())
  const restore = async () => {
    const to = new LocalRestoreStaging(store.admin, store.secrets.prefix, false)
    await stageBackupForRestore({ from: backup.admin, prefix: backup.secrets.prefix, to, id: 'r' })
    await store.admin.call('FCALL', 'netq_restore', 0, 'swap', 'r', 'backup.gz')
    return isOn()
  }
  await backup.admin.hdel(toHandle(backup).keys.cluster, 'alert-notifications')
  expect(await restore()).toBe(false)
  await setScalar(backup.admin, 'alert-notifications', 'on')
  expect(await restore()).toBe(true)
  await setScalar(store.admin, 'alert-notifications', 'off')
  expect(await restore()).toBe(false)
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
