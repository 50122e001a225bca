import { randomBytes } from 'node:crypto'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { afterAll, expect, test, vi } from 'vitest'
import { HistoryRestore } from '../../../../src/admin/cluster/restore-history.ts'
import { readFileIfExists } from '../../../../src/base/platform/files.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { formatBackupName } from '../../../../src/cluster/backup/files.ts'
import { BackupMonitor } from '../../../../src/cluster/backup/monitor.ts'
import { BackupReader } from '../../../../src/cluster/backup/reader.ts'
import type { ProgressStep } from '../../../../src/protocol/messages/progress.ts'
import { hangDirectory } from '../../../support/hanging-share.ts'

const root = mkdtempSync(join(tmpdir(), 'share-'))
afterAll(() => rmSync(root, { recursive: true }))

/** A killed process that has not exited still has its command line. */
const countReaders = () =>
  readFileSync(`/proc/${process.pid}/task/${process.pid}/children`, 'utf8')
    .split(' ')
    .filter((pid) => pid !== '' && readFileIfExists(`/proc/${pid}/cmdline`)?.includes('cts-backup-reader'))
    .length

test('streams a file, and passes on the error code of one that is missing', async () => {
  const content = randomBytes(600_000)
  writeFileSync(join(root, 'file'), content)
  using reader = new BackupReader()
  expect((await buffer(reader.open(join(root, 'file')))).equals(content)).toBe(true)
  await expect(buffer(reader.open(join(root, 'missing')))).rejects.toMatchObject({ code: 'ENOENT' })
})

test('a directory that hangs beyond any signal holds one process, and recovers', async () => {
  const paths = resolvePaths(join(root, 'unkillable'))
  const time = 1000 * Math.floor(Date.now() / 1000)
  const newest = join(paths.backup, formatBackupName('master', time))
  mkdirSync(paths.backup, { recursive: true })
  writeFileSync(newest, 'backup')
  const monitor = new BackupMonitor(paths)
  await monitor.poll()
  expect(monitor.status).toMatchObject({ last: time })

  const uncover = hangDirectory(paths.olderBackups, false)
  const listings = Promise.allSettled(Array.from({ length: 20 }, () => monitor.list()))
  const polled = monitor.poll()
  expect(await readFile(newest, 'utf8')).toBe('backup')
  await polled
  const message = `the backup directory ${paths.olderBackups} does not respond`
  expect(await listings).toMatchObject(Array(20).fill({ reason: { message } }))
  for (let polls = 0; polls < 3; polls++) await monitor.poll()
  expect(monitor.status?.unreadable).toEqual({ directory: paths.olderBackups, isLasting: false })
  const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 30_000)
  await monitor.poll()
  clock.mockRestore()
  expect(monitor.status?.unreadable).toEqual({ directory: paths.olderBackups, isLasting: true })
  expect(monitor.status?.last).toBeUndefined()
  await expect.poll(countReaders).toBe(1)

  uncover()
  await expect.poll(countReaders).toBe(0)
  await monitor.poll()
  expect(monitor.status).toMatchObject({ last: time })
  expect(monitor.status?.unreadable).toBeUndefined()
})

test('a file in a directory that hangs cannot be restored, but a copy elsewhere can', async () => {
  const paths = resolvePaths(join(root, 'restore'))
  hangDirectory(paths.olderBackups)
  const steps: ProgressStep[] = []
  const history = new HistoryRestore(paths, 'id', (step) => steps.push(step))
  using reader = new BackupReader()
  await Promise.all([
    expect(buffer(reader.open(join(paths.olderBackups, 'a.gz')))).rejects.toThrow(
      `the backup directory ${paths.olderBackups} does not respond`,
    ),
    history.plan(join(paths.backup, 'a.gz'), 'nq:', []),
  ])
  expect(steps.map(({ code }) => code)).toEqual(['history-unreadable', 'history-not-found'])
  await expect.poll(countReaders).toBe(0)
})
