import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest'
import { createLog } from '../../../../src/base/platform/log.ts'
import { ReceiverQueue } from '../../../../src/notifier/dispatch/receiver-queue.ts'
import type { NotifierStore } from '../../../../src/notifier/store/notifier-store.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { firing, LedgerRig, RECEIVER } from '../../../support/notifier/ledger-rig.ts'
import { notification } from '../../../support/notifier/receiver.ts'
import { startStore } from '../../../support/redis.ts'

const HOUR_MS = 3_600_000
const neverAborted = new AbortController().signal

let redis: Awaited<ReturnType<typeof startStore>>
let store: NotifierStore
let keys: ReturnType<typeof buildStoreKeys>

beforeAll(async () => {
  redis = await startStore()
  store = await redis.notifier()
  keys = buildStoreKeys(redis.secrets.prefix)
})
afterAll(() => redis.stop())
beforeEach(() => redis.admin.del(keys.log, keys.observed, keys.notifications, keys.cursors, keys.cluster))

async function start(type = 'webhook'): Promise<LedgerRig> {
  const rig = await LedgerRig.start(store, { type })
  await rig.step()
  return rig
}

describe('a problem after the last notification was accepted', () => {
  test('is shown, and repeats no alert', async () => {
    const rig = await start()
    const send = vi.fn(async ({ length }: readonly unknown[]) => ({
      accepted: length,
      problem: 'cannot close',
    }))
    rig.queue = new ReceiverQueue({
      integration: RECEIVER,
      channel: { send, close: async () => {} },
      route: () => ({ filter: 'default' }),
      log: createLog('test', 'error'),
      record: () => {},
      flushStore: async () => {},
    })
    await rig.put(firing(1), firing(2))
    for (let i = 0; i < 3; i++) await rig.queue.step(store, neverAborted)
    expect(send).toHaveBeenCalledOnce()
    expect(rig.queue.status.trouble?.problem).toBe('cannot close')
  })
})

test('Alertmanager gets its refresh although each term of the duty ends with a slow failure', async () => {
  const rig = await start('alertmanager')
  await rig.put(firing(1))
  await rig.run(1)
  rig.answer = (body) => {
    if (!body.includes('fault 2.')) return 200
    vi.advanceTimersByTime(10_000)
    return 400
  }
  await rig.put(firing(2))
  const countsOfAccepted: number[] = []
  for (let term = 0; term < 12; term++) {
    rig.queue.resetCursor()
    await rig.step()
    countsOfAccepted.push(rig.accepted.length)
    rig.skip(20_000)
  }
  // At first, another server gets its turn without waiting for a refresh.
  expect(countsOfAccepted).toEqual([1, 1, 1, 1, 2, 2, 2, 2, 2, 3, 3, 3])
  expect(JSON.stringify(rig.accepted.at(-1))).toContain('fault 1.')
})

const refuseRecoveries = (status: number) => (body: string) =>
  body.includes('"recovers":true') ? status : 200

describe('the write outage alarm', () => {
  async function send(rig: LedgerRig, n: number, recovers: boolean): Promise<void> {
    rig.queue.enqueueDirect(notification(n, { time: Date.now(), subject: 'writes', recovers }).event)
    await rig.queue.flushDirect(neverAborted)
  }

  test.each([400, 500])(
    'waits neither for a recovery that gets HTTP %i, nor for its backoff',
    async (status) => {
      const rig = await start()
      rig.answer = refuseRecoveries(status)
      for (const [n, recovers] of [false, true, false].entries()) await send(rig, n, recovers)
      expect(rig.batches.flat()).toEqual(['writes ERROR', 'writes ERROR'])
      // The old recovery would end the new outage.
      expect(rig.queue.hasUnsentDirect).toBe(false)
    },
  )

  test.each([400, 503])('keeps its order and loses nothing while all get HTTP %i', async (status) => {
    const rig = await start()
    rig.answer = () => status
    for (const [n, recovers] of [false, true, false].entries()) await send(rig, n, recovers)
    rig.answer = () => 200
    rig.skip(20_000)
    await rig.queue.flushDirect(neverAborted)
    expect(rig.batches.flat()).toEqual(['writes ERROR', 'writes resolved', 'writes ERROR'])
  })

  test('honors a Retry-After', async () => {
    const rig = await start()
    rig.answer = () => 429
    for (const [n, recovers] of [false, true, false].entries()) await send(rig, n, recovers)
    expect(rig.requests).toHaveLength(1)
  })
})

