import { afterEach, beforeEach, expect, test } from 'vitest'
import { DeviceAssigner } from '../../../src/cluster/pollers/assigner.ts'
import { DeviceUnreachableError } from '../../../src/collect/driver.ts'
import { testDevice } from '../../../src/poller/device-trial.ts'
import { MasterLink } from '../../../src/poller/master-link.ts'
import { Poller } from '../../../src/poller/poller.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import type { StoreHandle } from '../../../src/store/client/local-connection.ts'
import { IngestSession } from '../../../src/store/ingest/session.ts'
import { readAssignments, readDeviceReach } from '../../../src/store/read/pollers.ts'
import { readAgentRecord } from '../../../src/store/read/reader.ts'
import { FakeDevice } from '../../support/fake-device.ts'
import { startStore } from '../../support/redis.ts'
import { until } from '../../support/until.ts'

// One real Redis. The tests run the steps of the pollers and the assigner, and set the master's heartbeat.

const A = '192.0.2.5'
const B = '192.0.2.6'
const log = { debug() {}, info() {}, warning() {}, error() {} }
let store: Awaited<ReturnType<typeof startStore>>
let handle: StoreHandle
let device: FakeDevice
let assigner: DeviceAssigner
let pollers: Poller[]
let standings: unknown[]
/** The servers that the device does not answer. */
let cutOff: string[]

beforeEach(async () => {
  store = await startStore()
  handle = { redis: store.admin, keys: buildStoreKeys(store.secrets.prefix) }
  device = new FakeDevice()
  assigner = new DeviceAssigner(async () => ({ ...handle, prefix: store.secrets.prefix }), log)
  pollers = []
  standings = []
  cutOff = []
  const record = (name: string, rest: object) => JSON.stringify({ name, created: 1, by: 'root', ...rest })
  const login = { type: 'snmp-v2c', community: 'secret' }
  await store.admin.hset(handle.keys.credentials, 'lab', record('lab', { login }))
  const endpoint = { driver: 'snmp', address: '192.0.2.1', credential: 'lab' }
  await store.admin.hset(handle.keys.devices, 'sw1', record('sw1', endpoint))
  await assigner.poll()
})
afterEach(async () => {
  await Promise.all(pollers.map((poller) => poller.stop()))
  await store.stop()
  expect(device.openSessions).toBe(0)
})

function createPoller(server: string, finishLogins = async () => {}) {
  const link = new MasterLink(store.paths, undefined, () => store.secrets)
  const local = { get: async () => handle }
  const poller = new Poller({
    local,
    readSecretsKey: () => store.secrets.secretsKey,
    link,
    log,
    openSession({ standing }) {
      standings.push(standing)
      const session = device.open()
      return {
        ...session,
        poll: (...args) =>
          cutOff.includes(server)
            ? Promise.reject(new DeviceUnreachableError('no answer'))
            : session.poll(...args),
      }
    },
    finishLogins,
    findSelf: () => server,
    onDevices() {},
  })
  pollers.push(poller)
  return Object.assign(poller, { link })
}

/** Makes this poller the only live one, and waits until it has stored every table. */
async function handTo(poller: Poller, server: string) {
  await poller.step()
  const heard = await store.admin.hget(handle.keys.pollers, server)
  for (const other of [A, B]) if (other !== server) await store.admin.hset(handle.keys.pollers, other, 1)
  await store.admin.hset(handle.keys.cluster, 'marker-time', heard, 'writable-since', 1)
  await assigner.poll()
  const polls = device.polls.length
  await poller.step()
  await until(`${server} has polled`, async () => {
    const info = await readInfo()
    const hasPolled = device.polls.slice(polls).some(({ scope }) => scope === 'tables')
    return hasPolled && info?.device.poller === server && Object.keys(info.unreadable).length === 0
  })
}

const readInfo = async () => (await readAgentRecord(handle, 'sw1'))?.info
const readLog = async () =>
  (await store.admin.xrange(handle.keys.log, '-', '+'))
    .flatMap(([, fields]) => fields[fields.indexOf('d') + 1].split('\n'))
    .map((line) => `${line.split('\t', 2).join(' ')} ${/"state":"(\w+)"/.exec(line)?.[1] ?? ''}`.trim())
const FIRST_ROWS = ['P link up', 'P route']

