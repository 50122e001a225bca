import { afterEach, beforeEach, expect, test } from 'vitest'
import { BaselineWriter } from '../../../../src/alerts/checks/baseline-writer.ts'
import { createLog } from '../../../../src/base/platform/log.ts'
import { extractEvents } from '../../../../src/notifier/dispatch/event-extraction.ts'
import { NOTIFIER_USER, READER_USER } from '../../../../src/store/client/constants.ts'
import { applyBaselineEdit } from '../../../../src/store/settings/baseline.ts'
import { startStore } from '../../../support/redis.ts'

let store: Awaited<ReturnType<typeof startStore>>
beforeEach(async () => {
  store = await startStore()
})
afterEach(() => store.stop())

const toEdit = (basedOn: string, rows: Record<string, string>) => ({ basedOn, rows: Object.entries(rows) })
const FIRST = '{"n":1}'
const SECOND = '{"n":2}'
const connectAsNotifier = () => store.as({ username: NOTIFIER_USER, password: store.secrets.notifier })
const readRows = async () => Object.fromEntries(await (await store.reader()).baseline())
const readLog = async () => (await store.notifier()).log.readAfter('0-0', 10)

test('an edit is applied whole or not at all, and only its changes are logged, without events', async () => {
  const redis = await connectAsNotifier()
  expect(await applyBaselineEdit(redis, toEdit('', { revision: FIRST, a: '{}', b: '{}' }))).toBe(true)
  expect(await applyBaselineEdit(redis, toEdit('', { revision: SECOND, c: '{}' }))).toBe(false)
  for (const rows of [
    { a: '', revision: SECOND, 'c\td': '{}' },
    { a: '', revision: SECOND, c: '{}\nX\tdecommissioned' },
    { a: '', revision: FIRST },
    { a: '', revision: '' },
    { a: '' },
  ])
    await expect(applyBaselineEdit(redis, toEdit(FIRST, rows))).rejects.toThrow('REFUSED')
  expect(await readRows()).toEqual({ revision: FIRST, a: '{}', b: '{}' })

  await store.admin.config('SET', 'maxmemory', 1)
  expect(await applyBaselineEdit(redis, toEdit(FIRST, { a: '', b: '{}', c: '', revision: SECOND }))).toBe(
    true,
  )
  expect(await readRows()).toEqual({ revision: SECOND, b: '{}' })
  const entries = await readLog()
  expect(entries).toMatchObject([
    { host: 'cluster', seq: 0 },
    { host: 'cluster', seq: 0, text: `D\tbaseline\ta\nP\tbaseline\trevision\t${SECOND}` },
  ])
  expect(entries.flatMap(extractEvents)).toEqual([])
})

test('neither an agent nor the reader may edit the baseline', async () => {
  const edit = toEdit('', { revision: FIRST })
  const reader = await store.as({ username: READER_USER, password: store.secrets.reader })
  for (const redis of [await store.as(), reader])
    await expect(applyBaselineEdit(redis, edit)).rejects.toThrow('NOPERM')
  expect(await readRows()).toEqual({})
})

test('the notifier saves its edit once Redis accepts it, and drops a stale one', async () => {
  const { admin } = store
  const user = (await admin.call('ACL', 'GETUSER', NOTIFIER_USER)) as string[]
  const keys = user[user.indexOf('keys') + 1]!.split(' ')
  const others = keys.filter((key) => !key.endsWith('baseline'))
  await admin.call('ACL', 'SETUSER', NOTIFIER_USER, 'resetkeys', ...others)
  const redis = await connectAsNotifier()
  const writer = new BaselineWriter((edit) => applyBaselineEdit(redis, edit), createLog('notifier', 'error'))
  await writer.save(toEdit('', { revision: FIRST }))
  expect(await readRows()).toEqual({})

  await admin.call('ACL', 'SETUSER', NOTIFIER_USER, 'resetkeys', ...keys)
  await writer.save(undefined)
  await writer.save(toEdit('', { revision: SECOND }))
  expect(await readRows()).toEqual({ revision: FIRST })
  expect(writer.problem).toBeUndefined()
})
