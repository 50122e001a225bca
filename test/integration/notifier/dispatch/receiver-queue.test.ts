import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import type { DeliveryRecord } from '../../../../src/model/events/notifications.ts'
import type { Channel, Event, Notification, SendResult } from '../../../../src/notifier/channels/types.ts'
import { FlapDetector } from '../../../../src/notifier/dispatch/flap-detector.ts'
import { MAX_HOST_EVENTS_PER_MINUTE } from '../../../../src/notifier/dispatch/host-rate-limit.ts'
import { PendingRecords } from '../../../../src/notifier/dispatch/pending-records.ts'
import { type EventRouter, ReceiverQueue } from '../../../../src/notifier/dispatch/receiver-queue.ts'
import { formatNotifierOverview, type NotifierOverview } from '../../../../src/notifier/render.ts'
import type { NotifierStore } from '../../../../src/notifier/store/notifier-store.ts'
import { parseStoredSettings } from '../../../../src/notifier/store/settings-sync.ts'
import { createLog } from '../../../../src/platform/log.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { startStore } from '../../../support/redis.ts'
import { until } from '../../../support/until.ts'

let redis: Awaited<ReturnType<typeof startStore>>
let store: NotifierStore
let lanes = 0

let folder: string
let unrecorded: PendingRecords

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'lane-'))
  redis = await startStore()
  store = await redis.notifier()
})
afterAll(async () => {
  await redis.stop()
  rmSync(folder, { recursive: true, force: true })
})
beforeEach(async () => {
  rmSync(join(folder, 'unrecorded.json'), { force: true })
  unrecorded = new PendingRecords(join(folder, 'unrecorded.json'), createLog('test', 'error'))
  const keys = buildStoreKeys(redis.secrets.prefix)
  await redis.admin.del(keys.log, keys.observed, keys.notifications)
})

/** A receiver that answers as told, and keeps what it took. */
class Receiver implements Channel {
  readonly taken: string[] = []
  readonly given: number[] = []
  answer: (notifications: readonly Notification[]) => SendResult = (all) => ({ accepted: all.length })

  async send(notifications: readonly Notification[]): Promise<SendResult> {
    this.given.push(notifications.length)
    const sent = this.answer(notifications)
    this.taken.push(...notifications.slice(0, sent.accepted).map(({ event }) => event.hostname))
    return sent
  }

  async close(): Promise<void> {}
}

const never = new AbortController().signal
const toAll: EventRouter = () => ({ filter: 'default' })

function laneTo(receiver: Receiver, integration: string, route: EventRouter = toAll): ReceiverQueue {
  return new ReceiverQueue({
    integration,
    channel: receiver,
    route,
    flapDetector: new FlapDetector(),
    log: createLog('test', 'error'),
    record: (made) => unrecorded.add(made),
  })
}

/** Makes agents fall silent, an event each. */
async function rotten(...hosts: string[]): Promise<void> {
  const rows = (status: string) => hosts.map((host) => ({ table: 'agent', host, key: host, row: { status } }))
  await store.writeObservations(rows('Fresh'))
  await store.writeObservations(rows('Rotten'))
}

/** Steps until the receiver has been given so much. */
async function stepped(lane: ReceiverQueue, what: string, done: () => boolean, ms = 60_000): Promise<void> {
  await until(
    what,
    async () => {
      await lane.step(store, never)
      return done()
    },
    ms,
  )
}

const fresh = async () => {
  const receiver = new Receiver()
  const name = `lane${++lanes}`
  const lane = laneTo(receiver, name)
  await lane.step(store, never)
  return { receiver, name, lane }
}

const records = async () => (await redis.reader()).notifications()

test('a new receiver is told of what happens from then on, in order', async () => {
  await rotten('before')
  const { receiver, lane } = await fresh()
  await rotten('a', 'b', 'c')
  await stepped(lane, 'three are taken', () => receiver.taken.length === 3)
  expect(receiver.taken).toEqual(['a', 'b', 'c'])
  expect(receiver.given).toEqual([3])
})

