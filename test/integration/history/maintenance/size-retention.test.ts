import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { existsSync, mkdirSync, mkdtempSync, rmSync, statfsSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { PLACEHOLDER_AGENT, recordHostMembership } from '../../../../src/history/ingest/agent-snapshots.ts'
import { compactHost } from '../../../../src/history/ingest/compactor.ts'
import { openHistory, toQuarantinePath } from '../../../../src/history/maintenance/recover.ts'
import {
  computeFairQuota,
  enforceSizeLimit,
  pruneLargestHosts,
  readUsedBytes,
} from '../../../../src/history/maintenance/size-retention.ts'
import { enforceRetention, pruneBefore } from '../../../../src/history/maintenance/time-retention.ts'
import { readPrunedAt, readStateAt, SnapshotReader } from '../../../../src/history/read/snapshot-reader.ts'
import { decodeChunk, encodeChunk } from '../../../../src/history/storage/chunk.ts'
import { HistoryDb } from '../../../../src/history/storage/history-db.ts'
import type { LimitOverrides } from '../../../../src/model/settings/limits.ts'
import { mountSmallDisk } from '../../../support/small-disk.ts'

const DAY_MS = 86_400_000
let folder: string
let file: HistoryDb
const said: string[] = []
const tell = (text: string) => void said.push(text)
const log = { info: tell, warning: tell, error: tell, debug: tell }
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'past-'))
  file = new HistoryDb(join(folder, 'history.db'))
  said.length = 0
})
afterEach(() => {
  file.close()
  rmSync(folder, { recursive: true, force: true })
})

let seq = 0
function happens(ms: number, host: string, text: string): void {
  const entry = { id: `${ms}-${++seq}`, host, seq, changed: ms, text }
  file.appendEntry(entry)
  recordHostMembership(file, [entry])
}
const put = (value: string, table = 'link') => `P\t${table}\tswp1\t{"interface":"${value}"}`
const pieces = () => Number(file.all('select count(*) as n from piece')[0]!.n)

test('a host that changes all the time makes its own past shorter, and says so; that of the others stays', async () => {
  file.setStartTime(1)
  for (const host of ['leaf01', 'leaf02'])
    for (let ms = 1; ms <= 20; ms++) happens(ms * 100, host, put(`${ms}`))
  for (let ms = 1; ms <= 2000; ms++) happens(ms, 'noisy', put(randomBytes(500).toString('hex')))
  for (const host of ['leaf01', 'leaf02', 'noisy']) compactHost(file, host, 5000)
  const valueAt = (host: string, ms: number) => readStateAt(file, host, 'link', ms).get('swp1')?.row
  const last = valueAt('noisy', 2000)
  pruneLargestHosts(file, 600_000, log)
  expect(said).toEqual(['the past has all the room that it may take: that of noisy is shortened here'])
  for (const host of ['leaf01', 'leaf02'])
    for (const ms of [1, 10, 20]) expect(valueAt(host, ms * 100)).toBe(`{"interface":"${ms}"}`)
  expect(valueAt('noisy', 2000)).toBe(last)
  const unknownAt = async (ms: number) => {
    const agents = await new SnapshotReader(file, ms).agents()
    return agents.filter(({ info }) => info.unreadable?.link).map(({ hostname }) => hostname)
  }
  expect(await unknownAt(150)).toEqual(['noisy'])
  expect(await unknownAt(2000)).toEqual([])
  expect([...readPrunedAt(file, 100).hosts]).toEqual([
    [
      'noisy',
      expect.stringMatching(/^nothing from before .* is kept of noisy, as it took most of the room$/),
    ],
  ])
  expect(readUsedBytes(file)).toBeLessThan(700_000)
})

test('on a disk that others fill the past gives way, all but what is now, and says so once', () => {
  const disk = mkdtempSync(join(tmpdir(), 'disk-'))
  onTestFinished(() => rmSync(disk, { recursive: true }))
  mountSmallDisk(disk, '200m')
  const path = join(disk, 'history.db')
  file.close()
  file = new HistoryDb(path)
  file.setStartTime(1)
  for (let ms = 1; ms <= 2000; ms++) happens(ms, 'leaf01', put(randomBytes(500).toString('hex')))
  compactHost(file, 'leaf01', 5000)
  const now = readStateAt(file, 'leaf01', 'link', 2000)
  enforceSizeLimit(file, path, log)
  expect(pieces()).toBeGreaterThan(1)
  const { bavail, bsize } = statfsSync(disk)
  execFileSync('fallocate', ['--length', String(bavail * bsize - 4e6), join(disk, 'image')])
  enforceSizeLimit(file, path, log)
  enforceSizeLimit(file, path, log)
  expect(pieces()).toBe(1)
  expect(said).toHaveLength(1)
  expect(readStateAt(file, 'leaf01', 'link', 2000)).toEqual(now)
  file.setHostCutoff('leaf01', 1)
  expect([...readPrunedAt(file, 100).hosts.keys()]).toEqual(['leaf01'])
})

test('made-up tables take no room, and of made-up hosts nothing is left', () => {
  for (let i = 0; i < 200; i++) happens(i + 1, 'leaf01', put('x', `made-up-${i}`))
  for (let i = 0; i < 50; i++) {
    happens(300, `host${i}`, put('x'))
    happens(400, `host${i}`, 'X\tdecommissioned')
    compactHost(file, `host${i}`, 500)
  }
  compactHost(file, 'leaf01', 500)
  expect(pieces()).toBe(50)
  pruneBefore(file, 1000)
  expect(pieces()).toBe(0)
  expect([...file.readAgentsAt(2000).keys()]).toEqual(['leaf01'])
})

