import type { Redis } from 'ioredis'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { batchLines } from '../../../../src/model/protocol/batch.ts'
import { buildLuaLibrary, loadLuaLibrary } from '../../../../src/store/client/functions.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { IngestSession, RetryLaterError } from '../../../../src/store/ingest/session.ts'
import { startStore } from '../../../support/redis.ts'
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

/** Puts these limits in force, as the master does each second. */
const tend = (limits: string) => store.admin.call('FCALL', 'netq_tend', 0, limits) as Promise<string[]>
const hello = (host: string) =>
  (network.call('FCALL', 'netq_hello', 0, host, 'aa', 'bb', Date.now()) as Promise<string[]>).then(
    ([said]) => said,
    (error: Error) => error.message,
  )

/** An agent that pushes batches of these lines; what it is answered: OK with its mark, or why not. */
async function agent(host: string) {
  await hello(host)
  let mark = 0
  return async (...payloads: string[][]): Promise<string> => {
    const args = payloads.flatMap((lines, i) => [mark + i, mark + i + 1, Date.now(), '', lines.join('\n')])
    const answer = await network.call('FCALL', 'netq_push', 0, host, 'bb', ...args).catch((e: Error) => e)
    if (answer instanceof Error) return answer.message
    mark = Number((answer as string[])[1])
    return `${(answer as string[])[0]} ${mark}`
  }
}
const put = (key: string, row = '{}', table = 'made-up') => batchLines.put(table, key, row)
const gone = (key: string) => batchLines.delete('made-up', key)
const counted = () => store.admin.hmget(keys.agent('leaf01'), 'rows', 'size')

test('a host has no more rows than it may: those that it has change, and what goes makes room', async () => {
  await tend('rows=3')
  const push = await agent('leaf01')
  expect(await push([put('a'), put('b'), put('c')])).toBe('OK 1')
  expect(await push([put('d')])).toMatch(/^LIMITED rows 3 5000 /)
  expect(await push([put('a', '{"x":1}'), put('a', '{"x":2}')])).toBe('OK 2')
  expect(await push([gone('a')])).toBe('OK 3')
  expect(await push([put('d')])).toBe('OK 4')
  expect(await push([put('e')])).toMatch(/^LIMITED rows/)
  const said = (await store.admin.hget(keys.agent('leaf01'), 'limited'))!.split(' ')
  expect(said.slice(0, 2)).toEqual(['rows', '3'])
  await tend('rows=4')
  expect(await push([put('e')])).toBe('OK 5')
  await tend('rows=4')
  expect((await counted())[0]).toBe('4')
})

test('of several batches those within the limit are taken, and the next is refused by itself', async () => {
  await tend('rows=2')
  const push = await agent('leaf01')
  expect(await push([put('a')], [put('b')], [put('c')], [put('d')])).toBe('OK 2')
  expect(await push([put('c')], [put('d')])).toMatch(/^LIMITED rows/)
  // Agents of before netq_push are told the same.
  const alone = network.call('FCALL', 'netq_apply', 0, 'leaf01', 'bb', 2, 3, 5, put('c'))
  await expect(alone).rejects.toThrow(/^LIMITED rows 2/)
})

test('a host has no more tables than it may, whether it puts rows in them or reads them', async () => {
  await tend('tables=2')
  const push = await agent('leaf01')
  expect(await push([put('a', '{}', 'one'), put('a', '{}', 'two'), put('b', '{}', 'one')])).toBe('OK 1')
  expect(await push([put('a', '{}', 'three')])).toMatch(/^LIMITED tables 2/)
  expect(await push([batchLines.beginSync('four')])).toMatch(/^LIMITED tables 2/)
  expect(await push([put('c', '{}', 'two')])).toBe('OK 2')
  const long = await push([put('a', '{}', 'x'.repeat(41))])
  expect(long).toBe('REFUSED 2')
})

