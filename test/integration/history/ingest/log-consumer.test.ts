import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Redis } from 'ioredis'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { ChangeLogConsumer } from '../../../../src/history/ingest/log-consumer.ts'
import { removeCorruptChunk } from '../../../../src/history/maintenance/chunk-scrubber.ts'
import { forEachTransition, type RowTransition } from '../../../../src/history/read/change-scan.ts'
import { PointInTimeReader } from '../../../../src/history/read/point-in-time-reader.ts'
import {
  isUnusableFileError,
  openHistory,
  toQuarantinePath,
} from '../../../../src/history/storage/corruption-recovery.ts'
import { HistoryDb } from '../../../../src/history/storage/history-db.ts'
import { batchLineEncoders } from '../../../../src/protocol/core/batch.ts'
import { parseEntryTime } from '../../../../src/protocol/core/entry-id.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { AGENT_SECRET } from '../../../support/acceptance.ts'
import { encodeHeartbeat } from '../../../support/heartbeat.ts'
import { corruptChunk } from '../../../support/history/backfill.ts'
import { polledDevice } from '../../../support/query/fake-reader.ts'
import { startStore } from '../../../support/redis.ts'
import { mountSmallDisk } from '../../../support/small-disk.ts'

let store: Awaited<ReturnType<typeof startStore>>
let network: Redis
let keys: ReturnType<typeof buildStoreKeys>
let directory: string
let db: HistoryDb
const logged: string[] = []
const record = (text: string) => void logged.push(text)
const log = { info: record, warning: record, error: record, debug: record }

beforeEach(async () => {
  store = await startStore()
  network = await store.as()
  keys = buildStoreKeys(store.secrets.prefix)
  directory = mkdtempSync(join(tmpdir(), 'history-'))
  db = new HistoryDb(join(directory, 'history.db'))
  logged.length = 0
  await writeHeartbeat()
})
afterEach(async () => {
  db.close()
  rmSync(directory, { recursive: true, force: true })
  await store.stop()
})

/** Writes the master heartbeat as cts-auth does. */
const writeHeartbeat = () => store.admin.hset(keys.cluster, 'marker-time', Date.now(), 'writable-since', 1)

const readNewestId = async () => (await store.admin.xrevrange(keys.log, '+', '-', 'COUNT', 1))[0]![0]

async function registerAgent(host: string) {
  await network.call('FCALL', 'netq_hello', 0, host, 'aa', 'bb', Date.now(), AGENT_SECRET)
  let seq = 0
  return async (...lines: string[]) => {
    const batch = [seq, ++seq, Date.now(), '', lines.join('\n')]
    expect((await network.call('FCALL', 'netq_push', 0, host, 'bb', ...batch)) as string[]).toContain('OK')
    return parseEntryTime(await readNewestId())
  }
}
const put = (mtu: number, name = 'swp1') =>
  batchLineEncoders.put('link', name, `{"interface":"${name}","mtu":${mtu}}`)

async function catchUp(consumer: ChangeLogConsumer): Promise<void> {
  await writeHeartbeat()
  while ((await consumer.step()) === 0);
}
const readMtusAt = async (at: number) => {
  const [rows = []] = await new PointInTimeReader(db, at).rows(['link'], ['leaf01', 'leaf02'])
  return rows.map(({ hostname, row }) => `${hostname} ${row.interface} ${row.mtu}`)
}
/** Ensures that the next change gets a later timestamp. */
const waitForNextMs = async () => {
  const now = Date.now()
  while (Date.now() <= now + 1) await new Promise((resolve) => setImmediate(resolve))
}

test('records the initial rows and every later change', async () => {
  const push = await registerAgent('leaf01')
  await push(put(1500), put(1500, 'swp2'))
  const consumer = new ChangeLogConsumer({ get: async () => ({ redis: store.admin, keys }) }, db, log)
  await catchUp(consumer)
  const startMs = db.metadata.readStartTime()!
  await waitForNextMs()
  const first = await push(put(9000))
  await waitForNextMs()
  const second = await push(batchLineEncoders.delete('link', 'swp2'))
  await catchUp(consumer)
  expect(await readMtusAt(startMs)).toEqual(['leaf01 swp1 1500', 'leaf01 swp2 1500'])
  expect(await readMtusAt(first)).toEqual(['leaf01 swp1 9000', 'leaf01 swp2 1500'])
  expect(await readMtusAt(second)).toEqual(['leaf01 swp1 9000'])
  const [known] = await new PointInTimeReader(db, second).agents()
  expect(known).toMatchObject({ hostname: 'leaf01', seen: second })
})

