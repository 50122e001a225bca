import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { LocalRestoreStaging, stageBackupForRestore } from '../../../../src/cluster/backup/restore-staging.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { startStore } from '../../../support/redis.ts'

let store: Awaited<ReturnType<typeof startStore>>
let keys: ReturnType<typeof buildStoreKeys>
let stage: LocalRestoreStaging

const runStep = (step: string, id: string) => store.admin.call('FCALL', 'netq_restore', 0, step, id, 'backup')
const listStaged = () => store.admin.keys(`${keys.staged}*`)
const writeHost = (host: string, id: string) => stage.write([['SADD', 'd:hosts', host]], id)

beforeAll(async () => {
  store = await startStore()
  keys = buildStoreKeys(store.secrets.prefix)
  stage = new LocalRestoreStaging(store.admin, store.secrets.prefix, false)
})
beforeEach(() => store.admin.flushall())
afterAll(() => store.stop())

test('a write that arrives after its restore was dropped leaves nothing in the store', async () => {
  await stage.step('begin', 'stalled')
  await writeHost('leaf01', 'stalled')
  expect(await listStaged()).toHaveLength(1)
  await runStep('drop', 'stalled')
  await expect(writeHost('leaf02', 'stalled')).rejects.toThrow(/^STALE/)
  expect(await listStaged()).toEqual([])
})

test('a late write of one restore never becomes part of the next', async () => {
  await stage.step('begin', 'stalled')
  await stage.step('begin', 'next')
  await writeHost('leaf01', 'next')
  await stage.step('ready', 'next')
  await expect(writeHost('leaf02', 'stalled')).rejects.toThrow(/^STALE/)
  await expect(runStep('swap', 'next')).rejects.toThrow(/^STALE/)
  expect(await store.admin.smembers(keys.hosts)).toEqual([])
})

test("a restore keeps the rows of the channels that fail now, and drops the backup's", async () => {
  const toField = (name: string) => `cluster\tcluster\tchannel ${name}`
  const row = '{"problem":"HTTP 503"}'
  await store.admin.hset(keys.observed, toField('failing'), row)
  await stage.step('begin', 'id')
  await stage.write([['HSET', 'c:observed', toField('recovered'), row]], 'id')
  await stage.step('ready', 'id')
  await runStep('swap', 'id')
  expect(await store.admin.hgetall(keys.observed)).toEqual({ [toField('failing')]: row })
})

test('staging stops at the next write once the operator has left', async () => {
  const filling = store.admin.pipeline()
  for (let i = 0; i < 2000; i++) filling.xadd(keys.log, '*', 'h', 'filler')
  await filling.exec()
  let writes = 0
  const requireWanted = () => {
    if (++writes > 1) throw new Error('the operator left')
  }
  const staging = { from: store.admin, prefix: store.secrets.prefix, to: stage, id: 'left', requireWanted }
  await expect(stageBackupForRestore(staging)).rejects.toThrow('the operator left')
  expect(await store.admin.xlen(`${keys.staged}d:log`)).toBe(500)
  expect(await store.admin.hget(keys.cluster, 'ready')).toBeNull()
})
