import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { createLog } from '../../../../src/base/platform/log.ts'
import type { Channel, Event, Notification, SendResult } from '../../../../src/notifier/channel.ts'
import { createChannel } from '../../../../src/notifier/channels/index.ts'
import { formatNotifierOverview, type NotifierOverview } from '../../../../src/notifier/config-overview.ts'
import { DeliveryRecordBuffer } from '../../../../src/notifier/dispatch/delivery-record-buffer.ts'
import { MAX_HOST_EVENTS_PER_MINUTE } from '../../../../src/notifier/dispatch/host-rate-limit.ts'
import { ReceiverQueue } from '../../../../src/notifier/dispatch/receiver-queue.ts'
import type { EventRouter } from '../../../../src/notifier/dispatch/receiver-sender.ts'
import type { NotifierStore } from '../../../../src/notifier/store/notifier-store.ts'
import { parseStoredSettings } from '../../../../src/notifier/store/settings-sync.ts'
import type { DeliveryRecord } from '../../../../src/protocol/alerts/notifications.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { AGENT_SECRET } from '../../../support/acceptance.ts'
import { createChannelContext, notification, startHttpReceiver } from '../../../support/notifier/receiver.ts'
import { startStore } from '../../../support/redis.ts'
import { setReceivers } from '../../../support/setting-edits.ts'
import { until } from '../../../support/until.ts'

let redis: Awaited<ReturnType<typeof startStore>>
let store: NotifierStore
let queueCount = 0

let directory: string
let pendingRecords: DeliveryRecordBuffer

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'lane-'))
  redis = await startStore()
  store = await redis.notifier()
})
afterAll(async () => {
  await redis.stop()
  rmSync(directory, { recursive: true, force: true })
})
beforeEach(async () => {
  rmSync(join(directory, 'unrecorded.json'), { force: true })
  pendingRecords = new DeliveryRecordBuffer(join(directory, 'unrecorded.json'), createLog('test', 'error'))
  const keys = buildStoreKeys(redis.secrets.prefix)
  await redis.admin.del(keys.log, keys.observed, keys.notifications)
  await redis.admin.hdel(keys.cluster, 'log-lost')
})

/** A fake channel with a configurable response that records what it accepts. */
class FakeChannel implements Channel {
  readonly accepted: string[] = []
  readonly batchSizes: number[] = []
  respond: (notifications: readonly Notification[]) => SendResult = (all) => ({ accepted: all.length })

  async send(notifications: readonly Notification[]): Promise<SendResult> {
    this.batchSizes.push(notifications.length)
    const sent = this.respond(notifications)
    this.accepted.push(...notifications.slice(0, sent.accepted).map(({ event }) => event.hostname))
    return sent
  }

  async close(): Promise<void> {}
}

const neverAborted = new AbortController().signal
const toAll: EventRouter = () => ({ filter: 'default' })

function createQueue(
  receiver: Channel,
  integration: string,
  route: EventRouter = toAll,
  flushStore = async () => {},
): ReceiverQueue {
  return new ReceiverQueue({
    integration,
    channel: receiver,
    route,
    log: createLog('test', 'error'),
    record: (newRecords) => pendingRecords.add(newRecords),
    flushStore,
    isDamping: () => true,
    awaitsRecoveries: true,
  })
}

/** Marks agents as Rotten, which produces one event each. */
async function rotten(...hosts: string[]): Promise<void> {
  const rows = (status: string) => hosts.map((host) => ({ table: 'agent', host, key: host, row: { status } }))
  await store.writeObservations(rows('Fresh'))
  await store.writeObservations(rows('Rotten'))
}

/** Steps the queue until the condition holds. */
async function stepUntil(
  queue: ReceiverQueue,
  what: string,
  done: () => boolean,
  ms = 60_000,
): Promise<void> {
  await until(
    what,
    async () => {
      await queue.step(store, neverAborted)
      return done()
    },
    ms,
  )
}

const createFreshQueue = async () => {
  const receiver = new FakeChannel()
  const name = `lane${++queueCount}`
  const queue = createQueue(receiver, name)
  await queue.step(store, neverAborted)
  return { receiver, name, lane: queue }
}

const records = async () => (await redis.reader()).notifications()