test('the next master goes on where this one stopped; a crash before the cursor moved repeats the same ids', async () => {
  const { receiver, name, lane } = await fresh()
  await rotten('a', 'b')
  await stepped(lane, 'two are taken', () => receiver.taken.length === 2)
  await rotten('c')
  const dead = laneTo(receiver, name)
  receiver.answer = () => {
    throw new Error('the process died here')
  }
  await until('it died', async () => {
    await dead.step(store, never).catch(() => {})
    return receiver.given.length > 1
  })
  receiver.answer = (all) => ({ accepted: all.length })
  await stepped(laneTo(receiver, name), 'the third is taken', () => receiver.taken.length === 3)
  expect(receiver.taken).toEqual(['a', 'b', 'c'])
})

test('what was taken of a batch is not sent again; what is refused for good is skipped and written down', async () => {
  const { receiver, name, lane } = await fresh()
  await rotten('a', 'b', 'c', 'd')
  receiver.answer = (all) =>
    all[0]!.event.hostname === 'a' ? { accepted: 1, problem: 'no', refused: true } : { accepted: all.length }
  await stepped(lane, 'all are given', () => receiver.taken.length === 3)
  expect(receiver.taken).toEqual(['a', 'c', 'd'])
  const mine = (await records()).filter(({ integration }) => integration === name)
  expect(
    mine.map(({ event, outcome, problem }) => `${event.hostname} ${outcome} ${problem ?? ''}`.trim()),
  ).toEqual(['d sent', 'c sent', 'b refused no', 'a sent'])
})

test('a receiver that fails is left alone for a while, and counts its tries', async () => {
  const { receiver, lane } = await fresh()
  await rotten('a')
  receiver.answer = () => ({ accepted: 0, problem: 'status 503', retryAfterMs: 1500 })
  await stepped(lane, 'it is given', () => receiver.given.length === 1)
  const at = performance.now()
  expect(lane.status.trouble?.problem).toBe('status 503')
  receiver.answer = (all) => ({ accepted: all.length })
  await stepped(lane, 'it is taken', () => receiver.taken.length === 1)
  expect(performance.now() - at).toBeGreaterThan(1400)
  expect(lane.status.trouble).toBeUndefined()
  expect((await records())[0]).toMatchObject({ outcome: 'sent', tries: 2 })
})

test('what is silenced goes nowhere and is written down', async () => {
  const receiver = new Receiver()
  const lane = laneTo(receiver, 'quiet', ({ hostname }) =>
    hostname === 'a' ? { filter: 'default', silenced: true } : { filter: 'default' },
  )
  await lane.step(store, never)
  await rotten('a', 'b')
  await stepped(lane, 'the other is taken', () => receiver.taken.length === 1)
  expect(receiver.taken).toEqual(['b'])
  expect((await records()).map(({ event, outcome }) => `${event.hostname} ${outcome}`)).toEqual([
    'b sent',
    'a silenced',
  ])
})

test('a log with much that is nothing to this receiver is gone through', async () => {
  const { receiver, lane } = await fresh()
  const rows = Array.from({ length: 2000 }, (_, i) => ({
    table: 'agent',
    host: `h${i}`,
    key: `h${i}`,
    row: { status: 'Fresh' },
  }))
  await store.writeObservations(rows)
  await rotten('last')
  await stepped(lane, 'the last is taken', () => receiver.taken.length === 1)
})

