import { execFileSync } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { createGzip, gzipSync } from 'node:zlib'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import type { BackupSettings } from '../../../../src/base/config/netq-yml.ts'
import { type BackupFile, formatBackupName } from '../../../../src/cluster/backup/files.ts'
import { addFormatLabel } from '../../../../src/cluster/backup/format-label.ts'
import { freeBackupSpace, selectExpiredBackups } from '../../../../src/cluster/backup/retention.ts'

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS
const DAY_MS = 24 * HOUR_MS
const BACKUP_BYTES = 100

const compress = (format: string) =>
  buffer(addFormatLabel(createGzip({ chunkSize: 64 }).end('store'), format))
const CONTENTS = { current: await compress('2'), format1: await compress('1'), unlabeled: gzipSync('store') }

interface Schedule extends Partial<Pick<BackupSettings, 'intervalMs' | 'keep' | 'maxAgeMs'>> {
  /** Nothing reads an encrypted backup, so none is written. */
  readonly content?: keyof typeof CONTENTS | 'encrypted'
  /** The number of backups that fit on the disk. */
  readonly capacity?: number
  afterEach?(): void
}

let directory: string
/** Newest first. */
let files: BackupFile[]
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'k-'))
  files = []
  vi.useFakeTimers({ toFake: ['Date'], now: Date.parse('2027-01-01T10:02:00Z') })
})
afterEach(() => {
  vi.useRealTimers()
  rmSync(directory, { recursive: true })
})

const moveClock = (ms: number) => vi.setSystemTime(Date.now() + ms)
const listAges = (unitMs: number) => files.map(({ time }) => (Date.now() - time) / unitMs)
const reserve = (bytes: number, spareBytes: number) =>
  freeBackupSpace([{ directory, bytes }], files, async () => spareBytes)

/** Does what cts-backup does to the files, at each interval. */
async function runFor(durationMs: number, schedule: Schedule = {}): Promise<void> {
  const { intervalMs = 5 * MINUTE_MS, keep, maxAgeMs, content = 'current', capacity } = schedule
  for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs += intervalMs) {
    moveClock(intervalMs)
    const freed = capacity ? await reserve(BACKUP_BYTES, (capacity - files.length) * BACKUP_BYTES) : []
    const time = Date.now()
    const name = formatBackupName('master', time)
    const path = join(directory, name)
    const isEncrypted = content === 'encrypted'
    if (!isEncrypted) writeFileSync(path, CONTENTS[content])
    files.push({ path, name, role: 'master', time, bytes: BACKUP_BYTES, isEncrypted })
    files = files.filter((file) => !freed.includes(file)).sort((a, b) => b.time - a.time)
    const expired = selectExpiredBackups(files, { keep, maxAgeMs }, time)
    for (const file of expired) if (!file.isEncrypted) rmSync(file.path)
    files = files.filter((file) => !expired.includes(file))
    schedule.afterEach?.()
  }
}

/** Returns the longest pause between two backups that begins or ends within this time. */
function findLongestGapMs(withinMs: number): number {
  const ages = listAges(1)
  return Math.max(...ages.slice(1).map((age, i) => (ages[i]! < withinMs ? age - ages[i]! : 0)))
}

test('over 40 days, at most 66 backups cover the last hour, day and 30 days', async () => {
  await runFor(38 * DAY_MS, { content: 'encrypted' })
  const states = new Set<string>()
  const afterEach = () => {
    const gaps = [55 * MINUTE_MS, 23 * HOUR_MS, 30 * DAY_MS].map(findLongestGapMs)
    states.add(JSON.stringify([gaps, listAges(DAY_MS).at(-1)! >= 30, files.length <= 66]))
  }
  await runFor(2 * DAY_MS, { afterEach })
  expect([...states]).toEqual([JSON.stringify([[5 * MINUTE_MS, HOUR_MS, DAY_MS], true, true])])
})

test.each([
  ['a downtime of two months', 60 * DAY_MS],
  ['a clock that is ten years ahead', 3650 * DAY_MS],
  ['a clock that is ten years behind', -3650 * DAY_MS],
])('%s leaves the daily backups', async (_, jumpMs) => {
  await runFor(20 * DAY_MS, { intervalMs: HOUR_MS })
  const daily = files.filter(({ name }) => name.includes('_2302'))
  moveClock(jumpMs)
  await runFor(2 * DAY_MS, { intervalMs: HOUR_MS })
  expect(daily).toHaveLength(20)
  expect(files).toEqual(expect.arrayContaining(daily))
})