test('rows take no more memory than they may: what changed is measured, and counts once', async () => {
  await tend('bytes=60000')
  const push = await agent('leaf01')
  const row = (n: number) => `{"x":"${String(n).padEnd(10_000, 'x')}"}`
  for (let i = 1; i <= 5; i++) expect(await push([put('same', row(i))])).toBe(`OK ${i}`)
  // As far as is known without a measurement it has 50 kB: each of its changes counted.
  expect(await push([put('same', row(6))])).toMatch(/^LIMITED bytes 60000/)
  await tend('bytes=60000')
  expect(Number((await counted())[1])).toBeLessThan(15_000)
  expect(await push([put('same', row(6))])).toBe('OK 6')
  await tend('bytes=60000')
  for (let i = 0; i < 4; i++) await push([put(`k${i}`, row(i))])
  await tend('bytes=60000')
  expect(await push([put('k5', row(5))])).toMatch(/^LIMITED bytes/)
  await tend('bytes=60000')
  expect(await push([put('k5', row(5))])).toMatch(/^LIMITED bytes/)
  expect(await push([gone('k1'), gone('k2')])).toMatch(/^OK/)
  await tend('bytes=60000')
  expect(await push([put('k5', row(5))])).toMatch(/^OK/)
})

test('changes a second: a minute of them at once, and then when they are due', async () => {
  await tend('changes=10')
  const push = await agent('leaf01')
  const lines = Array.from({ length: 601 }, (_, i) => put(`k${i}`))
  expect(await push(lines)).toBe('OK 1')
  const [, wait] = /^LIMITED changes 10 (\d+) /.exec(await push([gone('k1')])) ?? []
  expect(Number(wait)).toBeGreaterThan(100)
  expect(Number(wait)).toBeLessThan(60_000)
  await tend('changes=1000000')
  expect(await (await agent('leaf02'))([put('a')])).toBe('OK 1')
})

