import { afterEach, beforeEach, expect, test } from 'vitest'
import { readLog } from '../../../../lab/verify/read-log.ts'
import { batchLineEncoders } from '../../../../src/protocol/core/batch.ts'
import { PROTOCOL_VERSION } from '../../../../src/protocol/core/version.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { buildLuaLibrary } from '../../../../src/store/client/lua-library.ts'
import { IngestSession } from '../../../../src/store/ingest/session.ts'
import { readAgentRecord } from '../../../../src/store/read/reader.ts'
import { AGENT_SECRET } from '../../../support/acceptance.ts'
import { startStore } from '../../../support/redis.ts'

let store: Awaited<ReturnType<typeof startStore>>
let keys: ReturnType<typeof buildStoreKeys>
beforeEach(async () => {
  store = await startStore()
  keys = buildStoreKeys(store.secrets.prefix)
})
afterEach(() => store.stop())

const tend = (limits: string) => store.admin.call('FCALL', 'netq_tend', 0, limits)
const readAgent = async () => (await readAgentRecord({ redis: store.admin, keys }, 'leaf01'))!
const listUnknown = async () => Object.keys((await readAgent()).info.unreadable ?? {}).sort()
const countRows = (table: string) => store.admin.hlen(keys.state(table, 'leaf01'))
const readLines = async () => (await readLog(store.admin, keys.log)).flatMap(({ text }) => text.split('\n'))

const listKeys = (count: number, from = 0) => Array.from({ length: count }, (_, i) => `k${from + i}`)
const put = (table: string, count: number, from = 0, row = '{}') =>
  listKeys(count, from).map((key) => batchLineEncoders.put(table, key, row))
const sync = (table: string, count: number, from = 0) => [
  batchLineEncoders.beginSync(table),
  ...listKeys(count, from).map((key) => batchLineEncoders.syncRow(table, key, '{}')),
  batchLineEncoders.endSync(table),
]
const KIB_ROW = `{"x":"${'x'.repeat(1000)}"}`

/** `push` resolves to the tables that are given up, or to the error's message. */
async function connect(canGiveUp = true) {
  const session = new IngestSession(store.address!, await store.as(), 'leaf01', 'aa')
  let { lastAppliedSeq } = await session.hello(Date.now(), { secret: AGENT_SECRET })
  const info = { version: '1', protocol: PROTOCOL_VERSION, ...(canGiveUp && { canGiveUp }) }
  const beat = async () => (await session.sendHeartbeat(Date.now(), info as never)).givenUp
  await beat()
  const push = async (lines: readonly string[], seq = lastAppliedSeq + 1) => {
    try {
      const reply = await session.push(
        [{ prev: seq - 1, seq, time: Date.now(), payload: lines.join('\n') }],
        0,
      )
      lastAppliedSeq = reply.lastAppliedSeq
      return reply.givenUp?.tables.toSorted() ?? []
    } catch (error) {
      return (error as Error).message
    }
  }
  return { push, beat }
}

/** Connects a host with 2 links and 6 routes, which has given up the routes at a limit of 10 rows. */
async function leakRoutes() {
  await tend('rows=10')
  const agent = await connect()
  await agent.push([...put('link', 2), ...put('route', 6)])
  await tend('rows=10')
  expect(await agent.push(put('route', 5, 6))).toEqual(['route'])
  return agent
}

test('the largest table is given up and unknown, and each other change is applied once and in order', async () => {
  const { push, beat } = await leakRoutes()
  const before = (await readLines()).length
  const mixed = [...put('link', 1, 2), ...put('route', 9, 20), batchLineEncoders.delete('route', 'k0')]
  await push(mixed)
  await push(mixed, 3)
  await push(put('link', 1, 3))
  expect((await readLines()).slice(before)).toEqual(put('link', 2, 2))
  expect(await countRows('route')).toBe(6)
  expect(await beat()).toMatchObject({ tables: ['route'], freeRows: 6 })
  const { info, limited, losses } = await readAgent()
  expect(info.unreadable).toEqual({
    route: expect.objectContaining({
      why: 'the node gave it up because it has reached the per-host limit of 10 rows',
    }),
  })
  expect([limited, losses]).toEqual([undefined, undefined])
})

test('the largest table goes even if a small one reaches the limit', async () => {
  await tend('rows=10')
  const { push } = await connect()
  await push([...put('link', 2), ...put('route', 8)])
  await tend('rows=10')
  expect(await push(put('link', 1, 2))).toEqual(['route'])
  expect(await countRows('link')).toBe(3)
})

test('the next table goes if the largest is not enough', async () => {
  await tend('rows=100')
  const { push } = await connect()
  await push([...put('link', 2), ...put('route', 30), ...put('mac', 20), ...put('neighbor', 5)])
  await tend('rows=10')
  expect(await push(put('link', 1, 2))).toEqual(['mac', 'route'])
  expect(await countRows('link')).toBe(3)
})

