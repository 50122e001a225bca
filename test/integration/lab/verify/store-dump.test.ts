import { expect, onTestFinished, test, vi } from 'vitest'
import { dumpStore } from '../../../../lab/verify/store-dump.ts'
import { startStore } from '../../../support/redis.ts'

test('a dump has as many entries as its length, although the notifier writes meanwhile', async () => {
  const store = await startStore()
  onTestFinished(store.stop)
  const { admin, secrets } = store
  const notifier = await store.notifier()
  const write = (status: string) =>
    notifier.writeObservations([{ table: 'agent', host: 'leaf01', key: 'leaf01', row: { status } }])
  await write('Fresh')
  const readRange = admin.xrange.bind(admin)
  vi.spyOn(admin, 'xrange').mockImplementationOnce((...args) =>
    write('Rotten').then(() => readRange(...args)),
  )
  const { length, log } = await dumpStore('ts01', admin, secrets.prefix, [], '')
  expect([length, log.length]).toEqual([1, 1])
})