test('where the log is short of room, a host adds to it at the pace of all; what changes nothing adds nothing', async () => {
  await tend('fair=1')
  const push = await agent('leaf01')
  expect(await push([put('a', `{"x":"${'x'.repeat(200)}"}`)])).toBe('OK 1')
  // While there is room nobody waits; what was added counts all the same once there is none.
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

test('new hosts come at the rate of all, and no more than there may be; those that are known always', async () => {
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
  // What is decommissioned makes room, and starts over.
  await store.admin.hset(keys.agent('new1'), 'seen', Date.now() - 120_000)
  expect(await store.admin.call('FCALL', 'netq_decommission', 0, 'new1')).toBe('OK')
  await tend('hosts=3 arrivals=1000')
  expect(await hello('new4')).toBe('OK')
})

test('a host that was decommissioned begins with nothing on its account', async () => {
  await tend('rows=1 changes=1')
  const push = await agent('leaf01')
  expect(await push([put('a')])).toBe('OK 1')
  expect(await push([put('b')])).toMatch(/^LIMITED rows/)
  await store.admin.hset(keys.agent('leaf01'), 'seen', Date.now() - 120_000)
  await store.admin.call('FCALL', 'netq_decommission', 0, 'leaf01', 'made-up')
  const again = await agent('leaf01')
  expect(await again([put('b')])).toBe('OK 1')
})

test('of hosts that end full readings of many rows together, one is taken at a time; the others are heard', async () => {
  await tend('rows=250000')
  const [large, larger, small] = [await agent('leaf01'), await agent('leaf02'), await agent('leaf03')]
  const rows = (nth: number) => Array.from({ length: 1000 }, (_, i) => put(`${nth}.${i}`))
  const gone = [batchLines.beginSync('made-up'), batchLines.endSync('made-up')]
  for (let nth = 0; nth < 150; nth++) await large(rows(nth))
  await larger(rows(0))
  await larger([put('a')])
  await small([put('a')])
  // In one write, so that Redis reads them together.
  network.stream.cork()
  const asked = [large(gone), larger(gone), larger([put('b')]), small(gone)]
  network.stream.uncork()
  const answers = await Promise.all(asked)
  expect(answers).toEqual(['OK 151', expect.stringMatching(/^LIMITED readings 1000 \d+ /), 'OK 3', 'OK 2'])
  // Nobody has to look at that.
  expect(await store.admin.hget(keys.agent('leaf02'), 'limited')).toBeNull()
  await until('it has its turn', async () => (await larger(gone)) === 'OK 4')
})

test('rows that come and go during a full reading leave nothing behind', async () => {
  const push = await agent('leaf01')
  await push([put('old')])
  await push([batchLines.beginSync('made-up')])
  for (let i = 0; i < 5; i++) await push([batchLines.syncRow('made-up', `k${i}`, '{}'), gone(`k${i}`)])
  expect(await store.admin.scard(`${store.secrets.prefix}d:sync:made-up:leaf01`)).toBeLessThan(2)
  // One that is gone and comes back is seen.
  await push([
    batchLines.syncRow('made-up', 'a', '{}'),
    gone('a'),
    batchLines.syncRow('made-up', 'a', '{}'),
    batchLines.endSync('made-up'),
  ])
  expect(await store.admin.hkeys(keys.state('made-up', 'leaf01'))).toEqual(['a'])
})

test('an agent is told why in words, and when to try again', async () => {
  await tend('rows=1')
  const session = new IngestSession(store.address!, network, 'leaf01', 'aa')
  await session.hello(Date.now(), { secret: 'ab'.repeat(16) } as never)
  const batch = (seq: number, payload: string) => ({ prev: seq - 1, seq, time: Date.now(), payload })
  await session.push([batch(1, put('a'))], 0)
  const refused = await session.push([batch(2, put('b'))], 0).catch((error: unknown) => error)
  expect(refused).toBeInstanceOf(RetryLaterError)
  expect(refused).toMatchObject({
    waitMs: 5000,
    message: 'the servers take nothing more of this host now: it has 1 row, and no host may have more',
  })
})

test('nobody on the network sets a limit', async () => {
  await tend('rows=1')
  await expect(network.call('FCALL', 'netq_tend', 0, '')).rejects.toThrow()
  await expect(network.call('FCALL', 'netq_limit', 0, 'rows', '9')).rejects.toThrow()
  expect(await store.admin.hget(keys.cluster, 'limits')).toBe('rows=1')
})

test('nothing that is kept beside the rows is as long as a host likes', async () => {
  const long = '0'.repeat(100_000)
  await expect(network.call('FCALL', 'netq_hello', 0, 'leaf01', 'aa', long, 1)).rejects.toThrow(/^REFUSED/)
  await hello('leaf01')
  for (const numbers of [`${long} 1 1`, `0 ${long}1 1`, `0 1 ${long}1`])
    await network.call('FCALL', 'netq_push', 0, 'leaf01', 'bb', ...numbers.split(' '), '', put('a'))
  expect(await store.admin.xlen(keys.log)).toBe(0)
})

test('a store that is full can be upgraded, and closed to new hosts', async () => {
  const { admin, secrets } = store
  await admin.call('FUNCTION', 'LOAD', 'REPLACE', `${buildLuaLibrary(secrets.prefix)}-- of another version`)
  await admin.config('SET', 'maxmemory', 1)
  expect(await loadLuaLibrary(admin, secrets.prefix)).toBe(true)
  await expect(admin.set('more', '')).rejects.toThrow(/^OOM/)
  expect(await admin.call('FCALL', 'netq_enrolment', 0, 'approve')).toBe('OK')
  expect(await admin.call('FCALL', 'netq_accept', 0, 'leaf01', 'ab'.repeat(20))).toBe('OK')
})

test('a large row does not hide among small ones', async () => {
  await tend('bytes=100000000')
  const push = await agent('leaf01')
  for (let i = 0; i < 5; i++) await push(Array.from({ length: 1000 }, (_, n) => put(`${i}.${n}`)))
  await push([put('large', `{${' '.repeat(1_000_000)}}`)])
  await tend('bytes=100000000')
  expect(Math.floor(Number((await counted())[1]) / 1_000_000)).toBe(1)
})