test('a device becomes a node with rows, counters and the tables that it does not provide', async () => {
  await handTo(createPoller(A), A)
  expect(await readLog()).toEqual(FIRST_ROWS)
  const info = await readInfo()
  expect(info.device).toMatchObject({ state: 'ok', address: '192.0.2.1', systemName: 'Fake.example.net' })
  expect(info.notProvided).toContain('bgp')
  const [[, sample]] = await store.admin.xrange(handle.keys.stats, '-', '+')
  expect(sample.at(-1)).toBe('Ethernet1/1\t{"rx_bytes":9223372036854775808}')
  expect(JSON.stringify(await store.admin.hgetall(handle.keys.agent('sw1')))).not.toContain('secret')
})

test('a poller that stops keeps its sessions and the master until its logins have finished', async () => {
  const seen: unknown[] = []
  const poller = createPoller(A, async () => {
    await store.admin.ping()
    seen.push(device.openSessions, await poller.link.current?.redis.ping())
  })
  await handTo(poller, A)
  await poller.stop()
  expect(seen).toEqual([1, 'PONG'])
})

test('a device over its limit gives up its routes, reports its links, and recovers at a higher limit', async () => {
  const [route] = device.routes.rows
  const rows = Array.from({ length: 20 }, (_, i) => ({ ...route, prefix: `10.0.${i}.0/24` }))
  device.routes = { state: 'read', rows }
  const poller = createPoller(A)
  await handTo(poller, A)
  const pollAt = async (limits: string) => {
    await store.admin.call('FCALL', 'netq_tend', 0, limits)
    poller.trigger('sw1')
  }
  device.links = { 'Ethernet1/1': 'down' }
  await until('the change is stored', async () => {
    await pollAt('rows=10')
    return (await readLog()).includes('P link down')
  })
  expect(Object.keys((await readInfo()).unreadable)).toEqual(['route'])
  await until('the routes are current', async () => {
    await pollAt('rows=21')
    return Object.keys((await readInfo()).unreadable).length === 0
  })
})

test('a poller logs in, because the store requires it', async () => {
  await expect((await store.anonymous()).scard(handle.keys.hosts)).rejects.toThrow(/^NOPERM/)
  await handTo(createPoller(A), A)
  expect(await readLog()).toEqual(FIRST_ROWS)
})

test('a move logs each change once, and the former poller can write no more', async () => {
  const first = createPoller(A)
  const second = createPoller(B)
  await handTo(first, A)
  const old = (await readAssignments(handle)).get('sw1')
  await handTo(second, B)
  expect((await readAssignments(handle)).get('sw1')).toEqual({ epoch: old.epoch + 1, server: B })
  expect(standings).toEqual(['unknown', 'accepted'])
  // The first poller has not noticed the move, and sees the change too.
  device.links = { 'Ethernet1/1': 'down' }
  const polls = device.polls.length
  first.trigger('sw1')
  await until('the former poller has polled', () => device.polls.length > polls)
  second.trigger('sw1')
  await until('the change is stored', async () => (await readLog()).includes('P link down'))
  expect(await readLog()).toEqual([...FIRST_ROWS, 'P link down'])
  const { key } = first.link.current
  const hello = async (assignment, withKey = key) =>
    new IngestSession(A, await store.as(), 'sw1', 'a').helloAsPoller(Date.now(), withKey, assignment)
  await expect(hello(old)).rejects.toThrow(`sw1 is not assigned to this poller in epoch ${old.epoch}`)
  await expect(hello({ ...old, server: B })).rejects.toThrow('is not assigned')
  await expect(hello({ epoch: old.epoch + 1, server: B }, 'guess')).rejects.toThrow('invalid poller key')
  await first.step()
  expect(device.openSessions).toBe(1)
})

test('a trap that reaches another server has the device polled', async () => {
  const owner = createPoller(A)
  const other = createPoller(B)
  await handTo(owner, A)
  other.trigger('sw1')
  await other.step()
  expect(await store.admin.hgetall(`${store.secrets.prefix}d:triggers`)).toEqual({ sw1: A })
  const triggered: string[] = []
  owner.pushers.get('sw1').trigger = () => triggered.push('sw1')
  await owner.step()
  await owner.step()
  expect(triggered).toEqual(['sw1'])
})

test('changes that were polled without a master arrive in order', async () => {
  const poller = createPoller(A)
  await handTo(poller, A)
  poller.link.close()
  for (const state of ['down', 'up']) {
    device.links = { 'Ethernet1/1': state }
    const polls = device.polls.length
    poller.trigger('sw1')
    await until('it is polled', () => device.polls.slice(polls).some(({ scope }) => scope === 'state'))
  }
  await poller.step()
  await expect.poll(readLog).toEqual([...FIRST_ROWS, 'P link down', 'P link up'])
})

