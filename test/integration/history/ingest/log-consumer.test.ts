import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Redis } from 'ioredis'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { ClockStepDetector } from '../../../../src/history/ingest/clock-step.ts'
import { LogConsumer } from '../../../../src/history/ingest/log-consumer.ts'
import {
  isUnusableFileError,
  openHistory,
  toQuarantinePath,
} from '../../../../src/history/maintenance/recover.ts'
import { removeCorruptChunk } from '../../../../src/history/maintenance/scrub.ts'
import { forEachTransition, type Transition } from '../../../../src/history/read/change-scan.ts'
import { SnapshotReader } from '../../../../src/history/read/snapshot-reader.ts'
import { HistoryDb } from '../../../../src/history/storage/history-db.ts'
import { batchLines } from '../../../../src/model/protocol/batch.ts'
import { parseEntryTime } from '../../../../src/model/protocol/entry-id.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { spoil } from '../../../support/history/copies.ts'
import { startStore } from '../../../support/redis.ts'
import { mountSmallDisk } from '../../../support/small-disk.ts'

let store: Awaited<ReturnType<typeof startStore>>
let network: Redis
let keys: ReturnType<typeof buildStoreKeys>
let folder: string
let file: HistoryDb
const said: string[] = []
const tell = (text: string) => void said.push(text)
const log = { info: tell, warning: tell, error: tell, debug: tell }

beforeEach(async () => {
  store = await startStore()
  network = await store.as()
  keys = buildStoreKeys(store.secrets.prefix)
  folder = mkdtempSync(join(tmpdir(), 'past-'))
  file = new HistoryDb(join(folder, 'history.db'))
  said.length = 0
  await mark()
})
afterEach(async () => {
  file.close()
  rmSync(folder, { recursive: true, force: true })
  await store.stop()
})

/** The master's sign of life, as cts-auth writes it each second, by a clock that is so many ms ahead. */
const mark = (ahead = 0) =>
  store.admin.hset(keys.cluster, 'marker-time', Date.now() + ahead, 'writable-since', 1)

const newest = async () => (await store.admin.xrevrange(keys.log, '+', '-', 'COUNT', 1))[0]![0]

async function agent(host: string) {
  await network.call('FCALL', 'netq_hello', 0, host, 'aa', 'bb', Date.now())
  let seq = 0
  return async (...lines: string[]) => {
    const batch = [seq, ++seq, Date.now(), '', lines.join('\n')]
    expect((await network.call('FCALL', 'netq_push', 0, host, 'bb', ...batch)) as string[]).toContain('OK')
    return parseEntryTime(await newest())
  }
}
const put = (mtu: number, name = 'swp1') =>
  batchLines.put('link', name, `{"interface":"${name}","mtu":${mtu}}`)

async function followed(follower: LogConsumer, ahead = 0): Promise<void> {
  await mark(ahead)
  while ((await follower.step()) === 0);
}
const mtusAt = async (at: number) => {
  const [rows = []] = await new SnapshotReader(file, at).rows(['link'], ['leaf01', 'leaf02'])
  return rows.map(({ hostname, row }) => `${hostname} ${row.interface} ${row.mtu}`)
}
/** The next change is of a later millisecond. */
const later = async () => {
  const now = Date.now()
  while (Date.now() <= now + 1) await new Promise((resolve) => setImmediate(resolve))
}

test('what was there when it began, and what changed since, is known for every moment', async () => {
  const push = await agent('leaf01')
  await push(put(1500), put(1500, 'swp2'))
  const reader = new LogConsumer({ get: async () => ({ redis: store.admin, keys }) }, file, log)
  await followed(reader)
  const begun = file.readStartTime()!
  await later()
  const first = await push(put(9000))
  await later()
  const second = await push(batchLines.delete('link', 'swp2'))
  await followed(reader)
  expect(await mtusAt(begun)).toEqual(['leaf01 swp1 1500', 'leaf01 swp2 1500'])
  expect(await mtusAt(first)).toEqual(['leaf01 swp1 9000', 'leaf01 swp2 1500'])
  expect(await mtusAt(second)).toEqual(['leaf01 swp1 9000'])
  const [known] = await new SnapshotReader(file, second).agents()
  expect(known).toMatchObject({ hostname: 'leaf01', seen: second })
})