test('records observations of servers without listing them as hosts', async () => {
  const observe = (status: string) => {
    const row = JSON.stringify({ status })
    return store.admin.call('FCALL', 'netq_observe', 0, 'cluster', '10.0.0.6', 'server 10.0.0.6', row)
  }
  await observe('ok')
  const consumer = new ChangeLogConsumer({ get: async () => ({ redis: store.admin, keys }) }, db, log)
  await catchUp(consumer)
  await waitForNextMs()
  await observe('down')
  await catchUp(consumer)
  const changes: RowTransition[] = []
  const span = { from: db.metadata.readStartTime()!, to: Date.now() }
  for (const host of db.listServerNames())
    forEachTransition(db, host, ['cluster'], span, (change) => changes.push(change))
  expect(changes).toMatchObject([{ before: '{"status":"ok"}', after: '{"status":"down"}' }])
  expect(db.agents.listHostsBetween(0, Date.now())).toEqual([])
})

test('a new server has no history from before its first heartbeat', async () => {
  await store.admin.hdel(keys.cluster, 'marker-time')
  const consumer = new ChangeLogConsumer({ get: async () => ({ redis: store.admin, keys }) }, db, log)
  await consumer.step()
  expect(db.metadata.readStartTime()).toBeUndefined()
  const before = Date.now()
  await catchUp(consumer)
  expect(db.metadata.readStartTime()).toBeGreaterThanOrEqual(before)
})

test('discards entries lost in a failover, and records their replacements once', async () => {
  const push = await registerAgent('leaf01')
  const other = await registerAgent('leaf02')
  await push(put(1500))
  const consumer = new ChangeLogConsumer({ get: async () => ({ redis: store.admin, keys }) }, db, log)
  await catchUp(consumer)
  const kept = await push(put(1600))
  await waitForNextMs()
  const lost = await push(put(1700))
  await catchUp(consumer)
  expect(await readMtusAt(lost)).toEqual(['leaf01 swp1 1700'])
  // Simulate the new master's log, which lacks the last, unacknowledged entry.
  await store.admin.xdel(keys.log, await readNewestId())
  const instead = await other(put(1400))
  await catchUp(consumer)
  expect(logged.at(-1)).toMatch(/^the change log diverged after a failover; discarded the last 1 entr/)
  expect(await readMtusAt(kept)).toEqual(['leaf01 swp1 1600'])
  expect(await readMtusAt(instead)).toEqual(['leaf01 swp1 1600', 'leaf02 swp1 1400'])
  expect(db.metadata.readGaps()).toEqual([])
})

test("the old master's last heartbeat, read after the new master's entries, is no step of the clock", async () => {
  const push = await registerAgent('leaf01')
  const consumer = new ChangeLogConsumer({ get: async () => ({ redis: store.admin, keys }) }, db, log)
  const lostAt = Date.now() - 7000
  await store.admin.hset(keys.cluster, 'marker-time', lostAt - 1000)
  await consumer.step()
  db.metadata.setCheckpoint({ ...db.metadata.readCheckpoint()!, until: lostAt })
  await consumer.step()
  const pushedAt = await push(put(9000))
  await consumer.step()
  await store.admin.hset(keys.cluster, 'marker-time', lostAt)
  await consumer.step()
  await catchUp(consumer)
  expect(db.metadata.readGaps()).toEqual([])
  expect(parseEntryTime(db.readNewestEntries(1)[0]!.id)).toBe(pushedAt)
})

test('records a gap and continues when the log was trimmed', async () => {
  const push = await registerAgent('leaf01')
  await push(put(1500))
  const consumer = new ChangeLogConsumer({ get: async () => ({ redis: store.admin, keys }) }, db, log)
  await catchUp(consumer)
  const before = db.metadata.readCheckpoint()!.until
  await waitForNextMs()
  for (const mtu of [1600, 1700, 1800]) await push(put(mtu))
  await store.admin.xtrim(keys.log, 'MAXLEN', 1)
  await catchUp(consumer)
  const [gap] = db.metadata.readGaps()
  expect(gap).toMatchObject({ why: 'the change log was trimmed before it could be read' })
  expect(gap!.from).toBeGreaterThanOrEqual(before)
  expect(await readMtusAt(gap!.from)).toEqual(['leaf01 swp1 1500'])
  expect(await readMtusAt(gap!.until)).toEqual(['leaf01 swp1 1800'])
})

