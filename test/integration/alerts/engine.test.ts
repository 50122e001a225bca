import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { AlertStore } from '../../../src/alerts/alert-store.ts'
import { AlertEngine } from '../../../src/alerts/engine.ts'
import { createLog } from '../../../src/base/platform/log.ts'
import { type NotifierSettings, parseNotifierSections } from '../../../src/notifier/config/parse.ts'
import { extractEvents } from '../../../src/notifier/dispatch/event-extraction.ts'
import { ReceiverQueue } from '../../../src/notifier/dispatch/receiver-queue.ts'
import { NotifierStore } from '../../../src/notifier/store/notifier-store.ts'
import type { ConditionSource } from '../../../src/protocol/alerts/condition.ts'
import { batchLineEncoders } from '../../../src/protocol/core/batch.ts'
import { NOTIFIER_USER } from '../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import type { StoreHandle } from '../../../src/store/client/local-connection.ts'
import { readAlertingStatus, readAlerts } from '../../../src/store/read/alerts.ts'
import { readOutageState } from '../../../src/store/read/outages.ts'
import { AGENT_SECRET } from '../../support/acceptance.ts'
import { buildAlertAcceptance } from '../../support/acceptances.ts'
import { startStore } from '../../support/redis.ts'

const log = createLog('test', 'error')
let redis: Awaited<ReturnType<typeof startStore>>
let handle: StoreHandle
let store: NotifierStore
let settings: NotifierSettings
let now = 0
let engine: AlertEngine
let sequenceNumbers = new Map()

beforeAll(async () => {
  redis = await startStore()
  const keys = buildStoreKeys(redis.secrets.prefix)
  handle = { redis: await redis.as({ username: NOTIFIER_USER, password: redis.secrets.notifier }), keys }
  store = new NotifierStore(handle)
})
afterAll(() => redis.stop())
beforeEach(async () => {
  await redis.admin.flushall()
  await configure('')
  now = Date.now()
  sequenceNumbers = new Map()
  engine = createEngine()
  await run(1)
})

async function configure(text) {
  settings = (await parseNotifierSections(text, 'netq.yml')).settings
}

/** An engine with a fake clock, and by default events as its only source. */
function createEngine(connect = async () => handle, sources: ConditionSource[] = []) {
  return new AlertEngine({
    log,
    openStore: async () => new AlertStore(await connect()),
    sources,
    getSettings: () => settings,
    getTime: () => now,
  })
}

async function run(seconds, stepped = engine) {
  for (let i = 0; i < seconds; i++) {
    now += 1000
    await stepped.step()
  }
}

async function push(host, ...lines) {
  const prev = sequenceNumbers.get(host) ?? 0
  sequenceNumbers.set(host, prev + 1)
  if (prev === 0) await redis.admin.call('FCALL', 'netq_hello', 0, host, 'aa', 'bb', Date.now(), AGENT_SECRET)
  const reply = await redis.admin.call(
    'FCALL',
    'netq_push',
    0,
    host,
    'bb',
    prev,
    prev + 1,
    Date.now(),
    '',
    lines.join('\n'),
  )
  expect(reply[0]).toBe('OK')
}

const link = (name, state) =>
  batchLineEncoders.put(
    'link',
    name,
    JSON.stringify({ interface: name, type: 'swp', state, adminState: 'up' }),
  )
const bgp = (state) =>
  batchLineEncoders.put('bgp', 'default swp51', JSON.stringify({ vrf: 'default', peerName: 'swp51', state }))
const REMOVE_BGP = 'D\tbgp\tdefault swp51'
const NEIGHBOR_KEY = 'swp1 leaf01.example.net swp51'

async function listNotifications() {
  const events = (await store.log.readAfter('0-0', 10_000)).flatMap(extractEvents).map(({ event }) => event)
  return events.filter(({ type }) => type === 'Alert')
}
const listOutline = async () =>
  (await listNotifications()).map(({ alert, recovers }) => `${recovers ? 'resolved' : 'firing'} ${alert.id}`)

const failLink = () => push('leaf01', link('swp5', 'up'), link('swp5', 'down'))

test('a fault that precedes the first evaluation of a cluster raises an alert', async () => {
  await redis.admin.del(handle.keys.alerting)
  await failLink()
  await run(12, createEngine())
  expect(await listOutline()).toEqual(['firing 1'])
})