test('what the servers see of each other is kept, and is no host', async () => {
  const observe = (status: string) => {
    const row = JSON.stringify({ status })
    return store.admin.call('FCALL', 'netq_observe', 0, 'cluster', '10.0.0.6', 'server 10.0.0.6', row)
  }
  await observe('ok')
  const follower = new LogConsumer({ get: async () => ({ redis: store.admin, keys }) }, file, log)
  await followed(follower)
  await later()
  await observe('down')
  await followed(follower)
  const changes: Transition[] = []
  const span = { from: file.readStartTime()!, to: Date.now() }
  for (const host of file.listServerNames())
    forEachTransition(file, host, ['cluster'], span, (change) => changes.push(change))
  expect(changes).toMatchObject([{ before: '{"status":"ok"}', after: '{"status":"down"}' }])
  expect(file.listHostsBetween(0, Date.now())).toEqual([])
})

test('a new server knows nothing of the time before it was there', async () => {
  await store.admin.hdel(keys.cluster, 'marker-time')
  const follower = new LogConsumer({ get: async () => ({ redis: store.admin, keys }) }, file, log)
  await follower.step()
  expect(file.readStartTime()).toBeUndefined()
  const before = Date.now()
  await followed(follower)
  expect(file.readStartTime()).toBeGreaterThanOrEqual(before)
})

test('what a lost master had given out last is cut off, and what comes in its place is there once', async () => {
  const push = await agent('leaf01')
  const other = await agent('leaf02')
  await push(put(1500))
  const follower = new LogConsumer({ get: async () => ({ redis: store.admin, keys }) }, file, log)
  await followed(follower)
  const kept = await push(put(1600))
  await later()
  const lost = await push(put(1700))
  await followed(follower)
  expect(await mtusAt(lost)).toEqual(['leaf01 swp1 1700'])
  // As the new master has it: without the last entry, of which nobody was told that it is safe.
  await store.admin.xdel(keys.log, await newest())
  const instead = await other(put(1400))
  await followed(follower)
  expect(said.at(-1)).toMatch(/^the log has another source now: its last 1 entr/)
  expect(await mtusAt(kept)).toEqual(['leaf01 swp1 1600'])
  expect(await mtusAt(instead)).toEqual(['leaf01 swp1 1600', 'leaf02 swp1 1400'])
  expect(file.readGaps()).toEqual([])
})

test('of the while that has no times, as the master’s clock was ahead and is set back, nothing is known', async () => {
  const push = await agent('leaf01')
  await push(put(1500))
  const follower = new LogConsumer({ get: async () => ({ redis: store.admin, keys }) }, file, log)
  await followed(follower)
  const right = Date.now()
  const hour = 3_600_000
  await store.admin.call('XSETID', keys.log, `${right + hour}-0`)
  const ahead = await push(put(9000))
  await followed(follower, hour)
  expect(file.readGaps()).toEqual([])
  await later()
  // The next entry has no other time than the one before it.
  expect(await push(put(1600))).toBe(ahead)
  await followed(follower)
  await later()
  await followed(follower)
  expect(file.readGaps()).toMatchObject([{ until: ahead + 1, why: expect.stringContaining('set back') }])
  expect(file.readGaps()[0]!.from).toBeLessThanOrEqual(right)
  expect((await new SnapshotReader(file, Date.now()).health()).past?.gap).toBeDefined()
  expect(await mtusAt(ahead)).toEqual(['leaf01 swp1 1600'])
})

test('a clock that was set right long ago makes nothing of then unknown when it is set back', () => {
  const clock = new ClockStepDetector()
  const [minute, week] = [60_000, 604_800_000]
  clock.observe(0, 0, 0)
  // It was behind by a minute, and is set right.
  clock.observe(minute + 1000, 0, 1000)
  clock.observe(week, week - 1000, week - minute)
  const back = week - 20_000
  expect(clock.observe(back, week, week - minute + 1000)).toMatchObject({ from: back, until: week + 1 })
})

test('where the log reaches no further back, the gap is known and the rest goes on', async () => {
  const push = await agent('leaf01')
  await push(put(1500))
  const follower = new LogConsumer({ get: async () => ({ redis: store.admin, keys }) }, file, log)
  await followed(follower)
  const before = file.readCheckpoint()!.until
  await later()
  for (const mtu of [1600, 1700, 1800]) await push(put(mtu))
  await store.admin.xtrim(keys.log, 'MAXLEN', 1)
  await followed(follower)
  const [gap] = file.readGaps()
  expect(gap).toMatchObject({ why: 'the log reached no further back' })
  expect(gap!.from).toBeGreaterThanOrEqual(before)
  expect(await mtusAt(gap!.from)).toEqual(['leaf01 swp1 1500'])
  expect(await mtusAt(gap!.until)).toEqual(['leaf01 swp1 1800'])
})