test('a new receiver gets only later events, in order', async () => {
  await rotten('before')
  const { receiver, lane: queue } = await createFreshQueue()
  await rotten('a', 'b', 'c')
  await stepUntil(queue, 'three are accepted', () => receiver.accepted.length === 3)
  expect(receiver.accepted).toEqual(['a', 'b', 'c'])
  expect(receiver.batchSizes).toEqual([3])
})

test('a new master resumes at the cursor and resends a batch interrupted by a crash', async () => {
  const { receiver, name, lane: queue } = await createFreshQueue()
  await rotten('a', 'b')
  await stepUntil(queue, 'two are accepted', () => receiver.accepted.length === 2)
  await rotten('c')
  const dead = createQueue(receiver, name)
  receiver.respond = () => {
    throw new Error('the process died here')
  }
  await until('it died', async () => {
    await dead.step(store, neverAborted).catch(() => {})
    return receiver.batchSizes.length > 1
  })
  receiver.respond = (all) => ({ accepted: all.length })
  await stepUntil(createQueue(receiver, name), 'the third is accepted', () => receiver.accepted.length === 3)
  expect(receiver.accepted).toEqual(['a', 'b', 'c'])
})

test('accepted events are not resent, and a rejected one is skipped and recorded', async () => {
  const { receiver, name, lane: queue } = await createFreshQueue()
  await rotten('a', 'b', 'c', 'd')
  receiver.respond = (all) =>
    all[0]!.event.hostname === 'a' ? { accepted: 1, problem: 'no', refused: true } : { accepted: all.length }
  await stepUntil(queue, 'the rest are accepted', () => receiver.accepted.length === 3)
  expect(receiver.accepted).toEqual(['a', 'c', 'd'])
  const mine = (await records()).filter(({ integration }) => integration === name)
  expect(
    mine.map(({ event, outcome, problem }) => `${event.hostname} ${outcome} ${problem ?? ''}`.trim()),
  ).toEqual(['d sent', 'c sent', 'b refused no', 'a sent'])
})

test('a failing receiver is retried with backoff, and attempts are counted', async () => {
  const { receiver, lane: queue } = await createFreshQueue()
  await rotten('a')
  receiver.respond = () => ({ accepted: 0, problem: 'status 503', retryAfterMs: 1500 })
  await stepUntil(queue, 'a send is attempted', () => receiver.batchSizes.length === 1)
  const at = performance.now()
  expect(queue.status.trouble?.problem).toBe('status 503')
  receiver.respond = (all) => ({ accepted: all.length })
  await stepUntil(queue, 'it is accepted', () => receiver.accepted.length === 1)
  expect(performance.now() - at).toBeGreaterThan(1400)
  expect(queue.status.trouble).toBeUndefined()
  expect((await records())[0]).toMatchObject({ outcome: 'sent', tries: 2 })
})

test('silenced events are recorded but not sent', async () => {
  const receiver = new FakeChannel()
  const queue = createQueue(receiver, 'quiet', ({ hostname }) =>
    hostname === 'a' ? { filter: 'default', silenced: true } : { filter: 'default' },
  )
  await queue.step(store, neverAborted)
  await rotten('a', 'b')
  await stepUntil(queue, 'the other is accepted', () => receiver.accepted.length === 1)
  expect(receiver.accepted).toEqual(['b'])
  expect((await records()).map(({ event, outcome }) => `${event.hostname} ${outcome}`)).toEqual([
    'b sent',
    'a silenced',
  ])
})

const fresh = (...hosts: string[]) =>
  store.writeObservations(
    hosts.map((host) => ({ table: 'agent', host, key: host, row: { status: 'Fresh' } })),
  )

const silenced = { filter: 'default', silenced: true } as const

/** Sends the failures of all hosts but `untold`. */
const withholdRecoveries =
  (route: ReturnType<EventRouter>): EventRouter =>
  (event) =>
    event.recovers || event.hostname === 'untold' ? route : toAll(event)