test.each([undefined, 12])(
  'backups from a clock that was ahead displace no new one (keep: %s)',
  async (keep) => {
    moveClock(365 * DAY_MS)
    await runFor(2 * DAY_MS, { intervalMs: HOUR_MS })
    moveClock(-365 * DAY_MS)
    await runFor(HOUR_MS, { keep })
    expect(listAges(MINUTE_MS).filter((age) => age >= 0)).toHaveLength(12)
  },
)

test('keep retains that many of the newest backups, and no others', async () => {
  await runFor(5 * DAY_MS, { intervalMs: HOUR_MS, keep: 72 })
  expect(listAges(HOUR_MS)).toEqual([...Array(72).keys()])
  await runFor(HOUR_MS, { intervalMs: HOUR_MS, keep: 72, maxAgeMs: 2 * HOUR_MS })
  expect(listAges(HOUR_MS)).toEqual([0, 1, 2])
})

test.each([3, 45])('max_age: %id sets how far the backups reach back', async (days) => {
  await runFor(50 * DAY_MS, { intervalMs: 6 * HOUR_MS, maxAgeMs: days * DAY_MS })
  expect(Math.ceil(listAges(DAY_MS).at(-1)!)).toBe(days)
})

test('max_age never expires the newest backup', async () => {
  await runFor(HOUR_MS)
  const expired = selectExpiredBackups(files, { keep: undefined, maxAgeMs: 1 }, Date.now() + DAY_MS)
  expect(expired).toEqual(files.slice(1))
})

test.each(['unlabeled', 'format1'] as const)(
  '%s backups are kept only among the newest 48',
  async (content) => {
    await runFor(5 * HOUR_MS, { content })
    const earlier = files.slice()
    const countEarlier = () => files.filter((file) => earlier.includes(file)).length
    expect(countEarlier()).toBe(48)
    await runFor(47 * 5 * MINUTE_MS)
    expect(countEarlier()).toBe(1)
    await runFor(HOUR_MS)
    expect([countEarlier(), files.length]).toEqual([0, 16])
  },
)

test('a backup with clear-text secrets expires after 7 days, unless the whole file is encrypted', async () => {
  await runFor(DAY_MS, { intervalMs: DAY_MS, content: 'encrypted' })
  await runFor(DAY_MS, { intervalMs: DAY_MS, content: 'unlabeled' })
  await runFor(8 * DAY_MS, { intervalMs: DAY_MS })
  expect(listAges(DAY_MS)).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 9])
})

test('gzip reads a labeled backup', () => {
  expect(execFileSync('gzip', ['-d'], { input: CONTENTS.current, encoding: 'utf8' })).toBe('store')
})

test('a disk with room for 12 backups keeps recent and old ones', async () => {
  await runFor(20 * DAY_MS, { intervalMs: 15 * MINUTE_MS, capacity: 12 })
  const hours = listAges(HOUR_MS)
  expect(hours).toHaveLength(12)
  for (const [from, to] of [
    [0.25, 1],
    [1, 8],
    [8, 48],
    [48, 19 * 24],
    [19 * 24, 20 * 24],
  ] as const)
    expect(
      hours.some((age) => age >= from && age < to),
      `${from} to ${to} h in ${hours}`,
    ).toBe(true)
})

test('deletes no more than it needs, never the newest, and nothing if that would not be enough', async () => {
  await runFor(3 * DAY_MS, { intervalMs: DAY_MS })
  const listExisting = () => files.filter(({ path }) => existsSync(path))
  expect(await reserve(1000, 1000)).toEqual([])
  await expect(reserve(1201, 1000)).rejects.toThrow(
    /^not enough disk space for a backup: it needs up to 1.2 kB on the disk of .*, which has 1.0 kB available\. Nothing was changed\. Free up space on that disk$/,
  )
  expect(listExisting()).toEqual(files)
  expect(await reserve(1050, 1000)).toEqual([files[1]])
  files = listExisting()
  expect(await reserve(1100, 1000)).toEqual([files[1]])
  expect(listExisting()).toEqual([files[0]])
})