test('retains the history from before a restore', async () => {
  const push = await registerAgent('leaf01')
  const before = await push(put(1500))
  const consumer = new ChangeLogConsumer({ get: async () => ({ redis: store.admin, keys }) }, db, log)
  await catchUp(consumer)
  const startMs = Math.max(db.metadata.readStartTime()!, before)
  await waitForNextMs()
  await store.admin.hset(
    keys.state('link', 'leaf01'),
    'swp1',
    `${Date.now()} 1 {"interface":"swp1","mtu":1234}`,
  )
  await store.admin.del(keys.log)
  await store.admin.hset(keys.cluster, 'restored', 'id 1 a.gz')
  await catchUp(consumer)
  expect(await readMtusAt(startMs)).toEqual(['leaf01 swp1 1500'])
  expect(await readMtusAt(db.metadata.readCheckpoint()!.until)).toEqual(['leaf01 swp1 1234'])
  expect(db.metadata.readGaps().map(({ why }) => why)).toEqual(['a backup was restored'])
})

test('a restore between two heartbeats does not replace the history since the first', async () => {
  const push = await registerAgent('leaf01')
  await push(put(1500))
  const consumer = new ChangeLogConsumer({ get: async () => ({ redis: store.admin, keys }) }, db, log)
  await catchUp(consumer)
  await waitForNextMs()
  const changedAt = await push(put(9000))
  while ((await consumer.step()) === 0);
  await waitForNextMs()
  const restoredAt = Date.now()
  await store.admin.hset(keys.state('link', 'leaf01'), 'swp1', '1 1 {"interface":"swp1","mtu":1234}')
  await store.admin.del(keys.log)
  await store.admin.hset(keys.cluster, 'restored', `id ${restoredAt} a.gz`)
  while ((await consumer.step()) === 0);
  expect(await readMtusAt(changedAt)).toEqual(['leaf01 swp1 9000'])
  expect(await readMtusAt(restoredAt)).toEqual(['leaf01 swp1 1234'])
  expect(db.metadata.readGaps()).toMatchObject([{ from: changedAt, until: restoredAt }])
})

test('a restore in the middle of a step keeps the history since the backup', async () => {
  const push = await registerAgent('leaf01')
  const consumer = new ChangeLogConsumer({ get: async () => ({ redis: store.admin, keys }) }, db, log)
  await catchUp(consumer)
  await waitForNextMs()
  await push(put(1500))
  const saved = [keys.log, keys.state('link', 'leaf01')]
  for (const key of saved) await store.admin.copy(key, `${key} saved`)
  await waitForNextMs()
  const changedAt = await push(put(9000))
  await waitForNextMs()
  await catchUp(consumer)
  const hmget = store.admin.hmget.bind(store.admin)
  vi.spyOn(store.admin, 'hmget').mockImplementationOnce(async (...args) => {
    const beforeRestore = await hmget(...args)
    for (const key of saved) await store.admin.rename(`${key} saved`, key)
    await store.admin.hset(keys.cluster, 'restored', `id ${Date.now()} a.gz`)
    return beforeRestore
  })
  await catchUp(consumer)
  expect(await readMtusAt(changedAt)).toEqual(['leaf01 swp1 9000'])
  expect(await readMtusAt(db.metadata.readCheckpoint()!.until)).toEqual(['leaf01 swp1 1500'])
})

