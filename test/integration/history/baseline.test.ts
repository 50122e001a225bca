import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { LocalRestoreStaging, stageBackupForRestore } from '../../../src/cluster/backup/restore-staging.ts'
import { compactHostLog } from '../../../src/history/ingest/compactor.ts'
import { ChangeLogConsumer } from '../../../src/history/ingest/log-consumer.ts'
import { removeCorruptChunk } from '../../../src/history/maintenance/chunk-scrubber.ts'
import { pruneHostBefore } from '../../../src/history/maintenance/size-retention.ts'
import { pruneBefore } from '../../../src/history/maintenance/time-retention.ts'
import { PointInTimeReader } from '../../../src/history/read/point-in-time-reader.ts'
import { HistoryDb } from '../../../src/history/storage/history-db.ts'
import { batchLineEncoders } from '../../../src/protocol/core/batch.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { applyBaselineEdit } from '../../../src/store/settings/baseline.ts'
import { AGENT_SECRET } from '../../support/acceptance.ts'
import { backfillFrom, corruptChunk } from '../../support/history/backfill.ts'
import { startStore } from '../../support/redis.ts'

type Store = Awaited<ReturnType<typeof startStore>>
type Rows = Record<string, string>

const ignore = () => {}
const log = { info: ignore, warning: ignore, error: ignore, debug: ignore }
let store: Store
let revisions = 0

beforeEach(async () => {
  store = await startStore()
})
afterEach(() => store.stop())

const readCurrent = ({ admin, secrets } = store) => admin.hgetall(buildStoreKeys(secrets.prefix).baseline)

/** Returns the present time, which is after all earlier changes and before all later ones. */
async function takeTime(): Promise<number> {
  await delay(2)
  const at = Date.now()
  await delay(2)
  return at
}

/** Returns the whole baseline after the edit, and a time at which it was in effect. */
async function edit(changes: Rows, target = store) {
  const basedOn = (await readCurrent(target)).revision ?? ''
  const rows = Object.entries({ ...changes, revision: `{"n":${++revisions}}` })
  expect(await applyBaselineEdit(target.admin, { basedOn, rows })).toBe(true)
  return { rows: await readCurrent(target), at: await takeTime() }
}

function createHistory() {
  const directory = mkdtempSync(join(tmpdir(), 'history-'))
  const db = new HistoryDb(join(directory, 'history.db'))
  onTestFinished(() => {
    db.close()
    rmSync(directory, { recursive: true })
  })
  const keys = buildStoreKeys(store.secrets.prefix)
  const consumer = new ChangeLogConsumer({ get: async () => ({ redis: store.admin, keys }) }, db, log)
  return {
    db,
    async catchUp() {
      await store.admin.hset(keys.cluster, 'marker-time', Date.now())
      while ((await consumer.step()) === 0);
      return takeTime()
    },
    compact: () => compactHostLog(db, 'cluster', Date.now()),
    readAt: async (at: number) => Object.fromEntries(await new PointInTimeReader(db, at).baseline()),
  }
}

/** By default, more than a chunk of the history holds. */
const createLargeRows = (count = 8): Rows =>
  Object.fromEntries(
    Array.from({ length: count }, (_, i) => [`large ${i}`, `{"text":"${`${i % 10}`.repeat(200_000)}"}`]),
  )

async function restore(backup: Store, id: string): Promise<void> {
  const to = new LocalRestoreStaging(store.admin, store.secrets.prefix, false)
  await stageBackupForRestore({ from: backup.admin, prefix: backup.secrets.prefix, to, id })
  await store.admin.call('FCALL', 'netq_restore', 0, 'swap', id, 'backup.gz')
}