test('links that lose the same LLDP neighbor are one alert about that neighbor', async () => {
  await push('leaf01', link('swp51', 'up'))
  for (const spine of ['spine01', 'spine02'])
    await push(spine, link('swp1', 'up'), batchLineEncoders.put('lldp', NEIGHBOR_KEY, '{}'))
  await push('spine01', link('swp1', 'down'))
  await push('spine02', link('swp1', 'down'), `D\tlldp\t${NEIGHBOR_KEY}`)
  await run(12)
  expect(await listNotifications()).toMatchObject([
    {
      hostname: 'leaf01',
      severity: 'ERROR',
      message: 'ALERT 1: leaf01 appears to be down: 2 neighbors lost it; for details: netq show alerts 1',
    },
  ])
  for (const spine of ['spine01', 'spine02']) await push(spine, link('swp1', 'up'))
  await run(12)
  expect(await listOutline()).toEqual(['firing 1', 'resolved 1'])
  expect(await redis.admin.hlen(handle.keys.control('alert-conditions'))).toBe(0)
})

test('a new master at every step neither repeats nor loses an alert', async () => {
  await failLink()
  for (let i = 0; i < 14; i++) await run(1, createEngine())
  await push('leaf01', link('swp5', 'up'))
  for (let i = 0; i < 14; i++) await run(1, createEngine())
  expect(await listOutline()).toEqual(['firing 1', 'resolved 1'])
})

test('a former master continues from the state of its successor', async () => {
  await failLink()
  await run(3)
  await run(20, createEngine())
  await run(20)
  expect(await listOutline()).toEqual(['firing 1'])
})

test.each(['request', 'reply'])(
  'every write loses its %s once, and the alert still fires once',
  async (lost) => {
    let fails = true
    const call = async (...args) => {
      if (args[0] !== 'FCALL') return handle.redis.call(...args)
      fails = !fails
      const reply = fails && lost === 'request' ? undefined : await handle.redis.call(...args)
      if (fails) throw new Error('connection lost')
      return reply
    }
    const flaky = createEngine(async () => ({
      ...handle,
      redis: Object.create(handle.redis, { call: { value: call } }),
    }))
    await failLink()
    for (let i = 0; i < 40; i++) {
      if (i === 20) await push('leaf01', link('swp5', 'up'))
      await run(1, flaky).catch((error) => expect(error.message).toBe('connection lost'))
    }
    expect(await listOutline()).toEqual(['firing 1', 'resolved 1'])
  },
)

test('a removed session resolves when it is established again, although that raises no event', async () => {
  await push('leaf01', bgp('established'), REMOVE_BGP)
  await run(20)
  await push('leaf01', bgp('active'))
  await run(20)
  expect(await listOutline()).toEqual(['firing 1'])
  await push('leaf01', REMOVE_BGP.replace('swp51', 'swp52'), bgp('established'))
  await run(12)
  await push('leaf02', bgp('established'), REMOVE_BGP)
  await run(20)
  await push('leaf02', bgp('established'))
  await run(12)
  expect(await listOutline()).toEqual(['firing 1', 'resolved 1', 'firing 2', 'resolved 2'])
})

test('an acknowledgment ends no alert, and an acceptance ends that of a removed object', async () => {
  await push('leaf02', bgp('established'), REMOVE_BGP)
  await failLink()
  await run(20)
  const acknowledge = (id) => ({
    table: 'cluster',
    host: 'cluster',
    key: `alert-ack ${id}`,
    row: { user: 'noc', time: now },
  })
  await store.writeObservations(['1', '2'].map(acknowledge))
  await run(12)
  const listStates = async () =>
    (await readAlerts(handle)).map(({ hostname, state }) => `${hostname} ${state}`).sort()
  expect(await listStates()).toEqual(['leaf01 acknowledged', 'leaf02 acknowledged'])

  const removed = (await readAlerts(handle)).find(({ hostname }) => hostname === 'leaf02')
  const record = { ...buildAlertAcceptance(removed.id, removed), created: now }
  await redis.admin.hset(handle.keys.control('acceptances'), record.name, JSON.stringify(record))
  await run(1)
  expect(await listStates()).toEqual(['leaf01 acknowledged', 'leaf02 resolved'])
  now += 3_600_000
  await run(20, createEngine())
  const fields = Object.keys(await store.readObservations()).map((field) => field.split(/[\t ]/)[2])
  expect(fields.sort()).toEqual(['alert', 'alert-ack'])

  // The acceptance can be undone for a day. Then the object is forgotten.
  const countAccepted = async () =>
    (await redis.admin.hvals(handle.keys.control('alert-conditions'))).filter(
      (text) => JSON.parse(text).isAccepted,
    ).length
  expect(await countAccepted()).toBe(1)
  now += 86_400_000
  await run(130)
  expect(await countAccepted()).toBe(0)
})