describe.each([
  ['a silence', withholdRecoveries(silenced)],
  ['a filter or a severity', withholdRecoveries(undefined)],
])('a recovery passes %s if the receiver got the failure', (_, route) => {
  test('after a failover, and only once', async () => {
    const { receiver, name } = await createFreshQueue()
    await rotten('a', 'untold')
    await stepUntil(createQueue(receiver, name, route), 'it fails', () => receiver.accepted.length > 0)
    await fresh('untold', 'a')
    await stepUntil(createQueue(receiver, name, route), 'it recovers', () => receiver.accepted.length > 1)
    expect(receiver.accepted).toEqual(['a', 'a'])
    expect(await store.backlog(`${name} failures`)).toBe('')
  })

  test('in the same batch, which is retried', async () => {
    const { receiver, name } = await createFreshQueue()
    receiver.respond = (all) =>
      receiver.batchSizes.length === 1 ? { accepted: 0, problem: 'busy' } : { accepted: all.length }
    await rotten('a', 'untold')
    await fresh('untold', 'a')
    await stepUntil(createQueue(receiver, name, route), 'both are sent', () => receiver.accepted.length > 0)
    expect(receiver.accepted).toEqual(['a', 'a'])
  })

  test.each([true, false])('outside the log, if the failure was already sent: %s', async (isSent) => {
    const { receiver, name } = await createFreshQueue()
    const queue = createQueue(receiver, name, route)
    const failures = ['a', 'untold'].map((hostname) => notification(0, { hostname, subject: hostname }).event)
    for (const failure of failures) queue.enqueueDirect(failure)
    if (isSent) await queue.flushDirect(neverAborted)
    for (const failure of failures) queue.enqueueDirect({ ...failure, recovers: true })
    await queue.flushDirect(neverAborted)
    expect(receiver.accepted).toEqual(['a', 'a'])
  })
})

test('a combined PagerDuty incident closes although one of its recoveries is silenced', async () => {
  const fake = await startHttpReceiver()
  onTestFinished(() => fake.close())
  const integration = { type: 'pagerduty', severity: 'ERROR', api_integration_key: 'k' } as const
  const channel = createChannel({ ...integration, name: 'burst', url: fake.url('/') }, createChannelContext())
  const queue = createQueue(channel, 'burst', (event) =>
    event.recovers && event.hostname === 'h7' ? silenced : toAll(event),
  )
  const hosts = Array.from({ length: 60 }, (_, n) => `h${n}`)
  await queue.step(store, neverAborted)
  await rotten(...hosts)
  await stepUntil(queue, 'the incident is opened', () => fake.received.length > 0)
  await fresh(...hosts)
  await stepUntil(queue, 'a resolve is sent', () => fake.received.length > 1)
  const [trigger, resolve] = fake.received.map(({ body }) => JSON.parse(body))
  expect(trigger.payload.class).toBe('burst')
  expect(resolve).toMatchObject({ event_action: 'resolve', dedup_key: trigger.dedup_key })
})

test('the queue advances through many irrelevant log entries', async () => {
  const { receiver, lane: queue } = await createFreshQueue()
  const rows = Array.from({ length: 2000 }, (_, i) => ({
    table: 'agent',
    host: `h${i}`,
    key: `h${i}`,
    row: { status: 'Fresh' },
  }))
  await store.writeObservations(rows)
  await rotten('last')
  await stepUntil(queue, 'the last is accepted', () => receiver.accepted.length === 1)
})

test('a receiver is warned only if the log was trimmed past its cursor', async () => {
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
    ['away', ['CLUSTER: away may have missed notifications since']],
    ['quiet2', []],
  ] as const) {
    const receiver = new FakeChannel()
    const reported: string[] = []
    receiver.respond = (all) => {
      reported.push(...all.map(({ event }) => event.message.slice(0, 49)))
      return { accepted: all.length }
    }
    const queue = createQueue(receiver, name)
    for (let i = 0; i < 3; i++) await queue.step(store, neverAborted)
    expect(reported).toEqual(messages)
  }
})

test('agents cannot forge events in server-only tables', async () => {
  const { receiver, lane: queue } = await createFreshQueue()
  const network = await redis.as()
  await network.call('FCALL', 'netq_hello', 0, 'evil', 'aa', 'bb', 1000, AGENT_SECRET)
  const push = (prev: number, text: string) =>
    network.call('FCALL', 'netq_push', 0, 'evil', 'bb', prev, prev + 1, 2000, '', text)
  await push(0, 'P\tcluster\tmaster\t{"master":"10.0.0.5","why":"x"}\nP\tagent\tevil\t{"status":"Fresh"}')
  await push(1, 'P\tcluster\tmaster\t{"master":"10.0.0.66","why":"x"}\nP\tagent\tevil\t{"status":"Rotten"}')
  await rotten('a')
  await stepUntil(queue, 'the real one is accepted', () => receiver.accepted.length === 1)
  expect(receiver.accepted).toEqual(['a'])
})

