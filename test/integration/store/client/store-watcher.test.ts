import { readFileSync, writeFileSync } from 'node:fs'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { BackgroundLoop, SWEEP_INTERVAL_MS } from '../../../../src/base/platform/daemon/background-loop.ts'
import { READER_USER } from '../../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { StoreWatcher } from '../../../../src/store/client/store-watcher.ts'
import { recordingLog } from '../../../support/agent/helpers.ts'
import { startStore } from '../../../support/redis.ts'

let store: Awaited<ReturnType<typeof startStore>>
let keys: ReturnType<typeof buildStoreKeys>
let watcher: StoreWatcher

beforeEach(async () => {
  store = await startStore()
  keys = buildStoreKeys(store.secrets.prefix)
  watcher = new StoreWatcher({ paths: store.paths, secrets: () => store.secrets }, recordingLog())
})
afterEach(async () => {
  vi.useRealTimers()
  await watcher.close()
  await store.stop()
})

/** Watches one key without a loop, so that no sweep hides a missing notification. */
async function watch(key: string) {
  const trigger = watcher.watch(() => [key])
  const wake = vi.fn()
  trigger.subscribe(wake)
  // The first connection fires every trigger.
  await expect.poll(() => wake).toHaveBeenCalled()
  const arm = async () => {
    await trigger.arm!()
    wake.mockClear()
  }
  const expectWakeUp = async (change: () => Promise<unknown>) => {
    await arm()
    await change()
    await expect.poll(() => wake).toHaveBeenCalled()
  }
  return { wake, arm, expectWakeUp }
}

test('fires for each plain write to its key, as a master of any release makes it', async () => {
  const { expectWakeUp } = await watch(keys.log)
  await expectWakeUp(() => store.admin.xadd(keys.log, '*', 'host', 'leaf01'))
  await expectWakeUp(() => store.admin.xadd(keys.log, '*', 'host', 'leaf02'))
  await expectWakeUp(() => store.admin.del(keys.log))
})

test('fires for a scalar setting, and not for the heartbeat in the same hash', async () => {
  const scalars = await watch(keys.scalarsChanged)
  const later = watcher.watch(() => [keys.devices])
  const wakeLater = vi.fn()
  later.subscribe(wakeLater)
  await Promise.all([scalars.arm(), later.arm!()])
  await store.admin.hset(keys.cluster, 'marker-time', Date.now())
  await store.admin.hset(keys.devices, 'sw1', '{}')
  await expect.poll(() => wakeLater).toHaveBeenCalled()
  expect(scalars.wake).not.toHaveBeenCalled()
  await scalars.expectWakeUp(() => store.admin.call('FCALL', 'netq_cluster', 0, '', 0, ''))
})

test.each([
  ['its connection is closed', () => store.admin.call('CLIENT', 'KILL', 'USER', READER_USER)],
  ['Redis empties its memory, as for a full sync', () => store.admin.flushall()],
  ['a new master records the roles', () => store.admin.hset(keys.roles, '10.0.0.1', 'master')],
])('fires every trigger when %s', async (_, disturb) => {
  await (await watch(keys.devices)).expectWakeUp(disturb)
})

test('watches again after Redis has restarted', async () => {
  const { wake, expectWakeUp } = await watch(keys.devices)
  await expectWakeUp(store.end)
  wake.mockClear()
  const admin = await store.start()
  await admin.call('REPLICAOF', 'NO', 'ONE')
  await expect.poll(() => wake).toHaveBeenCalled()
  await expectWakeUp(() => admin.hset(keys.devices, 'sw1', '{}'))
})

test('a loop whose notification is suppressed finds the change at its sweep', async () => {
  await watch(keys.devices)
  const { arm } = watcher.watch(() => [keys.devices])
  const seen: (string | null)[] = []
  const read = async () => seen.push(await store.admin.hget(keys.devices, 'sw1')) && Infinity
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
  let stepEnd = Promise.withResolvers<void>()
  const loop = new BackgroundLoop('devices', recordingLog(), read, {
    triggers: [{ arm: arm!, subscribe: () => () => {} }],
    afterStep: () => stepEnd.resolve(),
  })
  onTestFinished(() => loop.stop())
  await stepEnd.promise
  await store.admin.hset(keys.devices, 'sw1', 'added')
  stepEnd = Promise.withResolvers()
  vi.advanceTimersByTime(SWEEP_INTERVAL_MS)
  await stepEnd.promise
  expect(seen).toEqual([null, 'added'])
})

test('on a node it waits for the secrets of a server, and does not try to connect every second', async () => {
  await watcher.close()
  const paths = { ...store.paths, serviceSecrets: `${store.paths.redisSocket}.secrets` }
  const secrets = vi.fn(() => {
    readFileSync(paths.serviceSecrets)
    return store.secrets
  })
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
  watcher = new StoreWatcher({ paths, secrets }, recordingLog())
  await vi.advanceTimersByTimeAsync(0)
  secrets.mockClear()
  await vi.advanceTimersByTimeAsync(SWEEP_INTERVAL_MS / 2)
  expect(secrets).not.toHaveBeenCalled()
  vi.useRealTimers()
  writeFileSync(paths.serviceSecrets, '')
  await (await watch(keys.devices)).expectWakeUp(() => store.admin.hset(keys.devices, 'sw1', '{}'))
})
