import { spawnSync } from 'node:child_process'
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { expect, onTestFinished, test } from 'vitest'
import { HistoryDaemon } from '../../../src/app/netq-history.ts'
import { ShutdownHooks } from '../../../src/base/platform/daemon/shutdown-hooks.ts'
import type { InstallPaths } from '../../../src/base/platform/paths.ts'
import { ChunkScrubber } from '../../../src/history/maintenance/chunk-scrubber.ts'
import { readStateAt } from '../../../src/history/read/point-in-time-reader.ts'
import { toQuarantinePath } from '../../../src/history/storage/corruption-recovery.ts'
import { HistoryDb } from '../../../src/history/storage/history-db.ts'
import { migrateHistory } from '../../../src/history/storage/migration.ts'
import { probeFormatVersion } from '../../../src/history/storage/sqlite.ts'
import { LocalHistory } from '../../../src/query/core/time-range.ts'
import {
  createLog,
  createRoot,
  expectScenarioHistory,
  installHistory,
} from '../../support/format-fixtures.ts'
import { END_MS, replayLinks } from '../../support/history-scenario.ts'
import { mountSmallDisk } from '../../support/small-disk.ts'

const systemd = { ready: async () => {}, alive: () => {}, stopping: () => {} }

function createDaemon(paths: InstallPaths, log = createLog()): HistoryDaemon {
  const daemon = new HistoryDaemon({
    paths,
    address: undefined,
    log,
    systemd: systemd,
    shutdownHooks: new ShutdownHooks(),
  })
  onTestFinished(() => daemon.stop())
  return daemon
}

function execute(path: string, sql: string): void {
  const database = new DatabaseSync(path)
  database.exec(sql)
  database.close()
}

function openLocalHistory(path: string): LocalHistory {
  const history = new LocalHistory(path, 'ts01')
  onTestFinished(() => history.close())
  return history
}

const errorWith = (code: string, found: number) =>
  expect.objectContaining({ reason: { code, facts: { found, supported: 2 } } })

test('netq-history migrates version 1 when it starts, and queries are refused until then', async () => {
  const paths = createRoot()
  installHistory(paths.history, 1)
  const history = openLocalHistory(paths.history)
  expect(() => history.openAt(END_MS, END_MS)).toThrow(errorWith('history-not-migrated', 1))
  const log = createLog()
  await createDaemon(paths, log).start()
  expect(log.lines).toContain(`migrated ${paths.history} to format version 2`)
  expect(existsSync(toQuarantinePath(paths.history))).toBe(false)
  expect(history.readUsage(END_MS).retentionDays).toBe(7)
  expectScenarioHistory(paths.history)
})

test('a migration that is killed leaves version 1, and the next one completes', async () => {
  const { history } = createRoot()
  installHistory(history, 1)
  const child = spawnSync(process.execPath, [join(import.meta.dirname, 'migration-child.ts'), history, '3'])
  expect(child.signal).toBe('SIGKILL')
  expect(probeFormatVersion(history)).toBe(1)
  await migrateHistory(history, createLog(), systemd)
  expectScenarioHistory(history)
})

test('a migration on a full disk changes nothing, and completes once there is space', async () => {
  const { history } = createRoot()
  mkdirSync(dirname(history), { recursive: true })
  mountSmallDisk(dirname(history), '512k')
  installHistory(history, 1)
  const before = readFileSync(history)
  // An open reader keeps the shared-memory file allocated, so only the WAL runs out of space.
  const reader = new DatabaseSync(history, { readOnly: true })
  onTestFinished(() => reader.close())
  reader.exec('pragma user_version')
  const filler = join(dirname(history), 'filler')
  expect(() => writeFileSync(filler, Buffer.alloc(2 ** 20))).toThrow(/ENOSPC/)
  await expect(migrateHistory(history, createLog(), systemd)).rejects.toThrow(
    /could not be migrated from format version 1 to 2: .*full.*Nothing was changed/,
  )
  expect(readFileSync(history).equals(before)).toBe(true)
  rmSync(filler)
  await migrateHistory(history, createLog(), systemd)
  expectScenarioHistory(history)
})

test('a corrupt chunk of version 1 is reported and becomes a gap; the rest is migrated', async () => {
  const { history } = createRoot()
  installHistory(history, 1)
  execute(history, "update piece set bytes = zeroblob(40) where host = 'leaf02'")
  const log = createLog()
  await migrateHistory(history, log, systemd)
  expect(log.lines.join('\n')).toContain('1 corrupt chunk of the history could not be converted')
  const db = new HistoryDb(history)
  onTestFinished(() => db.close())
  new ChunkScrubber(log).step(db)
  expect(db.metadata.readCorruptRanges()).toMatchObject([{ host: 'leaf02', table: 'link' }])
  expect(readStateAt(db, 'leaf01', 'link', END_MS)).toEqual(replayLinks('leaf01', END_MS))
})

test('a truncated database of version 1 is quarantined like any corrupt one', async () => {
  const paths = createRoot()
  installHistory(paths.history, 1)
  truncateSync(paths.history, 20_480)
  await createDaemon(paths).start()
  expect(existsSync(toQuarantinePath(paths.history))).toBe(true)
  expect(probeFormatVersion(paths.history)).toBe(2)
})

test.each([
  ['in WAL mode', ''],
  ['in another journal mode', 'pragma journal_mode = delete'],
  [
    'with a schema that this SQLite cannot parse',
    "pragma writable_schema = on; update sqlite_schema set sql = 'create table gap of later' where name = 'gap'",
  ],
])('a newer database %s is refused and not modified', async (_, sql) => {
  const paths = createRoot()
  installHistory(paths.history, 2)
  const database = new DatabaseSync(paths.history, { defensive: false })
  database.exec(`pragma user_version = 3; ${sql}`)
  database.close()
  const before = readFileSync(paths.history)
  await expect(createDaemon(paths).start()).rejects.toThrow(
    `${paths.history} has format version 3, and this release of netq reads up to version 2. Nothing was changed`,
  )
  expect(() => openLocalHistory(paths.history).openAt(END_MS, END_MS)).toThrow(
    errorWith('history-format-newer', 3),
  )
  expect(readFileSync(paths.history).equals(before)).toBe(true)
  expect(existsSync(toQuarantinePath(paths.history))).toBe(false)
})

test('the WAL of a newer database whose writer crashed is not checkpointed', async () => {
  const source = createRoot()
  const paths = createRoot()
  installHistory(source.history, 2)
  const writer = new DatabaseSync(source.history)
  writer.exec('pragma user_version = 3')
  mkdirSync(dirname(paths.history), { recursive: true })
  for (const suffix of ['', '-wal']) copyFileSync(source.history + suffix, paths.history + suffix)
  writer.close()
  const read = () => ['', '-wal'].map((suffix) => readFileSync(paths.history + suffix, 'base64'))
  const before = read()
  await expect(createDaemon(paths).start()).rejects.toThrow('has format version 3')
  expect(read()).toEqual(before)
})

test('a reader notices that a later release has migrated the database it has open', () => {
  const { history } = createRoot()
  installHistory(history, 2)
  const past = openLocalHistory(history)
  expect(past.readUsage(END_MS).retentionDays).toBe(7)
  execute(history, 'pragma user_version = 3')
  expect(() => past.readUsage(END_MS)).toThrow(errorWith('history-format-newer', 3))
})
