import type { Redis } from 'ioredis'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { batchLineEncoders } from '../../../../src/protocol/core/batch.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { buildLuaLibrary, loadLuaLibrary } from '../../../../src/store/client/lua-library.ts'
import { IngestSession, RetryLaterError } from '../../../../src/store/ingest/session.ts'
import { AGENT_SECRET } from '../../../support/acceptance.ts'
import { startStore } from '../../../support/redis.ts'
import { setScalar, writeRecords } from '../../../support/setting-edits.ts'
import { until } from '../../../support/until.ts'

let store: Awaited<ReturnType<typeof startStore>>
let network: Redis
let keys: ReturnType<typeof buildStoreKeys>
beforeEach(async () => {
  store = await startStore()
  network = await store.as()
  keys = buildStoreKeys(store.secrets.prefix)
})
afterEach(() => store.stop())

/** Activates limits, as the master does every second. */
const tend = (limits: string) => store.admin.call('FCALL', 'netq_tend', 0, limits) as Promise<string[]>
const hello = (host: string) =>
  (
    network.call('FCALL', 'netq_hello', 0, host, 'aa', 'bb', Date.now(), AGENT_SECRET) as Promise<string[]>
  ).then(
    ([status]) => status,
    (error: Error) => error.message,
  )

/**
 * Registers a host. Returns a function that pushes batches, and resolves to `<status> <seq>` or the error.
 */
async function createAgent(host: string) {
  await hello(host)
  let lastSeq = 0
  return async (...payloads: string[][]): Promise<string> => {
    const args = payloads.flatMap((lines, i) => [
      lastSeq + i,
      lastSeq + i + 1,
      Date.now(),
      '',
      lines.join('\n'),
    ])
    const reply = await network.call('FCALL', 'netq_push', 0, host, 'bb', ...args).catch((e: Error) => e)
    if (reply instanceof Error) return reply.message
    lastSeq = Number((reply as string[])[1])
    return `${(reply as string[])[0]} ${lastSeq}`
  }
}
const put = (key: string, row = '{}', table = 'example') => batchLineEncoders.put(table, key, row)
const del = (key: string) => batchLineEncoders.delete('example', key)
const readUsage = () => store.admin.hmget(keys.agent('leaf01'), 'rows', 'size')

test('the row limit blocks new rows, allows updates, and is relieved by deletions', async () => {
  await tend('rows=3')
  const push = await createAgent('leaf01')
  expect(await push([put('a'), put('b'), put('c')])).toBe('OK 1')
  expect(await push([put('d')])).toMatch(/^LIMITED rows 3 5000 /)
  expect(await push([put('a', '{"x":1}'), put('a', '{"x":2}')])).toBe('OK 2')
  expect(await push([del('a')])).toBe('OK 3')
  expect(await push([put('d')])).toBe('OK 4')
  expect(await push([put('e')])).toMatch(/^LIMITED rows/)
  const status = (await store.admin.hget(keys.agent('leaf01'), 'limited'))!.split(' ')
  expect(status.slice(0, 2)).toEqual(['rows', '3'])
  await tend('rows=4')
  expect(await push([put('e')])).toBe('OK 5')
  await tend('rows=4')
  expect((await readUsage())[0]).toBe('4')
})

test('batches within the limit are applied, and the next call gets the error', async () => {
  await tend('rows=2')
  const push = await createAgent('leaf01')
  expect(await push([put('a')], [put('b')], [put('c')], [put('d')])).toBe('OK 2')
  expect(await push([put('c')], [put('d')])).toMatch(/^LIMITED rows/)
})

test('the table limit applies to both puts and full syncs', async () => {
  await tend('tables=2')
  const push = await createAgent('leaf01')
  expect(await push([put('a', '{}', 'one'), put('a', '{}', 'two'), put('b', '{}', 'one')])).toBe('OK 1')
  expect(await push([put('a', '{}', 'three')])).toMatch(/^LIMITED tables 2/)
  expect(await push([batchLineEncoders.beginSync('four')])).toMatch(/^LIMITED tables 2/)
  expect(await push([put('c', '{}', 'two')])).toBe('OK 2')
  const long = await push([put('a', '{}', 'x'.repeat(41))])
  expect(long).toBe('REFUSED 2')
})