describe('an event about a telemetry server', () => {
  const KEY = 'disk 10.0.0.6'
  const FAILURE = expect.stringMatching(/disk.* (WARNING|ERROR|CRITICAL)$/)

  async function setState(rig: LedgerRig, state: string, seconds = 3): Promise<void> {
    await rig.observe([KEY, { state }])
    await rig.run(seconds)
  }

  const listRefused = async () =>
    (await (await redis.reader()).notifications())
      .filter(({ outcome }) => outcome === 'refused')
      .map(({ event }) => (event.recovers ? 'recovery' : 'failure'))

  async function startWithFailure(): Promise<LedgerRig> {
    const rig = await start()
    await setState(rig, 'ok')
    await setState(rig, 'low')
    return rig
  }

  test.each([400, 500])('supersedes a recovery that gets HTTP %i, during its backoff', async (status) => {
    const rig = await startWithFailure()
    rig.answer = refuseRecoveries(status)
    await setState(rig, 'ok', 40)
    await setState(rig, 'low')
    expect(rig.batches.flat()).toEqual([FAILURE, FAILURE])
    expect(await listRefused()).toEqual(['recovery'])
    rig.answer = () => 200
    await rig.run(25)
    expect(rig.batches.flat()).toHaveLength(2)
    expect(rig.queue.status.trouble).toBeUndefined()
  })

  test('is not given up with an older one', async () => {
    const rig = await startWithFailure()
    rig.answer = () => 503
    await setState(rig, 'ok')
    rig.skip(119 * HOUR_MS)
    // The log takes its times from the store's clock, which the test does not advance.
    const stored = JSON.parse(await store.backlog(`${RECEIVER} urgent`))
    const { notifications } = stored[0][0]
    const event = {
      ...notifications[0].event,
      id: 'later',
      time: Date.now(),
      severity: 'ERROR',
      recovers: false,
    }
    notifications.push({ filter: 'default', event })
    await store.saveBacklog(`${RECEIVER} urgent`, JSON.stringify(stored))
    rig.failOver()
    rig.skip(2 * HOUR_MS)
    await rig.run(10)
    expect(await listRefused()).toEqual(['recovery'])
    rig.answer = () => 200
    await rig.run(20)
    expect(rig.batches.flat()).toEqual([FAILURE, FAILURE])
  })
})

test('an outage that outlasts the log is one warning, however often the log is trimmed', async () => {
  const rig = await start()
  rig.answer = () => 503
  rig.skip(HOUR_MS)
  for (const host of ['leaf01', 'leaf02', 'leaf03', 'leaf04']) {
    await rig.rotten(host)
    await rig.run(25)
    await redis.admin.hset(keys.cluster, 'log-lost', await store.lastEntryId())
    await redis.admin.xtrim(keys.log, 'MAXLEN', 0)
  }
  rig.answer = () => 200
  rig.skip(20_000)
  await rig.run(25)
  expect(rig.batches.flat()).toEqual([`Cluster cluster gap ${RECEIVER} WARNING`])
})

test('plain events are retried as soon as the backoff ends, so the queue does not spin', async () => {
  const rig = await start()
  rig.answer = () => 503
  await rig.rotten('leaf01')
  await rig.run(2)
  expect([rig.requests.length, rig.queue.getDelayMs(true)]).toEqual([1, 0])
  await rig.step()
  expect([rig.requests.length, rig.queue.getDelayMs(true)]).toEqual([2, 2000])
})
