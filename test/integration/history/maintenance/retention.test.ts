import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { existsSync, mkdirSync, mkdtempSync, rmSync, statfsSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import {
  PLACEHOLDER_AGENT_STATUS,
  recordHostMembership,
} from '../../../../src/history/ingest/agent-status-recorder.ts'
import { compactHostLog } from '../../../../src/history/ingest/compactor.ts'
import {
  computeFairQuota,
  enforceSizeLimit,
  pruneLargestHosts,
  readUsedBytes,
} from '../../../../src/history/maintenance/size-retention.ts'
import { enforceRetention, pruneBefore } from '../../../../src/history/maintenance/time-retention.ts'
import {
  PointInTimeReader,
  readPrunedHistory,
  readStateAt,
} from '../../../../src/history/read/point-in-time-reader.ts'
import { decodeChunk, encodeChunk } from '../../../../src/history/storage/chunk.ts'
import { openHistory, toQuarantinePath } from '../../../../src/history/storage/corruption-recovery.ts'
import { HistoryDb } from '../../../../src/history/storage/history-db.ts'
import type { LimitOverrides } from '../../../../src/protocol/values/limits.ts'
import { mountSmallDisk } from '../../../support/small-disk.ts'

const DAY_MS = 86_400_000
let directory: string
let db: HistoryDb
const logged: string[] = []
const record = (text: string) => void logged.push(text)
const log = { info: record, warning: record, error: record, debug: record }
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'history-'))
  db = new HistoryDb(join(directory, 'history.db'))
  logged.length = 0
})
afterEach(() => {
  db.close()
  rmSync(directory, { recursive: true, force: true })
})

let seq = 0
function append(ms: number, host: string, text: string): void {
  const entry = { id: `${ms}-${++seq}`, host, seq, changed: ms, text }
  db.appendEntry(entry)
  recordHostMembership(db, [entry])
}
const put = (value: string, table = 'link') => `P\t${table}\tswp1\t{"interface":"${value}"}`
const countChunks = () => Number(db.sql.all('select count(*) as n from piece')[0]!.n)

