import fc from 'fast-check'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import type { QueryRequest } from '../../../../src/protocol/cluster/local-api.ts'
import { READER_USER } from '../../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import type { StoreHandle } from '../../../../src/store/client/local-connection.ts'
import { KeyIndex } from '../../../../src/store/read/key-index.ts'
import { LocalStoreReader } from '../../../../src/store/read/reader.ts'
import { formatRowKey, type Row } from '../../../../src/tables/core/table.ts'
import { findTable } from '../../../../src/tables/index.ts'
import { AGENT_SECRET } from '../../../support/acceptance.ts'
import { NOW, show } from '../../../support/query/fake-reader.ts'
import { startStore } from '../../../support/redis.ts'
import { countRuns } from '../../../support/thorough.ts'
import { until } from '../../../support/until.ts'

let store: Awaited<ReturnType<typeof startStore>>
let handle: StoreHandle
beforeAll(async () => {
  store = await startStore()
  const redis = await store.as({ username: READER_USER, password: store.secrets.reader })
  handle = { redis, keys: buildStoreKeys(store.secrets.prefix) }
})
afterAll(() => store.stop())

const sequenceNumbers = new Map<string, number>()

/** Applies one batch as the host's agent. */
async function push(host: string, lines: readonly string[]): Promise<void> {
  const prev = sequenceNumbers.get(host) ?? 0
  sequenceNumbers.set(host, prev + 1)
  if (prev === 0) await store.admin.call('FCALL', 'netq_hello', 0, host, 'aa', 'bb', Date.now(), AGENT_SECRET)
  const reply = await store.admin.call(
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
  expect((reply as string[])[0]).toBe('OK')
}

async function purge(host: string): Promise<void> {
  await store.admin.call('FCALL', 'netq_purge', 0, host, 'route', 'neighbor', 'mac')
  sequenceNumbers.delete(host)
}

async function query(request: QueryRequest, index?: KeyIndex) {
  const reader = new LocalStoreReader({ get: async () => handle }, index)
  return JSON.parse((await show({ ...request, args: { ...request.args, json: true } }, reader, NOW)).body)
}

async function countScanCommands(): Promise<number> {
  const stats = await store.admin.info('commandstats')
  return [...stats.matchAll(/cmdstat_(?:hscan|hkeys|memory\|usage):calls=(\d+)/g)].reduce(
    (sum, [, n]) => sum + Number(n),
    0,
  )
}

const toKey = (table: string, row: Row) => formatRowKey(findTable(table)!, row)
const toPut = (table: string, row: Row) => `P\t${table}\t${toKey(table, row)}\t${JSON.stringify(row)}`
const buildRoute = (i: number, vrf = 'default'): Row => ({
  vrf,
  prefix: `10.${i >> 8}.${i & 255}.0/24`,
  type: 'unicast',
  metric: 20,
  nexthops: [],
})
const putRoutes = (from: number, length: number) =>
  Array.from({ length }, (_, i) => toPut('route', buildRoute(from + i)))

const pick = fc.constantFrom
const MACS = ['02:00:00:00:00:01', '02:00:00:00:00:0a', '02:00:00:00:00:0A', 'a b']
const ADDRESSES = [
  '10.0.0.1',
  '10.0.1.9',
  '2001:db8::1',
  '2001:DB8:0::1',
  '::ffff:10.0.0.1',
  '1:0:0:2:0:0:0:3',
]
const PREFIXES = [
  ...['0.0.0.0/0', '10.0.0.0/8', '10.0.0.0/24', '10.0.0.1/32', '::/0', '2001:db8::/32', '2001:db8::1/128'],
  ...['10.0.0.1/24', '10.0.0.0/08', '2001:DB8::/32', '1:0:0:2::/64', '::ffff:10.0.0.0/104'],
]
const rowArbitraries: Record<string, fc.Arbitrary<Row>> = {
  route: fc.record({
    vrf: pick('default', 'default', 'red', 'a b', '', null, 7),
    prefix: pick(...PREFIXES, '::/0 from 2001:db8::/48', '10.0.0.1', 'none', null),
    type: pick('unicast', 'blackhole'),
    metric: pick(0, 20, 20, '20'),
    origin: fc.boolean(),
  }),
  neighbor: fc.record({
    ipAddress: pick(...ADDRESSES, '10.0.0.1/32'),
    interface: pick('swp1', 'vlan10', null),
    macAddress: pick(...MACS),
    vrf: pick('default', 'red'),
  }),
  mac: fc.record({
    macAddress: pick(...MACS, null),
    vlan: pick(10, 20, '10', null),
    bridge: pick('br0', 'br1'),
  }),
}
const lineArbitrary = pick('route', 'route', 'neighbor', 'mac').chain((table) => {
  const rows = rowArbitraries[table]!
  const keys = rows.map((row) => toKey(table, row))
  const texts = fc.oneof(
    rows.map((row) => JSON.stringify(row)),
    pick('{x}', '{"a":{}}', '{\t}'),
  )
  return fc.oneof(
    { weight: 8, arbitrary: rows.map((row) => toPut(table, row)) },
    { weight: 4, arbitrary: keys.map((key) => `D\t${table}\t${key}`) },
    { weight: 1, arbitrary: fc.tuple(keys, texts).map(([key, text]) => `P\t${table}\t${key}\t${text}`) },
  )
})
const stepArbitrary = fc.record({
  host: pick('leaf1', 'leaf2'),
  kind: pick('changes', 'changes', 'changes', 'changes', 'sync', 'purge'),
  lines: fc.array(lineArbitrary, { minLength: 1, maxLength: 60, size: 'max' }),
})
const toRequests = (question: string, ...argsList: QueryRequest['args'][]) =>
  argsList.flatMap((args) => [args, { ...args, count: true } as const]).map((args) => ({ question, args }))
const toFamily = (text: string) => (/^[\d./]+$|^::ffff:[\d.]+$/.test(text) ? 'ip' : 'ipv6')
const REQUESTS: QueryRequest[] = [
  ...['ip', 'ipv6'].flatMap((family) => [
    ...toRequests(`${family}-routes`, {}, { vrf: 'red' }, { vrf: '*' }, { vrf: '7' }, { origin: true }),
    ...toRequests(`${family}-neighbors`, {}, { 'remote-interface': 'swp*' }, { vrf: 'red' }),
  ]),
  ...PREFIXES.flatMap((text) => toRequests(`${toFamily(text)}-routes`, { 'ip/prefixlen': text })),
  ...ADDRESSES.flatMap((ip) => [
    ...toRequests(`${toFamily(ip)}-routes`, { ip }, { ip, vrf: 'red' }),
    ...toRequests(`${toFamily(ip)}-neighbors`, { ip }),
  ]),
  ...toRequests('macs', {}, { '1-4096': '10' }, ...MACS.slice(0, 3).map((mac) => ({ mac })), {
    mac: '02:00:00:00:00:ff',
  }),
]

test('lookups and counts equal a plain scan after any changes, including invalid rows', async () => {
  const requestsArbitrary = fc.array(pick(...REQUESTS), { minLength: 12, maxLength: 12 })
  const stepsArbitrary = fc.array(fc.tuple(stepArbitrary, requestsArbitrary), { minLength: 3, maxLength: 6 })
  const property = fc.asyncProperty(stepsArbitrary, async (steps) => {
    const index = new KeyIndex(1)
    for (const host of ['leaf1', 'leaf2']) await purge(host)
    for (const [{ host, kind, lines }, requests] of steps) {
      if (kind === 'purge') await purge(host)
      const synced = lines.filter((line) => line.startsWith('P\troute')).map((line) => `S${line.slice(1)}`)
      await push(host, kind === 'sync' ? ['B\troute', ...synced, 'E\troute'] : lines)
      for (const request of requests)
        expect(await query(request, index), JSON.stringify(request)).toEqual(await query(request))
    }
  })
  await fc.assert(property, { numRuns: countRuns(20) })
})

const countRoutes = async (hostname: string, index: KeyIndex) =>
  (await query({ question: 'ip-routes', hostname, args: { count: true } }, index)).count
const findRoutes = async (hostname: string, index: KeyIndex, ip: string) =>
  (await query({ question: 'ip-routes', hostname, args: { ip } }, index)).route.map(({ vrf }: Row) => vrf)

test('indexes a large table in the background, and then follows its changes without a scan', async () => {
  const index = new KeyIndex()
  await push('big', putRoutes(0, 1000))
  // The first round only sees that the table has grown.
  for (let round = 0; round < 3; round++) await index.maintain(handle)
  const scans = await countScanCommands()
  await push('big', [...putRoutes(990, 900), toPut('route', buildRoute(7, 'red'))])
  await push(
    'big',
    Array.from({ length: 900 }, (_, i) => `D\troute\t${toKey('route', buildRoute(2 * i))}`),
  )
  expect(await countRoutes('big', index)).toBe(991)
  expect(await findRoutes('big', index, '10.0.7.1')).toEqual(['default', 'red'])
  expect(await findRoutes('big', index, '10.0.8.1')).toEqual([])
  expect(await countScanCommands()).toBe(scans)
})

test('stays exact while the table changes during indexing and concurrent queries', async () => {
  const index = new KeyIndex()
  for (let i = 0; i < 5; i++) await push('busy', putRoutes(1000 * i, 1000))
  let moved = 0
  let isDone = false
  const write = async () => {
    for (; !isDone; moved++)
      await push('busy', [`D\troute\t${toKey('route', buildRoute(moved))}`, ...putRoutes(5000 + moved, 1)])
  }
  const writing = write()
  const found = await Promise.all(Array.from({ length: 4 }, () => findRoutes('busy', index, '10.19.135.1')))
  isDone = true
  await writing
  const scans = await countScanCommands()
  expect(found).toEqual(Array(4).fill(['default']))
  expect(await countRoutes('busy', index)).toBe(5000)
  expect(await findRoutes('busy', index, '10.19.136.1')).toEqual(['default'])
  expect(await countScanCommands()).toBe(scans)
})

const dropNewestEntries = async (count: number) => {
  const entries = await store.admin.xrevrange(handle.keys.log, '+', '-', 'COUNT', count)
  await store.admin.xdel(handle.keys.log, ...entries.map(([id]) => id))
}

test.each([
  ['trimmed', () => store.admin.xtrim(handle.keys.log, 'MAXLEN', 0)],
  // As after a full resync from a master that never had them.
  ['discarded', () => dropNewestEntries(2)],
  [
    'restored',
    () => Promise.all([dropNewestEntries(1), store.admin.hset(handle.keys.cluster, 'restored', 'x')]),
  ],
])('rebuilds an index whose changes are missing from the log: %s', async (host, loseChange) => {
  const index = new KeyIndex()
  await push(host, putRoutes(0, 200))
  expect(await countRoutes(host, index)).toBe(200)
  // The number of rows stays the same, so only the log can reveal the change.
  await push(host, [`D\troute\t${toKey('route', buildRoute(1))}`, toPut('route', buildRoute(1, 'red'))])
  await loseChange()
  expect(await findRoutes(host, index, '10.0.1.1')).toEqual(['red'])
})

test('drops an index that was built from a change which a resync discards', async () => {
  const index = new KeyIndex()
  await push('ahead', putRoutes(0, 1000))
  const original = buildRoute(1)
  const moved = buildRoute(1, 'red')
  const state = handle.keys.state('route', 'ahead')
  // The change arrives after the index has read the log, and just before it scans the table.
  let isScanned = false
  const hscan = handle.redis.hscan.bind(handle.redis) as (...args: unknown[]) => Promise<never>
  using _ = vi.spyOn(handle.redis, 'hscan').mockImplementation(async (...args: unknown[]) => {
    if (args[0] === state && !isScanned) {
      isScanned = true
      await push('ahead', [`D\troute\t${toKey('route', original)}`, toPut('route', moved)])
    }
    return hscan(...args)
  })
  await until('the table is indexed', () => index.maintain(handle).then(() => isScanned))
  await dropNewestEntries(1)
  await store.admin.hdel(state, toKey('route', moved))
  await store.admin.hset(state, toKey('route', original), `1 1 ${JSON.stringify(original)}`)
  expect(await findRoutes('ahead', index, '10.0.1.1')).toEqual(['default'])
})

test('scans a table whose row count differs from its index, or that has too many irregular rows', async () => {
  const index = new KeyIndex()
  await push('odd', putRoutes(0, 200))
  expect(await countRoutes('odd', index)).toBe(200)
  const row = buildRoute(1, 'red')
  await store.admin.hset(handle.keys.state('route', 'odd'), toKey('route', row), `1 1 ${JSON.stringify(row)}`)
  expect(await countRoutes('odd', index)).toBe(201)
  for (const vrf of ['a b', 'c d'])
    await push(
      'odd',
      Array.from({ length: 600 }, (_, i) => toPut('route', buildRoute(i, vrf))),
    )
  expect(await countRoutes('odd', index)).toBe(1401)
})

test('a first lookup finds its rows without waiting for every table to be indexed', async () => {
  const hosts = Array.from({ length: 4 }, (_, i) => `cold${i}`)
  const odd = { ...buildRoute(7, 'odd'), prefix: '10.0.7.9/24' }
  for (const host of hosts) {
    for (let i = 0; i < 4; i++) await push(host, putRoutes(1000 * i, 1000))
    await push(host, [toPut('route', odd)])
  }
  const request = { question: 'ip-routes', hostname: 'cold*', args: { 'ip/prefixlen': '10.0.7.0/24' } }
  const index = new KeyIndex()
  using hscan = vi.spyOn(handle.redis, 'hscan')
  const found = await query(request, index)
  expect(hscan.mock.calls.map(([key]) => key)).not.toContain(handle.keys.state('route', 'cold3'))
  expect(found.route).toHaveLength(2 * hosts.length)
  expect(found).toEqual(await query(request))
})

test('SQL counts from the index equal those of a scan, including invalid rows', async () => {
  const red = Array.from({ length: 50 }, (_, i) => toPut('route', buildRoute(i, 'red')))
  const misfiled = `P\troute\t${toKey('route', buildRoute(900))}\t${JSON.stringify(buildRoute(900, 'red'))}`
  await push('sql1', [
    ...putRoutes(0, 200),
    ...red,
    misfiled,
    `P\troute\t${toKey('route', buildRoute(1))}\t{x}`,
  ])
  await push('sql2', putRoutes(0, 120))
  const index = new KeyIndex()
  const sql = 'select hostname, vrf, metric, count(*) as n from route group by 1, 2, 3 order by 1, 2'
  const request = { question: 'query', hostname: 'sql*', args: { sql } }
  await countRoutes('sql*', index)
  const scans = await countScanCommands()
  const counted = await query(request, index)
  expect(await countScanCommands()).toBe(scans)
  expect(counted.query).toEqual([
    { hostname: 'sql1', vrf: 'default', metric: 20, n: 199 },
    { hostname: 'sql1', vrf: 'red', metric: 20, n: 51 },
    { hostname: 'sql2', vrf: 'default', metric: 20, n: 120 },
  ])
  expect(counted).toEqual(await query(request))
})