test('a receiver that was gone for longer than the log is kept is told so; one that missed nothing is not', async () => {
  const old = Date.now() - 7_200_000
  const { log, cursors, cluster } = buildStoreKeys(redis.secrets.prefix)
  const entry = (id: string) =>
    redis.admin.xadd(log, id, 'h', 'x', 'p', '1', 'q', '2', 't', '1', 'd', 'D\tlink\tswp1')
  await entry(`${old}-0`)
  await redis.admin.hset(cursors, 'away', `${old - 60_000}-0`, 'quiet2', `${old}-0`)
  await redis.admin.call('FCALL', 'netq_marker', 0, 1, Date.now() - 3_600_000, Date.now() - 3_600_000, 'x')
  await redis.admin.xtrim(log, 'MAXLEN', 0)
  expect(await redis.admin.hget(cluster, 'log-lost')).toBe(`${old}-0`)
  for (const [name, messages] of [
    ['away', ['CLUSTER: away could not be told of everything since']],
    ['quiet2', []],
  ] as const) {
    const receiver = new Receiver()
    const told: string[] = []
    receiver.answer = (all) => {
      told.push(...all.map(({ event }) => event.message.slice(0, 51)))
      return { accepted: all.length }
    }
    const lane = laneTo(receiver, name)
    for (let i = 0; i < 3; i++) {
      await lane.step(store, never)
      await lane.flushDirect(never)
    }
    expect(told).toEqual(messages)
  }
})

test('what somebody on the network sends under the names that only the servers use is nothing', async () => {
  const { receiver, lane } = await fresh()
  const network = await redis.as()
  await network.call('FCALL', 'netq_hello', 0, 'evil', 'aa', 'bb', 1000)
  const push = (prev: number, text: string) =>
    network.call('FCALL', 'netq_apply', 0, 'evil', 'bb', prev, prev + 1, 2000, text)
  await push(0, 'P\tcluster\tmaster\t{"master":"10.0.0.5","why":"x"}\nP\tagent\tevil\t{"status":"Fresh"}')
  await push(1, 'P\tcluster\tmaster\t{"master":"10.0.0.66","why":"x"}\nP\tagent\tevil\t{"status":"Rotten"}')
  await rotten('a')
  await stepped(lane, 'the real one is taken', () => receiver.taken.length === 1)
  expect(receiver.taken).toEqual(['a'])
})

test('a receiver that refuses is shown with it until it takes one again', async () => {
  const { receiver, lane } = await fresh()
  receiver.answer = () => ({
    accepted: 0,
    problem: 'hooks.example.net answered 404 (Not Found)',
    refused: true,
  })
  await rotten('a')
  await stepped(lane, 'it was given one', () => receiver.given.length === 1)
  const status = {
    pid: 1,
    updated: 0,
    sends: true,
    lanes: { syslog: lane.status },
  }
  const settings = await parseStoredSettings('{"netq-notifier":{"syslog_server":"tcp://[2001:db8::9]:601"}}')
  const shown = () =>
    formatNotifierOverview(
      { running: true, master: true, status, settings, behind: {}, mistakes: [] },
      '/log',
      Date.now(),
    )
  expect(shown()).toMatch(/^syslog .* the last one refused \d+s ago: hooks\.example\.net answered 404/m)
  receiver.answer = (all) => ({ accepted: all.length })
  await rotten('b')
  await stepped(lane, 'it took one', () => receiver.taken.length === 1)
  status.lanes.syslog = lane.status
  expect(shown()).toMatch(/^syslog .* ok, last sent \d+s ago/m)
  expect(shown()).toMatch(/^syslog-server .* server: tcp:\/\/\[2001:db8::9\]:601 /m)
  expect(shown()).toMatch(/^It said this \d+d:\S+ ago, and nothing since: it may hang\.$/m)
})