test('prunes only the noisy host, and reports it', async () => {
  db.metadata.setStartTime(1)
  for (const host of ['leaf01', 'leaf02'])
    for (let ms = 1; ms <= 20; ms++) append(ms * 100, host, put(`${ms}`))
  for (let ms = 1; ms <= 2000; ms++) append(ms, 'noisy', put(randomBytes(500).toString('hex')))
  for (const host of ['leaf01', 'leaf02', 'noisy']) compactHostLog(db, host, 5000)
  const valueAt = (host: string, ms: number) => readStateAt(db, host, 'link', ms).get('swp1')?.row
  const last = valueAt('noisy', 2000)
  pruneLargestHosts(db, 600_000, log)
  expect(logged).toEqual(['history size limit reached; pruned the oldest data of noisy'])
  for (const host of ['leaf01', 'leaf02'])
    for (const ms of [1, 10, 20]) expect(valueAt(host, ms * 100)).toBe(`{"interface":"${ms}"}`)
  expect(valueAt('noisy', 2000)).toBe(last)
  const unknownAt = async (ms: number) => {
    const agents = await new PointInTimeReader(db, ms).agents()
    return agents.filter(({ info }) => info.unreadable?.link).map(({ hostname }) => hostname)
  }
  expect(await unknownAt(150)).toEqual(['noisy'])
  expect(await unknownAt(2000)).toEqual([])
  expect([...readPrunedHistory(db, 100).hosts]).toEqual([
    ['noisy', expect.stringMatching(/^history of noisy before .* was pruned \(size limit reached; /)],
  ])
  expect(readUsedBytes(db)).toBeLessThan(700_000)
})

test('prunes all but the current state when other files fill the disk, and logs it once', () => {
  const disk = mkdtempSync(join(tmpdir(), 'disk-'))
  onTestFinished(() => rmSync(disk, { recursive: true }))
  mountSmallDisk(disk, '200m')
  const path = join(disk, 'history.db')
  db.close()
  db = new HistoryDb(path)
  db.metadata.setStartTime(1)
  for (let ms = 1; ms <= 2000; ms++) append(ms, 'leaf01', put(randomBytes(500).toString('hex')))
  compactHostLog(db, 'leaf01', 5000)
  const now = readStateAt(db, 'leaf01', 'link', 2000)
  enforceSizeLimit(db, path, log)
  expect(countChunks()).toBeGreaterThan(1)
  const { bavail, bsize } = statfsSync(disk)
  execFileSync('fallocate', ['--length', String(bavail * bsize - 4e6), join(disk, 'image')])
  enforceSizeLimit(db, path, log)
  enforceSizeLimit(db, path, log)
  expect(countChunks()).toBe(1)
  expect(logged).toHaveLength(1)
  expect(readStateAt(db, 'leaf01', 'link', 2000)).toEqual(now)
  db.metadata.setHostCutoff('leaf01', 1)
  expect([...readPrunedHistory(db, 100).hosts.keys()]).toEqual(['leaf01'])
})

test('stores no unknown tables, and removes decommissioned hosts entirely', () => {
  for (let i = 0; i < 200; i++) append(i + 1, 'leaf01', put('x', `unknown-${i}`))
  for (let i = 0; i < 50; i++) {
    append(300, `host${i}`, put('x'))
    append(400, `host${i}`, 'X\tdecommissioned')
    compactHostLog(db, `host${i}`, 500)
  }
  compactHostLog(db, 'leaf01', 500)
  expect(countChunks()).toBe(50)
  pruneBefore(db, 1000)
  expect(countChunks()).toBe(0)
  expect([...db.agents.readAllAt(2000).keys()]).toEqual(['leaf01'])
})

test('a clock glitch prunes at most one hour', () => {
  db.metadata.setStartTime(DAY_MS)
  enforceRetention(db, {}, 1000 * DAY_MS)
  const begin = DAY_MS + 3_600_000
  expect(db.metadata.readStartTime()).toBe(begin)
  enforceRetention(db, {}, 3 * DAY_MS)
  expect(db.metadata.readStartTime()).toBe(begin)
})

/** Stores one chunk per table for each of 20 days. */
function storeDays(tables: readonly string[], row: (day: number) => string): void {
  db.metadata.setStartTime(0)
  db.agents.add('leaf01', 0, JSON.stringify(PLACEHOLDER_AGENT_STATUS))
  for (const table of tables)
    for (let day = 1; day <= 20; day++) {
      const changes = [{ at: day * DAY_MS, changed: 0, key: 'swp1', row: row(day) }]
      db.addChunk({
        host: 'leaf01',
        table,
        ms: day * DAY_MS,
        bytes: encodeChunk({ base: new Map(), changes }),
      })
    }
}

/** Runs retention until it is done: each call prunes at most one hour. */
function runRetention(limits: LimitOverrides): void {
  for (let hour = 0; hour <= 20 * 24; hour++) enforceRetention(db, limits, 20 * DAY_MS)
}

const readDay = (table: string, day: number) =>
  readStateAt(db, 'leaf01', table, day * DAY_MS).get('swp1')?.row

test('applies per-table retention, and reports pruned tables as unreadable', async () => {
  storeDays(['link', 'route', 'bgp'], String)
  runRetention({ 'past-days': '10', 'past-days:route': '2', 'past-days:bgp': '15' })
  expect(db.metadata.readStartTime()).toBe(5 * DAY_MS)
  expect([readDay('bgp', 6), readDay('link', 11), readDay('route', 19)]).toEqual(['6', '11', '19'])
  expect([readDay('bgp', 4), readDay('link', 9), readDay('route', 17)]).toEqual([
    undefined,
    undefined,
    undefined,
  ])
  const unknownOn = async (day: number) => {
    const [agent] = await new PointInTimeReader(db, day * DAY_MS).agents()
    return ['bgp', 'link', 'route'].filter((table) => agent?.info.unreadable?.[table])
  }
  expect(await unknownOn(6)).toEqual(['link', 'route'])
  expect(await unknownOn(12)).toEqual(['route'])
  expect(await unknownOn(19)).toEqual([])
})

test('prunes the oldest chunks of a table that exceeds its size limit', () => {
  const rows = Array.from({ length: 21 }, () => randomBytes(10_000).toString('base64'))
  storeDays(['link', 'route'], (day) => rows[day]!)
  runRetention({ 'past-gigabytes:route': '0.0001' })
  const sizes = new Map(db.readTableSizes().map(({ table, bytes }) => [table, bytes]))
  expect(sizes.get('route')).toBeLessThan(100_000)
  expect(sizes.get('route')).toBeGreaterThan(70_000)
  expect(sizes.get('link')).toBeGreaterThan(200_000)
  expect([readDay('route', 20), readDay('route', 5)]).toEqual([rows[20], undefined])
})

test('gives the unused quota of small hosts to the large ones', () => {
  expect(computeFairQuota([1, 1, 100, 200], 102)).toBe(50)
  expect(computeFairQuota([1, 2], 10)).toBe(Number.POSITIVE_INFINITY)
})

test.each([
  ['a directory', (path: string) => mkdirSync(path)],
  ['not a database', (path: string) => writeFileSync(path, 'x'.repeat(10_000))],
  [
    'truncated',
    (path: string) => {
      const other = new HistoryDb(path)
      other.sql.writeTransaction(() => {
        for (let ms = 1; ms < 2000; ms++)
          other.appendEntry({
            id: `${ms}-1`,
            host: 'leaf01',
            seq: ms,
            changed: ms,
            text: put('x'.repeat(100)),
          })
      })
      other.close()
      truncateSync(path, 10_000)
    },
  ],
])('quarantines a file that is %s, and starts a new history', (_, make) => {
  const path = join(directory, 'other.db')
  make(path)
  const opened = openHistory(path, log)
  expect(opened.metadata.readCheckpoint()).toBeUndefined()
  opened.close()
  expect(existsSync(toQuarantinePath(path))).toBe(true)
  expect(logged[0]).toContain(`moved it to ${toQuarantinePath(path)} and started a new history`)
})

test('replaces long rows so that a chunk stays decodable', () => {
  const changes = ['{}', `{${'\ufffd'.repeat(500)}}`].map((row, at) => ({
    at,
    changed: at,
    key: `swp${at}`,
    row,
  }))
  const rows = (maxBytes: number) =>
    decodeChunk(encodeChunk({ base: new Map(), changes }, maxBytes)).changes.map(({ row }) => row)
  expect(rows(2000)).toEqual(changes.map(({ row }) => row))
  expect(rows(1000)).toEqual(['{}', '?'])
})

test('prunes gradually toward a mistyped size limit', () => {
  // The oldest chunk is the only one of its table, and must stay.
  append(1, 'leaf01', put(randomBytes(50_000).toString('hex'), 'mac'))
  for (let ms = 2; ms <= 5000; ms++) append(ms, 'leaf01', put(randomBytes(100).toString('hex')))
  compactHostLog(db, 'leaf01', 5000)
  const before = countChunks()
  db.metadata.setLimits({ 'past-gigabytes': '0.0001' })
  enforceSizeLimit(db, join(directory, 'history.db'), log)
  expect(countChunks()).toBe(before - 1)
})