test('only a complete full sync that fits ends the gap', async () => {
  const { push } = await leakRoutes()
  const before = await readLines()
  expect(await push(sync('route', 9))).toEqual(['route'])
  const [begin, ...rest] = sync('route', 3)
  await push([begin!])
  await push([batchLineEncoders.gap(5, 5, 'the spool was full')])
  expect(await push(rest)).toEqual(['route'])
  expect(await countRows('route')).toBe(6)
  await push([begin!])
  expect(await listUnknown()).toEqual(['route'])
  expect(await push(rest)).toEqual([])
  expect(await listUnknown()).toEqual([])
  expect((await readLines()).slice(before.length + 1).sort()).toEqual(
    listKeys(3, 3).map((key) => batchLineEncoders.delete('route', key)),
  )
  const [gap, ...others] = (await readAgent()).tableGaps!
  expect(others).toEqual([])
  expect(gap).toMatchObject({ table: 'route', limitation: { code: 'rows' }, repairedAt: expect.any(Number) })
})

test('the end of a full sync that was cut short deletes nothing', async () => {
  await tend('rows=10')
  const { push } = await connect()
  await push(put('route', 8))
  await tend('rows=10')
  const lines = sync('route', 8, 100)
  await push(lines.slice(0, 2))
  await push(lines.slice(2, -1))
  expect(await push(lines.slice(-1))).toEqual(['route'])
  expect(await countRows('route')).toBe(9)
})

test('a new master, which has only the stored data, goes on dropping the table', async () => {
  await leakRoutes()
  await store.admin.call('FUNCTION', 'LOAD', 'REPLACE', buildLuaLibrary(store.secrets.prefix))
  const { push } = await connect()
  expect(await push([...put('route', 1, 50), ...put('link', 1, 2)])).toEqual(['route'])
  expect([await countRows('route'), await countRows('link')]).toEqual([6, 3])
})

test('memory is measured before a table is given up for it', async () => {
  await tend('bytes=60000')
  const { push } = await connect()
  await push(put('link', 30))
  for (let i = 0; i < 2; i++) await push(put('route', 20, 0, KIB_ROW))
  expect(await push(put('route', 20, 0, KIB_ROW))).toMatch(/memory limit/)
  expect((await readAgent()).limited).toBeUndefined()
  await tend('bytes=60000')
  expect(await push(put('route', 20, 20, KIB_ROW))).toEqual([])
  await tend('bytes=60000')
  expect(await push(put('route', 20, 40, KIB_ROW))).toEqual(['route'])
})

test('an unaccepted host gives up a table at the shared quota', async () => {
  const { push } = await connect()
  await store.admin.hset(keys.unaccepted, 'leaf01', '-')
  await tend('shared=30000')
  await push(put('route', 20, 0, KIB_ROW))
  await tend('shared=30000')
  expect(await push(put('route', 20, 20, KIB_ROW))).toEqual(['route'])
  await push(put('link', 10, 0, KIB_ROW))
  expect(await countRows('link')).toBe(10)
  expect((await readAgent()).tableGaps![0]!.limitation.code).toBe('shared')
})

test("the other tables do not wait for the log's allowance that the table has used up", async () => {
  const limits = 'rows=10 fair=10 pace=10'
  await tend(limits)
  const { push } = await connect()
  await push(put('route', 6, 0, KIB_ROW))
  await tend(limits)
  expect(await push(put('link', 1))).toMatch(/change log is low/)
  expect(await push(put('route', 6, 6))).toEqual(['route'])
  expect(await push(put('link', 1))).toEqual(['route'])
})

test('a rate limit only delays', async () => {
  await tend('rows=1000 changes=1')
  const { push } = await connect()
  await push(put('route', 100))
  expect(await push(put('route', 1, 100))).toMatch(/sustained per-host rate/)
  expect(await listUnknown()).toEqual([])
})

test('an agent of 0.5.0 is rejected as before, and its full sync ends a gap that it has inherited', async () => {
  await leakRoutes()
  const { push } = await connect(false)
  expect(await push(sync('route', 9))).toMatch(/limit of 10 rows/)
  expect(await push(sync('route', 8))).toEqual([])
  expect(await push(put('route', 1, 8))).toMatch(/limit of 10 rows/)
  expect(await listUnknown()).toEqual([])
  expect((await readAgent()).limited).toBeDefined()
})

test('kept rows are bounded, and deleted only after readers have had time to learn of the gap', async () => {
  const { push } = await leakRoutes()
  await push(put('mac', 8))
  expect(await push(put('mac', 1, 8))).toEqual(['mac', 'route'])
  expect(await push(put('neighbor', 3))).toMatch(/limit of 10 rows/)
  const givenUp = JSON.parse((await store.admin.hget(keys.agent('leaf01'), 'given-up'))!)
  givenUp.tables.route.since -= 30_000
  await store.admin.hset(keys.agent('leaf01'), 'given-up', JSON.stringify(givenUp))
  expect(await push(put('neighbor', 3))).toEqual(['mac', 'route'])
  expect(await Promise.all(['route', 'mac', 'neighbor'].map(countRows))).toEqual([0, 8, 3])
  expect(await listUnknown()).toEqual(['mac', 'route'])
})