test('a server that does not send says how far the receivers were told, and that the master does not go on', async () => {
  await rotten('a')
  const keys = buildStoreKeys(redis.secrets.prefix)
  const shown = async (how: Partial<NotifierOverview> = {}) => {
    const behind = { syslog: { behindMs: await store.behindMs('syslog') } }
    const settings = await parseStoredSettings('{}')
    const here = { running: true, master: false, status: undefined, settings, behind, mistakes: [] }
    return formatNotifierOverview({ ...here, ...how }, '/log', 0)
  }
  expect(await shown()).toMatch(/^syslog .* -$/m)
  await store.saveCursor('syslog', await store.lastEntryId(), [])
  expect(await shown()).toMatch(/^syslog .* told by the master$/m)
  const stopped = await shown({ running: false, master: true })
  expect(stopped).toMatch(/^netq-notifier is not running .* the master: nobody is told of anything\. /)
  expect(stopped).toMatch(/^syslog .* not told now$/m)
  const elsewhere = await shown({ masterSilentSeconds: 40 })
  expect(elsewhere).toMatch(/; that of the master has been silent for 40s: nobody is told of anything\.$/m)
  expect(elsewhere).toMatch(/^syslog .* not told now$/m)
  const minutesLater = Number((await store.lastEntryId()).split('-')[0]) + 5 * 60_000
  await redis.admin.xadd(keys.log, `${minutesLater}-0`, 'h', 'leaf01', 'p', 0, 'q', 1, 't', 1, 'd', 'B\tlink')
  expect(await shown()).toMatch(/^syslog .* not told of the last 5m:0s: see the master's$/m)
})

test('entries of a thousand events each are not looked at again for every batch', async () => {
  const { receiver, name } = await fresh()
  let asked = 0
  const lane = laneTo(receiver, name, () => {
    asked += 1
    return { filter: 'default' }
  })
  const row = (state: string) => JSON.stringify({ interface: 'swp1', type: 'swp', state, adminState: 'up' })
  const lines = Array.from({ length: 1000 }, () => `P\tlink\tswp1\t${row('down')}`).join('\n')
  const before = Array.from({ length: 1000 }, () => row('up')).join('\n')
  const { log } = buildStoreKeys(redis.secrets.prefix)
  for (let i = 0; i < 20; i++)
    await redis.admin.xadd(log, '*', 'h', `leaf${i}`, 'p', 0, 'q', 1, 't', 1, 'd', lines, 'o', before)
  // No count of time: a machine that is busy may take long over 20,000 events, and each is looked at as often
  // as on a quiet one.
  await stepped(lane, 'all is taken', () => receiver.taken.length === 20_000, 100_000)
  expect(asked).toBeLessThan(100_000)
})

test('a host that floods the log with events does not keep the others from being told', async () => {
  const { receiver, lane } = await fresh()
  const events: string[] = []
  receiver.answer = (all) => {
    events.push(...all.map(({ event }) => `${event.hostname} ${event.severity} ${event.message}`))
    return { accepted: all.length }
  }
  const row = (state: string) => JSON.stringify({ interface: 'swp1', type: 'swp', state, adminState: 'up' })
  const { log } = buildStoreKeys(redis.secrets.prefix)
  // All in one minute, whatever the clock says.
  const minute = Math.ceil(Date.now() / 60_000 + 1) * 60_000
  const push = (at: number, host: string, times: number) => {
    const lines = Array.from({ length: times }, () => `P\tlink\tswp1\t${row('down')}`).join('\n')
    const before = Array.from({ length: times }, () => row('up')).join('\n')
    return redis.admin.xadd(
      log,
      `${minute + at}-0`,
      'h',
      host,
      'p',
      0,
      'q',
      1,
      't',
      1,
      'd',
      lines,
      'o',
      before,
    )
  }
  for (let i = 0; i < 10; i++) await push(i, 'rogue', 1000)
  await push(10, 'leaf01', 1)
  await stepped(lane, 'the other host is told of', () => receiver.taken.includes('leaf01'))
  expect(events).toHaveLength(MAX_HOST_EVENTS_PER_MINUTE + 2)
  expect(events.at(-2)).toMatch(/^rogue ERROR AGENT: rogue: more than 2000 events within a minute/)
  // From the next minute on it is told of again.
  await push(60_000, 'rogue', 1)
  await stepped(lane, 'it is told of again', () => events.length === MAX_HOST_EVENTS_PER_MINUTE + 3)
})

/** Publishes settings with these integrations. */
async function published(...integrations: string[]): Promise<void> {
  await store.publish((await store.settings()).version, '', integrations)
}

test('who was deleted and comes back under the same name begins with what is new', async () => {
  const { receiver, name, lane } = await fresh()
  await rotten('a')
  await stepped(lane, 'it was told', () => receiver.taken.length === 1)
  const told = await store.cursor(name)
  expect(told).toBeDefined()
  await published('syslog', name)
  expect(await store.cursor(name)).toBe(told)
  await published('syslog')
  expect(await store.cursor(name)).toBeUndefined()
  await rotten('b')
  await published('syslog', name)
  // Before any lane looks: what happens after the command has ended is told.
  await rotten('c')
  const again = laneTo(receiver, name)
  await stepped(again, 'it was told again', () => receiver.taken.length > 1)
  expect(receiver.taken).toEqual(['a', 'c'])
})

test('what flaps thousands of times is told with a bound, and holds nobody up', () => {
  const one = (n: number) => ({
    line: n,
    event: { id: `1-0.${n}`, time: 60_000, subject: 'Link leaf01 swp1', message: 'LINK' } as Event,
  })
  const begun = performance.now()
  const marked = new FlapDetector().annotate(Array.from({ length: 50_000 }, (_, n) => one(n)))
  expect(marked[5]!.event.message).toBe('LINK (flapping: 6 changes within 60 s)')
  expect(marked.at(-1)!.event.message).toBe('LINK (flapping: 100 changes or more within 60 s)')
  expect(performance.now() - begun).toBeLessThan(10_000)
})

test('what was sent while nothing could be written is recorded when it can be, once, also after a restart', async () => {
  const event: Event = {
    id: 'writes-1795000000000',
    time: Date.now(),
    hostname: 'cluster',
    type: 'Cluster',
    severity: 'CRITICAL',
    message: 'CLUSTER: writes have stopped',
    subject: 'Cluster cluster writes',
    recovers: false,
  }
  const receiver = new Receiver()
  const taking = laneTo(receiver, 'taking')
  const refusing = new Receiver()
  refusing.answer = () => ({ accepted: 0, refused: true, problem: 'the receiver answered 400' })
  const lanesOf = [
    taking,
    laneTo(refusing, 'refusing'),
    laneTo(receiver, 'silent', () => ({ filter: 'default', silenced: true })),
  ]
  for (const lane of lanesOf) {
    lane.enqueueDirect(event)
    await lane.flushDirect(never)
  }
  expect(receiver.taken).toEqual(['cluster'])
  const gone = async () => {
    throw new Error('no server is the master')
  }
  await unrecorded.flush(gone)
  expect(await records()).toEqual([])
  const written = (records: readonly DeliveryRecord[]) => store.record(records)
  const next = new PendingRecords(join(folder, 'unrecorded.json'), createLog('test', 'error'))
  next.load()
  await next.flush(written)
  const shown = async () =>
    (await records())
      .map(({ integration, outcome, event: { id } }) => `${integration} ${outcome} ${id}`)
      .sort()
  const wanted = ['refusing refused', 'silent silenced', 'taking sent'].map((one) => `${one} ${event.id}`)
  expect(await shown()).toEqual(wanted)
  // Another server that told of it too, or this one, which ended before it had forgotten.
  await unrecorded.flush(written)
  expect(await shown()).toEqual(wanted)
  // One that had seen another mark last, and the end of the stop, which is another event.
  taking.enqueueDirect({ ...event, id: 'writes-1795000002400' })
  await taking.flushDirect(never)
  await unrecorded.flush(written)
  expect(await shown()).toEqual(wanted)
  taking.enqueueDirect({ ...event, id: `${event.id}-end` })
  await taking.flushDirect(never)
  await unrecorded.flush(written)
  expect(await shown()).toEqual([...wanted, `taking sent ${event.id}-end`].sort())
})