test('the byte limit uses measured memory, so an updated row counts once', async () => {
  await tend('bytes=60000')
  const push = await createAgent('leaf01')
  const row = (n: number) => `{"x":"${String(n).padEnd(10_000, 'x')}"}`
  for (let i = 1; i <= 5; i++) expect(await push([put('same', row(i))])).toBe(`OK ${i}`)
  // Until it is measured, the estimate is 50 kB, because every update was counted.
  expect(await push([put('same', row(6))])).toMatch(/^LIMITED bytes 60000/)
  await tend('bytes=60000')
  expect(Number((await readUsage())[1])).toBeLessThan(15_000)
  expect(await push([put('same', row(6))])).toBe('OK 6')
  await tend('bytes=60000')
  for (let i = 0; i < 4; i++) await push([put(`k${i}`, row(i))])
  await tend('bytes=60000')
  expect(await push([put('k5', row(5))])).toMatch(/^LIMITED bytes/)
  await tend('bytes=60000')
  expect(await push([put('k5', row(5))])).toMatch(/^LIMITED bytes/)
  expect(await push([del('k1'), del('k2')])).toMatch(/^OK/)
  await tend('bytes=60000')
  expect(await push([put('k5', row(5))])).toMatch(/^OK/)
})

test('the change rate limit allows a one-minute burst, then returns a retry delay', async () => {
  await tend('changes=10')
  const push = await createAgent('leaf01')
  const lines = Array.from({ length: 601 }, (_, i) => put(`k${i}`))
  expect(await push(lines)).toBe('OK 1')
  const [, wait] = /^LIMITED changes 10 (\d+) /.exec(await push([del('k1')])) ?? []
  expect(Number(wait)).toBeGreaterThan(100)
  expect(Number(wait)).toBeLessThan(60_000)
  await tend('changes=1000000')
  expect(await (await createAgent('leaf02'))([put('a')])).toBe('OK 1')
})

test('when the log is low on memory, a host is throttled to its fair share', async () => {
  await tend('fair=1')
  const push = await createAgent('leaf01')
  expect(await push([put('a', `{"x":"${'x'.repeat(200)}"}`)])).toBe('OK 1')
  // Hosts are not throttled while there is space, but their writes count once it runs low.
  expect(await push([put('a', '{"x":1}')])).toBe('OK 2')
  await tend('fair=1 pace=1')
  const [, wait] = /^LIMITED pace 1 (\d+) /.exec(await push([put('a', '{}')])) ?? []
  expect(Number(wait)).toBeLessThanOrEqual(120_000)
  await tend('rows=5')
  expect(await push([put('a', '{}')])).toBe('OK 3')
  const [logged, sampled, hosts] = await tend('rows=5')
  expect(Number(logged)).toBeGreaterThan(20)
  expect([sampled, hosts]).toEqual(['0', '1'])
})

test('new hosts are limited in rate and number, and existing hosts are always accepted', async () => {
  await tend('hosts=5 arrivals=2')
  expect([await hello('new1'), await hello('new2')]).toEqual(['OK', 'OK'])
  expect(await hello('new3')).toMatch(/^LIMITED arrivals 2 5000 /)
  expect(await hello('new1')).toBe('OK')
  await tend('hosts=3 arrivals=1000')
  expect(await hello('new3')).toBe('OK')
  expect(await hello('new4')).toMatch(/^LIMITED hosts 3 5000 /)
  await tend('hosts=3 arrivals=1000')
  expect(await store.admin.hget(keys.totals, 'refused')).toBe('2')
  expect(await store.admin.scard(keys.hosts)).toBe(3)
  const reader = await store.reader()
  expect(await reader.health()).toMatchObject({ late: { refused: 2, last: expect.any(Number) } })
  // Decommissioning a host frees its slot.
  await store.admin.hset(keys.agent('new1'), 'seen', Date.now() - 120_000)
  expect(await store.admin.call('FCALL', 'netq_decommission', 0, 'new1')).toBe('OK')
  await tend('hosts=3 arrivals=1000')
  expect(await hello('new4')).toBe('OK')
})

test("decommissioning resets a host's usage", async () => {
  await tend('rows=1 changes=1')
  const push = await createAgent('leaf01')
  expect(await push([put('a')])).toBe('OK 1')
  expect(await push([put('b')])).toMatch(/^LIMITED rows/)
  await store.admin.hset(keys.agent('leaf01'), 'seen', Date.now() - 120_000)
  await store.admin.call('FCALL', 'netq_decommission', 0, 'leaf01', 'example')
  const again = await createAgent('leaf01')
  expect(await again([put('b')])).toBe('OK 1')
})

