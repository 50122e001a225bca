import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import type { LostBatchRange } from '../../../../src/agent/spool/lost-batch-ranges.ts'
import {
  createTempDir,
  FakeStore,
  LARGE_SPOOL,
  openSpool,
  recordingLog,
} from '../../../support/agent/helpers.ts'
import { mountSmallDisk } from '../../../support/small-disk.ts'

/**
 * Mounts a 128 KB disk. Cleanup runs in reverse order, so it is unmounted before its directory is removed.
 */
function mountTestDisk(): string {
  const directory = createTempDir()
  mountSmallDisk(directory, '128k')
  return directory
}

const fill = (disk: string) => {
  try {
    writeFileSync(join(disk, 'ballast'), Buffer.alloc(1 << 20))
  } catch {
    // ENOSPC is expected.
  }
}

it('logs a full disk once, sends from memory, and writes the batches when space returns', () => {
  const disk = mountTestDisk()
  const log = recordingLog()
  const spool = openSpool(disk, LARGE_SPOOL, log)
  spool.reconcile(0)
  spool.append(1, 'before')
  fill(disk)
  const large = (i: number) => `${i} ${'x'.repeat(3000)}`
  for (let i = 2; i <= 20; i++) spool.append(i, large(i))
  expect(log.lines).toEqual([
    expect.stringMatching(
      /^ERROR: cannot write to the spool \(ENOSPC.*\): changes are kept in memory only, up to 4 MB/,
    ),
  ])
  const store = new FakeStore()
  store.drain(spool)
  expect(store.appliedSeq).toBe(20)
  expect(spool.count).toBe(20)

  rmSync(join(disk, 'ballast'))
  spool.append(21, 'after')
  expect(log.lines[1]).toBe('INFO: the spool is writable again')
  spool.close()
  const reopened = openSpool(disk)
  reopened.reconcile(0)
  const other = new FakeStore()
  other.drain(reopened)
  expect(other.payloads).toEqual(store.payloads.concat('after'))
})

it('turns the oldest batches into a gap when the memory buffer is also full', () => {
  const disk = mountTestDisk()
  const lost: LostBatchRange[] = []
  const log = recordingLog()
  const spool = openSpool(disk, { ...LARGE_SPOOL, onLoss: (range) => lost.push(range) }, log)
  spool.reconcile(0)
  spool.append(1, 'before')
  fill(disk)
  for (let i = 2; i <= 50; i++) spool.append(i, `${i} ${'x'.repeat(200_000)}`)
  expect(log.lines).toHaveLength(2)
  rmSync(join(disk, 'ballast'))
  const store = new FakeStore()
  store.drain(spool)
  const [first, gap, ...rest] = store.applied
  expect(first!.payload).toBe('before')
  expect(gap!.payload).toBe(`G\t2\t${gap!.seq}\tthe disk was not writable and the memory buffer was full`)
  expect(rest.map((batch) => batch.seq)).toEqual(
    Array.from({ length: 50 - gap!.seq }, (_, i) => gap!.seq + 1 + i),
  )
  expect(rest.length).toBeGreaterThan(15)
  expect(lost.at(-1)).toMatchObject({ from: 2, to: gap!.seq })
})

it('does not reuse the number of a batch that was sent from memory and lost in a restart', () => {
  const disk = mountTestDisk()
  const store = new FakeStore()
  const first = openSpool(disk)
  first.reconcile(0)
  first.append(1, 'before')
  fill(disk)
  first.append(2, `sent from memory ${'x'.repeat(5000)}`)
  store.drain(first)
  expect(store.appliedSeq).toBe(2)
  first.close()
  rmSync(join(disk, 'ballast'))
  const second = openSpool(disk)
  expect(second.append(3, 'new').seq).toBe(2)
  second.reconcile(store.appliedSeq)
  store.drain(second)
  expect(store.applied.map(({ seq, payload }) => [seq, payload.slice(0, 6)])).toEqual([
    [1, 'before'],
    [2, 'sent f'],
    [3, 'new'],
  ])
})

it('works on a disk that is full from the start', () => {
  const disk = mountTestDisk()
  fill(disk)
  const log = recordingLog()
  const spool = openSpool(disk, LARGE_SPOOL, log)
  spool.append(1, 'a')
  expect(spool.reconcile(0).ready).toBe(true)
  spool.append(2, 'b')
  const store = new FakeStore()
  store.drain(spool)
  expect(store.payloads).toEqual(['a', 'b'])
})