test('a restore is a change: the past before it stays', async () => {
  const push = await agent('leaf01')
  const before = await push(put(1500))
  const follower = new LogConsumer({ get: async () => ({ redis: store.admin, keys }) }, file, log)
  await followed(follower)
  const begun = Math.max(file.readStartTime()!, before)
  await later()
  await store.admin.hset(
    keys.state('link', 'leaf01'),
    'swp1',
    `${Date.now()} 1 {"interface":"swp1","mtu":1234}`,
  )
  await store.admin.del(keys.log)
  await store.admin.hset(keys.cluster, 'restored', 'id 1 a.gz')
  await followed(follower)
  expect(await mtusAt(begun)).toEqual(['leaf01 swp1 1500'])
  expect(await mtusAt(file.readCheckpoint()!.until)).toEqual(['leaf01 swp1 1234'])
  expect(file.readGaps().map(({ why }) => why)).toEqual(['a backup was restored'])
})

test('where the newest piece of a table is damaged, the rest stays, and it goes on with the rows of now', async () => {
  const [push, other] = [await agent('leaf01'), await agent('leaf02')]
  await push(put(1500), put(1500, 'swp2'))
  await other(put(1400))
  const follower = new LogConsumer({ get: async () => ({ redis: store.admin, keys }) }, file, log)
  await followed(follower)
  const begun = file.readStartTime()!
  await later()
  await push(put(9000))
  const unread = await other(put(1300))
  await later()
  await other(put(1400))
  const { id } = file.readChunksAfterId(0, 1e6).find(({ host }) => host === 'leaf01')!
  spoil(file, id)
  removeCorruptChunk(file, id, log)
  await followed(follower)
  const now = file.readCheckpoint()!.until
  expect((await mtusAt(now)).sort()).toEqual(['leaf01 swp1 9000', 'leaf01 swp2 1500', 'leaf02 swp1 1400'])
  expect(await mtusAt(begun)).toEqual(['leaf02 swp1 1400'])
  expect(await mtusAt(unread)).toContain('leaf02 swp1 1300')
  const damaged = async (at: number) =>
    (await new SnapshotReader(file, at).agents()).map(({ info }) => Object.keys(info.unreadable ?? {}))
  expect([await damaged(begun), await damaged(now)]).toEqual([
    [['link'], []],
    [[], []],
  ])
})

test('a server that joins a cluster does not take what it kept before for the past of that', async () => {
  const push = await agent('leaf01')
  await push(put(1500))
  await followed(new LogConsumer({ get: async () => ({ redis: store.admin, keys }) }, file, log))
  const joined = buildStoreKeys('nq:another:')
  await store.admin.hset(joined.cluster, 'marker-time', Date.now())
  const error = await new LogConsumer({ get: async () => ({ redis: store.admin, keys: joined }) }, file, log)
    .step()
    .catch((error: unknown) => error)
  expect(isUnusableFileError(error)).toBe(true)
  expect(String(error)).toContain('it is of the cluster in which this server was before')
})

test('a full disk is an error: what is known stays right, and the rest comes once there is room', async () => {
  const disk = mkdtempSync(join(tmpdir(), 'past-disk-'))
  onTestFinished(() => rmSync(disk, { recursive: true }))
  mountSmallDisk(disk, '2m')
  const path = join(disk, 'history.db')
  const opened = () => {
    file.close()
    file = openHistory(path, log)
    return new LogConsumer({ get: async () => ({ redis: store.admin, keys }) }, file, log)
  }
  const push = await agent('leaf01')
  await push(put(1500))
  let follower = opened()
  await followed(follower)
  const begun = file.readStartTime()!
  const ballast = join(disk, 'ballast')
  expect(() => writeFileSync(ballast, Buffer.alloc(4 * 2 ** 20))).toThrow('ENOSPC')
  await later()
  const lines = Array.from({ length: 400 }, (_, i) => put(9000, `swp${i + 1}`))
  const changed = await push(...lines)
  await mark()
  // Also where it is started anew meanwhile: the file is not taken for a damaged one.
  for (const round of [1, 2]) {
    await expect(follower.step()).rejects.toThrow('database or disk is full')
    expect(await mtusAt(begun)).toEqual(['leaf01 swp1 1500'])
    expect((await new SnapshotReader(file, changed).health()).markerTime).toBeLessThan(changed)
    if (round === 1) follower = opened()
  }
  expect(existsSync(toQuarantinePath(path))).toBe(false)
  rmSync(ballast)
  await followed(follower)
  expect(await mtusAt(begun)).toEqual(['leaf01 swp1 1500'])
  expect(await mtusAt(changed)).toHaveLength(400)
  expect((await new SnapshotReader(file, changed).health()).markerTime).toBe(changed)
})