test('an accepted condition outlives its alert and a failover, and pages when that is undone', async () => {
  await failLink()
  await run(5)
  const record = buildAlertAcceptance('1', (await readAlerts(handle))[0])
  await redis.admin.hset(handle.keys.control('acceptances'), record.name, JSON.stringify(record))
  await run(1)
  await run(20, createEngine())
  const stored = await redis.admin.hvals(handle.keys.control('alert-conditions'))
  expect(stored.map((text) => JSON.parse(text))).toMatchObject([{ alertId: '1', isAccepted: true }])
  expect(await listOutline()).toEqual(['firing 1', 'resolved 1'])

  await redis.admin.hdel(handle.keys.control('acceptances'), record.name)
  await run(5, createEngine())
  expect(await listOutline()).toEqual(['firing 1', 'resolved 1', 'firing 2'])
})

test('the alert of a rotten agent survives the waiting state after a failover', async () => {
  const observe = (status) =>
    store.writeObservations([{ table: 'agent', host: 'leaf01', key: 'leaf01', row: { status } }])
  for (const status of ['Fresh', 'Rotten']) await observe(status)
  await run(12)
  await observe('Waiting')
  await run(20, createEngine())
  expect(await readAlerts(handle)).toMatchObject([{ state: 'firing', summary: 'leaf01 is not responding' }])
  await observe('Fresh')
  await run(12)
  expect(await listOutline()).toEqual(['firing 1', 'resolved 1'])
})

test('a restore keeps the open alerts, and trusts the rows once the agents have had time to resend', async () => {
  await failLink()
  await run(12)
  const step = (name) => redis.admin.call('FCALL', 'netq_restore', 0, name, 'id', 'backup')
  await step('begin')
  await redis.admin.hset(`${handle.keys.staged}c:observed`, 'cluster\tcluster\talert 7', '{"id":"7"}')
  await step('ready')
  await step('swap')
  expect(await readAlerts(handle)).toMatchObject([{ id: '1', state: 'firing' }])
  await run(20, createEngine())
  expect(await listOutline()).toEqual([])
  now += 90_000
  await run(12, createEngine())
  expect(await listOutline()).toEqual(['resolved 1'])
})

test('a silence on a port covers its alert', async () => {
  await configure(
    'notifier-silences: [{name: work, rule: {hostname: leaf01, ifname: swp5}, until: "2099-01-01T00:00:00Z"}]',
  )
  await failLink()
  await push('leaf02', link('swp5', 'up'), link('swp5', 'down'))
  await run(12)
  expect((await listNotifications()).map(({ hostname, alert }) => [hostname, alert.silenced])).toEqual([
    ['leaf01', true],
    ['leaf02', undefined],
  ])
})

test('a scheduled silence covers only its window, and what is still broken pages at its end', async () => {
  const from = new Date(now + 1000 * 20).toISOString()
  const until = new Date(now + 1000 * 50).toISOString()
  await configure(
    `notifier-silences: [{name: work, rule: {hostname: leaf.*}, from: ${from}, until: ${until}}]`,
  )
  const listPaged = async () =>
    (await listNotifications()).filter(({ alert }) => !alert.silenced).map(({ hostname }) => hostname)
  await failLink()
  await run(25)
  await push('leaf02', link('swp5', 'up'), link('swp5', 'down'))
  await run(20)
  expect(await listPaged()).toEqual(['leaf01'])
  await run(15)
  expect(await listPaged()).toEqual(['leaf01', 'leaf02'])
})

test('the status shows that alerts are evaluated, also when nothing changes', async () => {
  await run(60)
  expect(now - (await readAlertingStatus(handle)).time).toBeLessThan(5000)
})

test('a receiver that expires alerts gets the open ones again', async () => {
  await failLink()
  await run(12)
  const refreshed = []
  const fakeChannel = {
    send: async (all) => ({ accepted: all.length }),
    refresh: async (all) => ({ accepted: refreshed.push(...all) }),
    close: async () => {},
  }
  const hooks = { log, record: () => {}, flushStore: async () => {} }
  const queue = new ReceiverQueue({
    integration: 'am',
    channel: fakeChannel,
    route: () => ({ filter: 'all' }),
    ...hooks,
  })
  for (let i = 0; i < 3; i++) await queue.step(store, new AbortController().signal)
  expect(refreshed).toMatchObject([{ event: { subject: 'Alert leaf01 1', recovers: false } }])
})