test('a rejection is shown until the receiver accepts a notification', async () => {
  const { receiver, lane: queue } = await createFreshQueue()
  receiver.respond = () => ({
    accepted: 0,
    problem: 'hooks.example.net answered 404 (Not Found)',
    refused: true,
  })
  await rotten('a')
  await stepUntil(queue, 'a send is attempted', () => receiver.batchSizes.length === 1)
  const status = {
    pid: 1,
    updated: 0,
    sends: true,
    lanes: { syslog: queue.status },
  }
  const settings = await parseStoredSettings('{"netq-notifier":{"syslog_server":"tcp://[2001:db8::9]:601"}}')
  const shown = () =>
    formatNotifierOverview(
      { running: true, master: true, status, settings, behind: {}, mistakes: [] },
      '/log',
      Date.now(),
    )
  expect(shown()).toMatch(/^syslog .* last notification rejected \d+s ago: hooks\.example\.net answered 404/m)
  receiver.respond = (all) => ({ accepted: all.length })
  await rotten('b')
  await stepUntil(queue, 'one is accepted', () => receiver.accepted.length === 1)
  status.lanes.syslog = queue.status
  expect(shown()).toMatch(/^syslog .* ok, last sent \d+s ago/m)
  expect(shown()).toMatch(/^syslog-server .* server: tcp:\/\/\[2001:db8::9\]:601 /m)
  expect(shown()).toMatch(/^Its status was last updated \d+d:\S+ ago; it may be hung\.$/m)
})

test('a standby server shows receiver lag and a stalled master notifier', async () => {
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
  expect(await shown()).toMatch(/^syslog .* sent by the master$/m)
  const stopped = await shown({ running: false, master: true })
  expect(stopped).toMatch(/^netq-notifier is not running .* the master: no notifications are being sent\. /)
  expect(stopped).toMatch(/^syslog .* not sending$/m)
  const elsewhere = await shown({ masterSilentSeconds: 40 })
  expect(elsewhere).toMatch(
    /; the notifier on the master has been unresponsive for 40s: no notifications are being sent\.$/m,
  )
  expect(elsewhere).toMatch(/^syslog .* not sending$/m)
  const minutesLater = Number((await store.lastEntryId()).split('-')[0]) + 5 * 60_000
  await redis.admin.xadd(keys.log, `${minutesLater}-0`, 'h', 'leaf01', 'p', 0, 'q', 1, 't', 1, 'd', 'B\tlink')
  expect(await shown()).toMatch(/^syslog .* 5m:0s behind; check the notifier on the master$/m)
})

test('large log entries are not reprocessed for every batch', async () => {
  const { receiver, name } = await createFreshQueue()
  let routeCalls = 0
  const queue = createQueue(receiver, name, () => {
    routeCalls += 1
    return { filter: 'default' }
  })
  const row = (state: string) => JSON.stringify({ interface: 'swp1', type: 'swp', state, adminState: 'up' })
  const lines = Array.from({ length: 1000 }, () => `P\tlink\tswp1\t${row('down')}`).join('\n')
  const before = Array.from({ length: 1000 }, () => row('up')).join('\n')
  const { log } = buildStoreKeys(redis.secrets.prefix)
  for (let i = 0; i < 20; i++)
    await redis.admin.xadd(log, '*', 'h', `leaf${i}`, 'p', 0, 'q', 1, 't', 1, 'd', lines, 'o', before)
  // Count routing calls instead of time, which depends on the machine's load.
  await stepUntil(queue, 'all is accepted', () => receiver.accepted.length === 20_000, 100_000)
  expect(routeCalls).toBeLessThan(100_000)
})