test('a history that starts late has every later baseline, also after compaction, backfill and retention', async () => {
  const early = createHistory()
  const late = createHistory()
  const beforeLearning = await early.catchUp()
  const first = await edit({ a: '{"v":1}', b: '{"v":"é"}' })
  const second = await edit(createLargeRows())
  const start = await late.catchUp()
  const third = await edit({ a: '{"v":2}', b: '' })
  for (const history of [early, late]) await history.catchUp()
  expect(await late.readAt(start)).toEqual(second.rows)
  expect(await late.readAt(third.at)).toEqual(third.rows)

  late.compact()
  // Backfill skips a range of less than a minute.
  early.db.metadata.setStartTime(beforeLearning - 60_000)
  await backfillFrom(late.db, early.db, Date.now())
  for (const history of [early, late]) {
    expect(await history.readAt(beforeLearning)).toEqual({})
    for (const { at, rows } of [first, second, third]) expect(await history.readAt(at)).toEqual(rows)
  }
  pruneBefore(late.db, Date.now())
  expect(await late.readAt(Date.now())).toEqual(third.rows)
})

test('an agent named cluster neither changes the baseline, nor takes it along when it is decommissioned', async () => {
  const history = createHistory()
  await history.catchUp()
  const { rows } = await edit({ a: '{}' })
  const network = await store.as()
  await network.call('FCALL', 'netq_hello', 0, 'cluster', 'aa', 'bb', Date.now(), AGENT_SECRET)
  const lines = [batchLineEncoders.put('baseline', 'b', '{}'), batchLineEncoders.delete('baseline', 'a')]
  const batch = [0, 1, Date.now(), '', lines.join('\n')]
  expect(await network.call('FCALL', 'netq_push', 0, 'cluster', 'bb', ...batch)).toContain('OK')
  expect(await readCurrent()).toEqual(rows)
  for (const each of [history, createHistory()]) expect(await each.readAt(await each.catchUp())).toEqual(rows)

  await store.admin.call('FCALL', 'netq_purge', 0, 'cluster', 'baseline')
  const at = await history.catchUp()
  history.compact()
  pruneBefore(history.db, at)
  expect(await history.readAt(at)).toEqual(rows)
})

test('a restore takes the baseline of the backup, or keeps the current one if the backup has none', async () => {
  const backup = await startStore()
  onTestFinished(() => backup.stop())
  const history = createHistory()
  await history.catchUp()
  const own = await edit({ own: '{}' })
  await history.catchUp()
  await restore(backup, 'without')
  expect(await readCurrent()).toEqual(own.rows)
  expect(await history.readAt(await history.catchUp())).toEqual(own.rows)

  // More than Redis accepts as one argument.
  const saved = await edit(createLargeRows(22), backup)
  await restore(backup, 'with')
  expect(await readCurrent()).toEqual(saved.rows)
  const restoredAt = await history.catchUp()
  const later = await edit({ later: '{}' })
  await history.catchUp()
  history.compact()
  expect(await history.readAt(saved.at)).toEqual(own.rows)
  expect(await history.readAt(restoredAt)).toEqual(saved.rows)
  expect(await history.readAt(later.at)).toEqual(later.rows)
})

test('a baseline that was pruned or is corrupt is an error, not an empty one', async () => {
  const history = createHistory()
  await history.catchUp()
  const first = await edit({ a: '{}' })
  const second = await edit(createLargeRows())
  await history.catchUp()
  history.compact()
  expect(pruneHostBefore(history.db, 'cluster', second.at)).toBe(1)
  await expect(history.readAt(first.at)).rejects.toThrow('pruned')
  expect(await history.readAt(second.at)).toEqual(second.rows)

  const { id } = history.db.readChunksAfterId(0, 1)[0]!
  corruptChunk(history.db, id)
  removeCorruptChunk(history.db, id, log)
  await expect(history.readAt(second.at)).rejects.toThrow('corrupt')
})

test('edits that were made while the history took its snapshot do not hide later ones', async () => {
  const history = createHistory()
  await edit({ a: '{}' })
  const startMs = await history.catchUp()
  await edit(createLargeRows())
  await history.catchUp()
  // As if the snapshot had been completed only now.
  history.db.sql.run('update piece set ms = ? where ms <= ?', await takeTime(), startMs)
  await takeTime()
  const later = await edit({ a: '' })
  await history.catchUp()
  history.compact()
  expect(await history.readAt(later.at)).toEqual(later.rows)
})