test('a clock that is wrong for a moment costs an hour of the past, not all of it', () => {
  file.setStartTime(DAY_MS)
  enforceRetention(file, {}, 1000 * DAY_MS)
  const begin = DAY_MS + 3_600_000
  expect(file.readStartTime()).toBe(begin)
  enforceRetention(file, {}, 3 * DAY_MS)
  expect(file.readStartTime()).toBe(begin)
})

/** Of each of 20 days a row, in a piece of its own. */
function keepDays(tables: readonly string[], row: (day: number) => string): void {
  file.setStartTime(0)
  file.addAgent('leaf01', 0, JSON.stringify(PLACEHOLDER_AGENT))
  for (const table of tables)
    for (let day = 1; day <= 20; day++) {
      const turns = [{ at: day * DAY_MS, changed: 0, key: 'swp1', row: row(day) }]
      file.addChunk({
        host: 'leaf01',
        table,
        ms: day * DAY_MS,
        bytes: encodeChunk({ base: new Map(), changes: turns }),
      })
    }
}

/** As netq-history does it once a minute: an hour of the past at a time. */
function forgetAll(limits: LimitOverrides): void {
  for (let hour = 0; hour <= 20 * 24; hour++) enforceRetention(file, limits, 20 * DAY_MS)
}

const dayOf = (table: string, day: number) =>
  readStateAt(file, 'leaf01', table, day * DAY_MS).get('swp1')?.row

test('a table is kept for shorter or longer than the others, and its past is unknown before that', async () => {
  keepDays(['link', 'route', 'bgp'], String)
  forgetAll({ 'past-days': '10', 'past-days:route': '2', 'past-days:bgp': '15' })
  expect(file.readStartTime()).toBe(5 * DAY_MS)
  expect([dayOf('bgp', 6), dayOf('link', 11), dayOf('route', 19)]).toEqual(['6', '11', '19'])
  expect([dayOf('bgp', 4), dayOf('link', 9), dayOf('route', 17)]).toEqual([undefined, undefined, undefined])
  const unknownOn = async (day: number) => {
    const [agent] = await new SnapshotReader(file, day * DAY_MS).agents()
    return ['bgp', 'link', 'route'].filter((table) => agent?.info.unreadable?.[table])
  }
  expect(await unknownOn(6)).toEqual(['link', 'route'])
  expect(await unknownOn(12)).toEqual(['route'])
  expect(await unknownOn(19)).toEqual([])
})

test('a table that is larger than it may be loses its oldest', () => {
  const rows = Array.from({ length: 21 }, () => randomBytes(10_000).toString('base64'))
  keepDays(['link', 'route'], (day) => rows[day]!)
  forgetAll({ 'past-gigabytes:route': '0.0001' })
  const sizes = new Map(file.readTableSizes().map(({ table, bytes }) => [table, bytes]))
  expect(sizes.get('route')).toBeLessThan(100_000)
  expect(sizes.get('route')).toBeGreaterThan(70_000)
  expect(sizes.get('link')).toBeGreaterThan(200_000)
  expect([dayOf('route', 20), dayOf('route', 5)]).toEqual([rows[20], undefined])
})

test('what all may have is shared out: who has less than a share leaves it to the others', () => {
  expect(computeFairQuota([1, 1, 100, 200], 102)).toBe(50)
  expect(computeFairQuota([1, 2], 10)).toBe(Number.POSITIVE_INFINITY)
})

test.each([
  ['a folder', (path: string) => mkdirSync(path)],
  ['no database', (path: string) => writeFileSync(path, 'x'.repeat(10_000))],
  [
    'torn',
    (path: string) => {
      const one = new HistoryDb(path)
      one.writeTransaction(() => {
        for (let ms = 1; ms < 2000; ms++)
          one.appendEntry({ id: `${ms}-1`, host: 'leaf01', seq: ms, changed: ms, text: put('x'.repeat(100)) })
      })
      one.close()
      truncateSync(path, 10_000)
    },
  ],
])('a file that is %s is put aside, and the past starts over', (_, make) => {
  const path = join(folder, 'other.db')
  make(path)
  const opened = openHistory(path, log)
  expect(opened.readCheckpoint()).toBeUndefined()
  opened.close()
  expect(existsSync(toQuarantinePath(path))).toBe(true)
  expect(said[0]).toContain(`it is ${toQuarantinePath(path)} now, the past starts over`)
})

test('a piece is never longer than can be read again: its long rows give way', () => {
  const turns = ['{}', `{${'\ufffd'.repeat(500)}}`].map((row, at) => ({
    at,
    changed: at,
    key: `swp${at}`,
    row,
  }))
  const rows = (most: number) =>
    decodeChunk(encodeChunk({ base: new Map(), changes: turns }, most)).changes.map(({ row }) => row)
  expect(rows(2000)).toEqual(turns.map(({ row }) => row))
  expect(rows(1000)).toEqual(['{}', '?'])
})

test('a size that was mistyped takes a little at a time, and can be taken back', () => {
  // The oldest is of a table that has not changed since, and has to stay.
  happens(1, 'leaf01', put(randomBytes(50_000).toString('hex'), 'mac'))
  for (let ms = 2; ms <= 5000; ms++) happens(ms, 'leaf01', put(randomBytes(100).toString('hex')))
  compactHost(file, 'leaf01', 5000)
  const before = pieces()
  file.setLimits({ 'past-gigabytes': '0.0001' })
  enforceSizeLimit(file, join(folder, 'history.db'), log)
  expect(pieces()).toBe(before - 1)
})