test('a store that has gone back gets a gap and every table again', async () => {
  const poller = createPoller(A)
  await handTo(poller, A)
  await store.admin.del(handle.keys.state('route', 'sw1'))
  await store.admin.hset(handle.keys.agent('sw1'), 'mark', 0, 'session', 'restored')
  poller.trigger('sw1')
  await expect.poll(readLog).toEqual([...FIRST_ROWS, 'G 1', 'P route'])
})

test('the hostname of a device is not given to an agent, nor that of an agent to a device', async () => {
  const hello = async (host: string) =>
    new IngestSession(A, await store.as(), host, 'a').hello(Date.now(), { secret: 's'.repeat(32) })
  await hello('leaf01')
  const record = JSON.parse(await store.admin.hget(handle.keys.devices, 'sw1'))
  await store.admin.hset(handle.keys.devices, 'leaf01', JSON.stringify({ ...record, name: 'leaf01' }))
  await handTo(createPoller(A), A)
  await expect(hello('sw1')).rejects.toThrow('sw1 is a polled device')
  expect([...(await readAssignments(handle)).keys()]).toEqual(['sw1'])
  expect(await store.admin.hexists(handle.keys.agent('leaf01'), 'session')).toBe(1)
})

test('a deleted device is no longer polled, and its node is removed', async () => {
  const poller = createPoller(A)
  await handTo(poller, A)
  await store.admin.hdel(handle.keys.devices, 'sw1')
  await assigner.poll()
  await poller.step()
  expect(device.openSessions).toBe(0)
  expect((await readLog()).at(-1)).toBe('X decommissioned')
  expect(await store.admin.keys('*sw1*')).toEqual([])
  expect(await store.admin.exists(handle.keys.assignments, handle.keys.owners)).toBe(0)
})

test('the key changes with the set of servers, but not with their order', async () => {
  const readKey = async (servers: string) => {
    await store.admin.hset(handle.keys.cluster, 'servers', servers)
    await assigner.poll()
    return store.admin.hget(handle.keys.pollerKey, 'key')
  }
  const key = await readKey(`${A} ${B} 192.0.2.7`)
  expect(await readKey(`${B} ${A} 192.0.2.7`)).toBe(key)
  await readKey(`${A} ${B} 192.0.2.8`)
  const former = await store.as()
  await expect(former.call('FCALL', 'netq_poller_beat', 0, key, '192.0.2.7')).rejects.toThrow(
    'invalid poller key',
  )
  await expect(former.hget(handle.keys.pollerKey, 'key')).rejects.toThrow('NOPERM')
})

test('the test of a device reports what it provides, or what is wrong', async () => {
  const run = () => testDevice({ endpoint: { driver: 'snmp', address: '192.0.2.1' } }, () => device.open())
  device.routes = { state: 'unreadable', reason: 'the answer\ndoes not end' }
  expect(await run()).toMatchObject({
    state: 'ok',
    rows: { link: 1 },
    unreadable: { route: expect.stringMatching(/^the answer.does not end$/) },
    notProvided: expect.arrayContaining(['bgp', 'lldp']),
  })
  device.intercept = () => Promise.reject(new DeviceUnreachableError('no answer'))
  expect(await run()).toEqual({ state: 'unreachable', reason: 'no answer' })
})

test.each([
  { silentAt: [A], poller: B, states: ['ok'] },
  { silentAt: [A, B], poller: A, states: ['ok', 'unreachable'] },
])(
  'a device that is silent at $silentAt is $states',
  { timeout: 60_000 },
  async ({ silentAt, poller, states }) => {
    const first = createPoller(A)
    const second = createPoller(B)
    await handTo(first, A)
    cutOff = silentAt
    first.trigger('sw1')
    const seen = new Set()
    await until(
      'both servers have tried it',
      async () => {
        await store.admin.hset(handle.keys.cluster, 'marker-time', Date.now())
        await Promise.all([first.step(), second.step()])
        await assigner.poll()
        const status = (await readInfo()).device
        seen.add(status.state)
        return status.poller === poller && status.state === states.at(-1)
      },
      50_000,
    )
    expect([...seen]).toEqual(states)
    expect((await readDeviceReach(handle)).get('sw1')).toEqual({
      [A]: 'silent',
      [B]: poller === B ? 'answered' : 'silent',
    })
  },
)