test('a host that floods the log does not delay the events of other hosts', async () => {
  const { receiver, lane: queue } = await createFreshQueue()
  const events: string[] = []
  receiver.respond = (all) => {
    events.push(...all.map(({ event }) => `${event.hostname} ${event.severity} ${event.message}`))
    return { accepted: all.length }
  }
  const row = (state: string) => JSON.stringify({ interface: 'swp1', type: 'swp', state, adminState: 'up' })
  const { log } = buildStoreKeys(redis.secrets.prefix)
  // Put all entries in one minute, regardless of the current time.
  const minute = Math.ceil(Date.now() / 60_000 + 1) * 60_000
  const push = (at: number, host: string, times: number, [from, to] = ['up', 'down']) => {
    const lines = Array.from({ length: times }, () => `P\tlink\tswp1\t${row(to)}`).join('\n')
    const before = Array.from({ length: times }, () => row(from)).join('\n')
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
  await stepUntil(queue, 'the other host is reported', () => receiver.accepted.includes('leaf01'))
  expect(events).toHaveLength(MAX_HOST_EVENTS_PER_MINUTE + 2)
  expect(events.at(-2)).toMatch(/^rogue ERROR AGENT: rogue: more than 2000 events within a minute/)
  // Only the recovery of a failure that was sent passes the limit.
  await push(11, 'rogue', 1000, ['down', 'up'])
  await stepUntil(queue, 'the recovery is sent', () => events.length > MAX_HOST_EVENTS_PER_MINUTE + 2)
  expect(events.slice(MAX_HOST_EVENTS_PER_MINUTE + 2)).toEqual([
    expect.stringMatching(/^rogue INFO .* to up/),
  ])
  // The limit resets in the next minute.
  await push(60_000, 'rogue', 1)
  await stepUntil(queue, 'the host is reported again', () => events.length === MAX_HOST_EVENTS_PER_MINUTE + 4)
})

/** Publishes settings that have these integrations. */
async function published(...integrations: string[]): Promise<void> {
  await setReceivers(redis.admin, integrations)
}

test('a deleted and re-added receiver starts at the end of the log', async () => {
  const { receiver, name, lane: queue } = await createFreshQueue()
  await rotten('a')
  await stepUntil(queue, 'the event is accepted', () => receiver.accepted.length === 1)
  const reported = await store.cursor(name)
  expect(reported).toBeDefined()
  await published('syslog', name)
  expect(await store.cursor(name)).toBe(reported)
  await published('syslog')
  expect(await store.cursor(name)).toBeUndefined()
  await rotten('b')
  await published('syslog', name)
  // An event after the command must be delivered even if no queue has started yet.
  await rotten('c')
  const again = createQueue(receiver, name)
  await stepUntil(again, 'the later event is accepted', () => receiver.accepted.length > 1)
  expect(receiver.accepted).toEqual(['a', 'c'])
})

test('notifications sent during a write outage are recorded once, even after a restart', async () => {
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
  const receiver = new FakeChannel()
  const taking = createQueue(receiver, 'taking')
  const refusing = new FakeChannel()
  refusing.respond = () => ({ accepted: 0, refused: true, problem: 'the receiver answered 400' })
  const refused = createQueue(refusing, 'refusing')
  const queues = [
    taking,
    refused,
    createQueue(receiver, 'silent', () => ({ filter: 'default', silenced: true })),
  ]
  for (const queue of queues) {
    queue.enqueueDirect(event)
    await queue.flushDirect(neverAborted)
  }
  expect(receiver.accepted).toEqual(['cluster'])
  refusing.respond = (all) => ({ accepted: all.length })
  await until('the refused alarm is sent again', async () => {
    await refused.flushDirect(neverAborted)
    return refusing.accepted.length === 1
  })
  const gone = async () => {
    throw new Error('no server is the master')
  }
  await pendingRecords.flush(gone)
  expect(await records()).toEqual([])
  const written = (records: readonly DeliveryRecord[]) => store.record(records)
  await pendingRecords.written
  const next = new DeliveryRecordBuffer(join(directory, 'unrecorded.json'), createLog('test', 'error'))
  next.load()
  await next.flush(written)
  const shown = async () =>
    (await records())
      .map(({ integration, outcome, event: { id } }) => `${integration} ${outcome} ${id}`)
      .sort()
  const wanted = ['refusing sent', 'silent silenced', 'taking sent'].map((entry) => `${entry} ${event.id}`)
  expect(await shown()).toEqual(wanted)
  // Simulates another server reporting the same outage, or a crash before the buffer was cleared.
  await pendingRecords.flush(written)
  expect(await shown()).toEqual(wanted)
  // A server that saw a different last heartbeat is deduplicated too. The recovery is a separate event.
  taking.enqueueDirect({ ...event, id: 'writes-1795000002400' })
  await taking.flushDirect(neverAborted)
  await pendingRecords.flush(written)
  expect(await shown()).toEqual(wanted)
  taking.enqueueDirect({ ...event, id: `${event.id}-end` })
  await taking.flushDirect(neverAborted)
  await pendingRecords.flush(written)
  expect(await shown()).toEqual([...wanted, `taking sent ${event.id}-end`].sort())
  await Promise.all([next.written, pendingRecords.written])
})

test('flushes the store before it sends, so that a power loss cannot give an event a second ID', async () => {
  const channel = new FakeChannel()
  const sentAtFlush: number[] = []
  const queue = createQueue(
    channel,
    'flushing',
    toAll,
    async () => void sentAtFlush.push(channel.accepted.length),
  )
  await queue.step(store, neverAborted)
  await rotten('a')
  await stepUntil(queue, 'the event is accepted', () => channel.accepted.length === 1)
  expect(sentAtFlush).toEqual([0])
})

test('a bug in a channel is logged once with its stack, shown as an internal error and retried', async () => {
  const errors: string[] = []
  const channel = new FakeChannel()
  const queue = new ReceiverQueue({
    integration: 'buggy',
    channel,
    route: toAll,
    log: { ...createLog('test', 'error'), error: (line) => void errors.push(line) },
    record: () => {},
    flushStore: async () => {},
  })
  await queue.step(store, neverAborted)
  channel.respond = () => {
    throw new TypeError('event is not iterable')
  }
  await rotten('a')
  await stepUntil(queue, 'two sends are attempted', () => channel.batchSizes.length === 2)
  expect(errors).toEqual([expect.stringMatching(/^buggy: event is not iterable \[at /)])
  expect(queue.status.trouble?.problem).toMatch(/^internal error/)
  channel.respond = (all) => ({ accepted: all.length })
  await stepUntil(queue, 'the event is accepted', () => channel.accepted.length === 1)
})

test('a new master sends a trigger first, and then the recoveries that the old one held back', async () => {
  const fake = await startHttpReceiver()
  onTestFinished(() => fake.close())
  const integration = {
    name: 'pd',
    type: 'pagerduty',
    severity: 'INFO',
    api_integration_key: 'k',
    url: fake.url('/'),
  } as const
  const createMaster = () => createQueue(createChannel(integration, createChannelContext()), 'pd')
  const listActions = () => fake.received.map(({ body }) => JSON.parse(body).event_action as string)
  const hosts = Array.from({ length: 8 }, (_, n) => `h${n}`)
  await rotten(...hosts)
  const first = createMaster()
  await first.step(store, neverAborted)
  await store.writeObservations(
    hosts.map((host) => ({ table: 'agent', host, key: host, row: { status: 'Fresh' } })),
  )
  await stepUntil(first, 'the first resolves are sent', () => fake.received.length > 0)
  expect(await records()).toHaveLength(5)
  await setReceivers(redis.admin, ['pd'])
  await rotten('new')
  await stepUntil(createMaster(), 'the rest is sent', () => fake.received.length === 9)
  expect(listActions()).toEqual([...Array(5).fill('resolve'), 'trigger', ...Array(3).fill('resolve')])
  expect((await records()).map(({ event }) => event.hostname).sort()).toEqual([...hosts, 'new'])
  expect(await store.backlog('pd')).toBe('')
  await setReceivers(redis.admin, [])
  expect(await redis.admin.hkeys(buildStoreKeys(redis.secrets.prefix).cursors)).toEqual([])
})

test('a partial failure is shown, and delays nothing', async () => {
  const { receiver, lane: queue } = await createFreshQueue()
  receiver.respond = (all) => ({ accepted: all.length, partialProblem: 'one member is down' })
  await rotten('a')
  await stepUntil(queue, 'it is accepted', () => receiver.accepted.length === 1)
  expect(queue.status.trouble?.problem).toBe('one member is down')
  receiver.respond = (all) => ({ accepted: all.length })
  await rotten('b')
  await stepUntil(queue, 'the next is accepted', () => receiver.accepted.length === 2)
  expect(queue.status.trouble).toBeUndefined()
})

test('a channel forgets what it has sent when its server stops being the master, and only then', async () => {
  let calls = 0
  const queue = createQueue(Object.assign(new FakeChannel(), { forget: () => void calls++ }), 'demoted')
  await queue.step(store, neverAborted)
  queue.resetCursor()
  queue.resetCursor()
  expect(calls).toBe(1)
})

test.each([
  ['every severity', toAll],
  ['only errors', (event: Event) => (event.recovers ? undefined : toAll(event))],
])('damps a flapping server across a retry and a failover, for a receiver of %s', async (_, route) => {
  const { receiver, name } = await createFreshQueue()
  const statuses = ['ok', 'unreachable', 'ok', 'unreachable', 'ok']
  await store.writeObservations(
    statuses.map((status) => ({ table: 'cluster', host: 'ts02', key: 'server ts02', row: { status } })),
  )
  await rotten('a')
  receiver.respond = (all) =>
    receiver.batchSizes.length === 1 ? { accepted: 0, problem: 'busy' } : { accepted: all.length }
  await stepUntil(createQueue(receiver, name, route), 'the batch is sent', () =>
    receiver.accepted.includes('a'),
  )
  expect(receiver.accepted).toEqual(['ts02', 'a'])
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 301_000, shouldAdvanceTime: true })
  onTestFinished(() => void vi.useRealTimers())
  await rotten('b')
  await stepUntil(createQueue(receiver, name, route), 'the next is sent', () =>
    receiver.accepted.includes('b'),
  )
  expect(receiver.accepted).toEqual(['ts02', 'a', 'ts02', 'b'])
})