test('takes a new baseline when the newest chunk of a table is corrupt, and retains the rest', async () => {
  const push = await registerAgent('leaf01')
  const other = await registerAgent('leaf02')
  await push(put(1500), put(1500, 'swp2'))
  await other(put(1400))
  const consumer = new ChangeLogConsumer({ get: async () => ({ redis: store.admin, keys }) }, db, log)
  await catchUp(consumer)
  const startMs = db.metadata.readStartTime()!
  await waitForNextMs()
  await push(put(9000))
  const unread = await other(put(1300))
  await waitForNextMs()
  await other(put(1400))
  const { id } = db.readChunksAfterId(0, 1e6).find(({ host }) => host === 'leaf01')!
  corruptChunk(db, id)
  removeCorruptChunk(db, id, log)
  await catchUp(consumer)
  const now = db.metadata.readCheckpoint()!.until
  expect((await readMtusAt(now)).sort()).toEqual(['leaf01 swp1 9000', 'leaf01 swp2 1500', 'leaf02 swp1 1400'])
  expect(await readMtusAt(startMs)).toEqual(['leaf02 swp1 1400'])
  expect(await readMtusAt(unread)).toContain('leaf02 swp1 1300')
  const listUnreadable = async (at: number) =>
    (await new PointInTimeReader(db, at).agents()).map(({ info }) => Object.keys(info.unreadable ?? {}))
  expect([await listUnreadable(startMs), await listUnreadable(now)]).toEqual([
    [['link'], []],
    [[], []],
  ])
})

test('rejects the history of a previous cluster after joining another', async () => {
  const push = await registerAgent('leaf01')
  await push(put(1500))
  await catchUp(new ChangeLogConsumer({ get: async () => ({ redis: store.admin, keys }) }, db, log))
  const joined = buildStoreKeys('nq:another:')
  await store.admin.hset(joined.cluster, 'marker-time', Date.now())
  const error = await new ChangeLogConsumer(
    { get: async () => ({ redis: store.admin, keys: joined }) },
    db,
    log,
  )
    .step()
    .catch((error: unknown) => error)
  expect(isUnusableFileError(error)).toBe(true)
  expect(String(error)).toContain("it belongs to this server's previous cluster")
})

test('on a full disk, fails without corrupting the history and catches up once there is space', async () => {
  const disk = mkdtempSync(join(tmpdir(), 'history-disk-'))
  onTestFinished(() => rmSync(disk, { recursive: true }))
  mountSmallDisk(disk, '2m')
  const path = join(disk, 'history.db')
  const reopen = () => {
    db.close()
    db = openHistory(path, log)
    return new ChangeLogConsumer({ get: async () => ({ redis: store.admin, keys }) }, db, log)
  }
  const push = await registerAgent('leaf01')
  await push(put(1500))
  let consumer = reopen()
  await catchUp(consumer)
  const startMs = db.metadata.readStartTime()!
  const ballast = join(disk, 'ballast')
  expect(() => writeFileSync(ballast, Buffer.alloc(4 * 2 ** 20))).toThrow('ENOSPC')
  await waitForNextMs()
  const lines = Array.from({ length: 400 }, (_, i) => put(9000, `swp${i + 1}`))
  const changed = await push(...lines)
  await writeHeartbeat()
  // The second round restarts: a full disk must not be mistaken for corruption.
  for (const round of [1, 2]) {
    await expect(consumer.step()).rejects.toThrow('database or disk is full')
    expect(await readMtusAt(startMs)).toEqual(['leaf01 swp1 1500'])
    expect((await new PointInTimeReader(db, changed).health()).markerTime).toBeLessThan(changed)
    if (round === 1) consumer = reopen()
  }
  expect(existsSync(toQuarantinePath(path))).toBe(false)
  rmSync(ballast)
  await catchUp(consumer)
  expect(await readMtusAt(startMs)).toEqual(['leaf01 swp1 1500'])
  expect(await readMtusAt(changed)).toHaveLength(400)
  expect((await new PointInTimeReader(db, changed).health()).markerTime).toBe(changed)
})

test('records the state of a polled device as soon as the notifier logs it', async () => {
  await (await registerAgent('leaf01'))(put(1500))
  const consumer = new ChangeLogConsumer({ get: async () => ({ redis: store.admin, keys }) }, db, log)
  await catchUp(consumer)
  const { info } = polledDevice('leaf01', { state: 'unreachable' }, {}, ['bgp'])
  await network.call('FCALL', 'netq_beat', 0, 'leaf01', 'bb', Date.now(), encodeHeartbeat(info))
  const row = '{"status":"Rotten","device":"unreachable"}'
  await store.admin.call('FCALL', 'netq_observe', 0, 'agent', 'leaf01', 'leaf01', row)
  await catchUp(consumer)
  expect(await new PointInTimeReader(db, Date.now()).agents()).toMatchObject([
    { info: { device: { state: 'unreachable' }, notProvided: ['bgp'] } },
  ])
})