test("the alert about a server has its event's ID, for a receiver that lacks the event", async () => {
  const server = { table: 'cluster', host: 'ts02', key: 'server ts02' }
  await store.writeObservations(['ok', 'unreachable'].map((status) => ({ ...server, row: { status } })))
  const id = `${await store.lastEntryId()}.0`
  await run(12)
  expect(await readAlerts(handle)).toMatchObject([{ conditions: [{ event: { id, kind: 'server-status' } }] }])
})

test('a new master tells a source which of its conditions have not fired', async () => {
  const base = { source: 'threshold', name: 'cpu', scope: 'local', severity: 'ERROR', since: now } as const
  const conditions = [
    { ...base, key: 'fired', hostname: 'leaf01', message: 'leaf01: high' },
    { ...base, key: 'waiting', hostname: 'leaf02', message: 'leaf02: high', forMs: 3_600_000 },
  ]
  const starts: [number, string[]][] = []
  const fakeSource: ConditionSource = {
    name: 'threshold',
    listActive: () => conditions,
    isCleared: () => false,
    getProblem: () => undefined,
    start: (stored, pendingKeys) => void starts.push([stored.length, [...pendingKeys]]),
    stop: async () => {},
  }
  await run(12, createEngine(undefined, [fakeSource]))
  await run(1, createEngine(undefined, [fakeSource]))
  expect(starts).toEqual([
    [0, []],
    [2, ['waiting']],
  ])
})

test('an outage is stored with its alert, raises no event, and is ended by the next master', async () => {
  const diagnosis = { kind: 'drop', object: 'rule', loss: { from: ['leaf01'], to: ['leaf03'] } }
  const identity = { key: 'drop', source: 'check', name: 'reachability', scope: 'path', hostname: 'spine01' }
  let active = [{ ...identity, severity: 'ERROR', message: 'spine01 drops traffic', since: now, diagnosis }]
  const source = {
    name: 'check',
    start() {},
    async stop() {},
    getProblem() {},
    listActive: () => active,
    isCleared: () => true,
  }
  const readOutages = async () => [...(await readOutageState(handle)).outages.values()]
  await run(5, createEngine(undefined, [source]))
  const [begun] = await readOutages()
  expect(begun).toMatchObject({ title: 'spine01 drops traffic', alertId: '1' })

  const successor = createEngine(undefined, [source])
  await run(5, successor)
  expect(await readOutages()).toEqual([begun])
  active = []
  await run(1, successor)
  expect(await readOutages()).toMatchObject([{ ...begun, end: { time: now } }])
  const entries = (await store.log.readAfter('0-0', 100)).filter(({ host }) => host === 'cluster-outages')
  expect(entries.map((entry) => extractEvents(entry))).toEqual([[], []])
})

const YEAR_MS = 365 * 86_400_000

test.each([
  [60_000, false],
  [YEAR_MS, false],
  [YEAR_MS, true],
  [8 * 3_600_000, true],
  [-8 * 3_600_000, true],
  [-60_000, false],
  [-YEAR_MS, false],
])(
  'alerts keep their times and resolve after a clock error of %i ms (failover: %s)',
  async (errorMs, hasFailover) => {
    await failLink()
    await run(10)
    const [earlier] = await readAlerts(handle)
    now += errorMs
    await run(3)
    const raisedAt = now - errorMs
    await push('leaf02', link('swp7', 'up'), link('swp7', 'down'))
    await run(10)
    now -= errorMs
    if (hasFailover) engine = createEngine()
    await run(2)
    const alerts = (await readAlerts(handle)).sort((a, b) => Number(a.id) - Number(b.id))
    expect(Math.abs(alerts[0].since - earlier.since)).toBeLessThan(5000)
    expect(Math.abs(alerts[1].firedAt - raisedAt)).toBeLessThan(15_000)
    await push('leaf01', link('swp5', 'up'))
    await push('leaf02', link('swp7', 'up'))
    await run(40)
    expect(await listOutline()).toEqual(['firing 1', 'firing 2', 'resolved 1', 'resolved 2'])
  },
)