test('sends the failure of a server that outlasts its silence, also after a failover', async () => {
  const { receiver, name } = await createFreshQueue()
  const start = Date.now()
  const route = (event: Event) => ({
    filter: 'default',
    ...(event.type === 'Cluster' && event.time < start + 200_000 && { silenced: true as const }),
  })
  const observe = (host: string, ...statuses: string[]) =>
    store.writeObservations(
      statuses.map((status) => ({ table: 'cluster', host, key: `server ${host}`, row: { status } })),
    )
  await observe('ts04', 'ok', 'unreachable', 'ok')
  await observe('ts05', 'ok', 'unreachable')
  vi.useFakeTimers({ toFake: ['Date'], shouldAdvanceTime: true })
  onTestFinished(() => void vi.useRealTimers())
  for (const [i, host] of ['a', 'b', 'c', 'd'].entries()) {
    vi.setSystemTime(start + i * 110_000)
    await rotten(host)
    await stepUntil(createQueue(receiver, name, route), `${host} is sent`, () =>
      receiver.accepted.includes(host),
    )
  }
  expect(receiver.accepted).toEqual(['a', 'b', 'ts05', 'c', 'd'])
})

test.each([
  ['disk', { state: 'ok' }, { state: 'low' }],
  ['memory', { state: 'ok' }, { state: 'low' }],
  ['validation', { verdict: 'passed' }, { verdict: 'failed', since: 1 }],
])('sends a silenced %s event once when the silence ends, if it still holds', async (kind, good, bad) => {
  const { receiver, name } = await createFreshQueue()
  let isSilenced = true
  const route = ({ type, recovers }: Event) =>
    recovers ? undefined : { filter: 'default', ...(isSilenced && type !== 'Agent' && { silenced: true }) }
  const histories = { healed: [good, bad, good], removed: [good, bad, undefined], broken: [good, bad] }
  for (const [host, rows] of Object.entries(histories))
    await store.writeObservations(
      rows.map((row) => ({ table: 'cluster', host, key: `${kind} ${host}`, row })),
    )
  for (const host of ['a', 'b', 'c', 'd']) {
    isSilenced = host < 'c'
    await rotten(host)
    await stepUntil(createQueue(receiver, name, route), `${host} is sent`, () =>
      receiver.accepted.includes(host),
    )
  }
  expect(receiver.accepted).toEqual(['a', 'b', 'broken', 'c', 'd'])
})

test('a queue sleeps again when a changed filter takes away the events that it was gathering', async () => {
  let isRouted = true
  const queue = createQueue(new FakeChannel(), 'refiltered', (event) => (isRouted ? toAll(event) : undefined))
  await rotten('earlier01')
  await queue.step(store, neverAborted)
  expect(queue.getDelayMs(true)).toBe(Infinity)
  await rotten('refiltered01')
  await stepUntil(queue, 'the event is gathered', () => queue.getDelayMs(true) < Infinity)
  isRouted = false
  await queue.step(store, neverAborted)
  expect(queue.getDelayMs(true)).toBe(Infinity)
})