test('large full syncs end one at a time, without blocking other batches', async () => {
  await tend('rows=250000')
  const large = await createAgent('leaf01')
  const larger = await createAgent('leaf02')
  const small = await createAgent('leaf03')
  const rows = (nth: number) => Array.from({ length: 1000 }, (_, i) => put(`${nth}.${i}`))
  const del = [batchLineEncoders.beginSync('example'), batchLineEncoders.endSync('example')]
  for (let nth = 0; nth < 150; nth++) await large(rows(nth))
  await larger(rows(0))
  await larger([put('a')])
  await small([put('a')])
  // Send them in one write, so that Redis reads them together.
  network.stream.cork()
  const pushes = [large(del), larger(del), larger([put('b')]), small(del)]
  network.stream.uncork()
  const replies = await Promise.all(pushes)
  expect(replies).toEqual(['OK 151', expect.stringMatching(/^LIMITED readings 1000 \d+ /), 'OK 3', 'OK 2'])
  // This brief wait is not reported to operators.
  expect(await store.admin.hget(keys.agent('leaf02'), 'limited')).toBeNull()
  await until('the full sync is accepted', async () => (await larger(del)) === 'OK 4')
})

test('rows added and deleted during a full sync do not accumulate in the sync set', async () => {
  const push = await createAgent('leaf01')
  await push([put('old')])
  await push([batchLineEncoders.beginSync('example')])
  for (let i = 0; i < 5; i++) await push([batchLineEncoders.syncRow('example', `k${i}`, '{}'), del(`k${i}`)])
  expect(await store.admin.scard(`${store.secrets.prefix}d:sync:example:leaf01`)).toBeLessThan(2)
  // A row that is deleted and synced again is kept.
  await push([
    batchLineEncoders.syncRow('example', 'a', '{}'),
    del('a'),
    batchLineEncoders.syncRow('example', 'a', '{}'),
    batchLineEncoders.endSync('example'),
  ])
  expect(await store.admin.hkeys(keys.state('example', 'leaf01'))).toEqual(['a'])
})

test('a throttled agent gets a readable reason and a retry delay', async () => {
  await tend('rows=1')
  const session = new IngestSession(store.address!, network, 'leaf01', 'aa')
  await session.hello(Date.now(), { secret: 'ab'.repeat(16) } as never)
  const batch = (seq: number, payload: string) => ({ prev: seq - 1, seq, time: Date.now(), payload })
  await session.push([batch(1, put('a'))], 0)
  const rejection = await session.push([batch(2, put('b'))], 0).catch((error: unknown) => error)
  expect(rejection).toBeInstanceOf(RetryLaterError)
  expect(rejection).toMatchObject({
    waitMs: 5000,
    message: 'the servers are rejecting updates from this host: it has reached the per-host limit of 1 row',
  })
})

test('a network client cannot set limits', async () => {
  await tend('rows=1')
  await expect(network.call('FCALL', 'netq_tend', 0, '')).rejects.toThrow()
  await expect(writeRecords(network, { hash: 'limits', field: 'rows', text: '9' })).rejects.toThrow('NOPERM')
  expect(await store.admin.hget(keys.cluster, 'limits')).toBe('rows=1')
})

test('oversized session IDs and numbers are rejected', async () => {
  const long = '0'.repeat(100_000)
  await expect(network.call('FCALL', 'netq_hello', 0, 'leaf01', 'aa', long, 1, AGENT_SECRET)).rejects.toThrow(
    /^REFUSED/,
  )
  await hello('leaf01')
  for (const numbers of [`${long} 1 1`, `0 ${long}1 1`, `0 1 ${long}1`])
    await network.call('FCALL', 'netq_push', 0, 'leaf01', 'bb', ...numbers.split(' '), '', put('a'))
  expect(await store.admin.xlen(keys.log)).toBe(0)
})

test('a full store can still be upgraded and closed to new hosts', async () => {
  const { admin, secrets } = store
  await admin.call('FUNCTION', 'LOAD', 'REPLACE', `${buildLuaLibrary(secrets.prefix)}-- of another version`)
  await admin.config('SET', 'maxmemory', 1)
  expect(await loadLuaLibrary(admin, secrets.prefix)).toBe(true)
  await expect(admin.set('more', '')).rejects.toThrow(/^OOM/)
  expect((await setScalar(admin, 'enrollment', 'approve')).outcome).toBe('OK')
  expect(await admin.call('FCALL', 'netq_accept', 0, 'leaf01', 'ab'.repeat(20))).toBe('OK')
})

test('one large row among many small ones is measured', async () => {
  await tend('bytes=100000000')
  const push = await createAgent('leaf01')
  for (let i = 0; i < 5; i++) await push(Array.from({ length: 1000 }, (_, n) => put(`${i}.${n}`)))
  await push([put('large', `{${' '.repeat(1_000_000)}}`)])
  await tend('bytes=100000000')
  expect(Math.floor(Number((await readUsage())[1]) / 1_000_000)).toBe(1)
})
