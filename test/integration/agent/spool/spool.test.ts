import { spawn } from 'node:child_process'
import {
  appendFileSync,
  existsSync,
  readdirSync,
  readFileSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import type { LostBatchRange } from '../../../../src/agent/spool/lost-batch-ranges.ts'
import {
  createTempDir,
  FakeStore,
  LARGE_SPOOL,
  openSpool,
  recordingLog,
} from '../../../support/agent/helpers.ts'

const files = (directory: string) =>
  readdirSync(directory)
    .filter((name) => name.endsWith('.seg'))
    .map((name) => join(directory, name))

it('numbers batches from 1, returns them in order, and continues the numbering after a restart when empty', () => {
  const directory = createTempDir()
  const spool = openSpool(directory)
  expect([spool.last, spool.first, spool.count, spool.bytes]).toEqual([0, 1, 0, 0])
  expect(spool.append(1000, 'a')).toEqual({ prev: 0, seq: 1, time: 1000, payload: 'a' })
  expect(spool.append(2000, 'b')).toEqual({ prev: 1, seq: 2, time: 2000, payload: 'b' })
  spool.reconcile(0)
  expect(spool.after(0, 10, 1000).map(({ seq, payload }) => [seq, payload])).toEqual([
    [1, 'a'],
    [2, 'b'],
  ])
  expect([spool.first, spool.count, spool.after(0, 1, 0)[0]?.time]).toEqual([1, 2, 1000])
  spool.trim(2)
  expect([spool.last, spool.first, spool.count, spool.bytes]).toEqual([2, 3, 0, 0])
  spool.close()
  const reopened = openSpool(directory)
  reopened.reconcile(2)
  expect(reopened.append(3000, 'c').seq).toBe(3)
})

it('reads batches of an earlier run across segments, within the requested limits', () => {
  const directory = createTempDir()
  const options = { capBytes: 1 << 20, segmentBytes: 500 }
  const spool = openSpool(directory, options)
  const payloads = Array.from({ length: 100 }, (_, i) => `P\tport\tswp${i}\t{"ü":${i}}`)
  for (const payload of payloads) spool.append(1, payload)
  spool.close()
  expect(files(directory).length).toBeGreaterThan(5)
  const reopened = openSpool(directory, options)
  reopened.reconcile(0)
  const store = new FakeStore()
  store.drain(reopened)
  expect(store.payloads).toEqual(payloads)
  expect(reopened.after(10, 3, 1 << 20).map((batch) => batch.seq)).toEqual([11, 12, 13])
  expect(reopened.after(10, 100, 1).map((batch) => batch.seq)).toEqual([11])
  reopened.trim(95)
  expect([reopened.first, reopened.count]).toEqual([96, 5])
  expect(files(directory).length).toBeLessThan(4)
})

it('returns nothing before it is reconciled with the store', () => {
  const spool = openSpool(createTempDir())
  spool.append(1, 'a')
  expect(spool.after(0, 10, 1000)).toEqual([])
  expect(spool.reconcile(0)).toMatchObject({ ready: true, needsFullSync: false })
  expect(spool.after(0, 10, 1000)).toHaveLength(1)
})

it('renumbers new batches past a number that the store has already applied', () => {
  const directory = createTempDir()
  const first = openSpool(directory)
  first.reconcile(0)
  first.append(1, 'one')
  first.append(1, 'two, sent and applied')
  first.close()
  const [file] = files(directory)
  // Too little of the record is left to show its number.
  truncateSync(file!, statSync(file!).size - 'two, sent and applied'.length - 20)

  const log = recordingLog()
  const second = openSpool(directory, LARGE_SPOOL, log)
  expect(log.lines[0]).toMatch(/was truncated by \d+ bytes: incomplete or corrupt data after batch 1$/)
  expect(second.append(2, 'new').seq).toBe(2)
  expect(second.reconcile(2)).toMatchObject({
    ready: true,
    message: 'the store has batches up to 2, but the spool ended at 1; numbering continues after 2',
  })
  expect(second.after(2, 10, 1000)).toEqual([{ prev: 2, seq: 3, time: 2, payload: 'new' }])
  second.close()

  const third = openSpool(directory)
  expect(third.last).toBe(3)
  third.reconcile(2)
  expect(third.after(2, 10, 1000)).toEqual([{ prev: 2, seq: 3, time: 2, payload: 'new' }])
})

it('keeps unreconciled numbers provisional across any number of restarts', () => {
  const directory = createTempDir()
  const options = { capBytes: 1 << 20, segmentBytes: 200 }
  for (const [i, payload] of ['a', 'b', 'c', 'd'].entries()) {
    const spool = openSpool(directory, options)
    expect(spool.append(1, payload.repeat(150)).seq).toBe(i + 1)
    spool.close()
  }
  const spool = openSpool(directory, options)
  spool.reconcile(1000)
  const store = new FakeStore()
  store.appliedSeq = 1000
  store.drain(spool)
  expect(store.applied.map(({ seq, payload }) => [seq, payload[0]])).toEqual([
    [1001, 'a'],
    [1002, 'b'],
    [1003, 'c'],
    [1004, 'd'],
  ])
})

it("keeps the final numbering if killed while finalizing a generation's segments", () => {
  const directory = createTempDir()
  const options = { capBytes: 1 << 20, segmentBytes: 200 }
  const spool = openSpool(directory, options)
  for (const payload of ['a', 'b', 'c']) spool.append(1, payload.repeat(150))
  const before = files(directory).map((file) => readFileSync(file))
  spool.reconcile(50)
  expect(spool.after(50, 1, 1)[0]).toMatchObject({ seq: 51 })
  spool.close()
  // Simulate a kill after the first of the three headers was written.
  for (const [i, file] of files(directory).entries()) if (i > 0) writeFileSync(file, before[i]!)
  const reopened = openSpool(directory, options)
  reopened.reconcile(51)
  expect(reopened.after(51, 9, 1000).map(({ seq, payload }) => [seq, payload[0]])).toEqual([
    [52, 'b'],
    [53, 'c'],
  ])
  reopened.trim(52)
  reopened.close()
  const third = openSpool(directory, options)
  expect(third.last).toBe(53)
  third.reconcile(52)
  expect(third.after(52, 9, 1000).map((batch) => batch.seq)).toEqual([53])
})

it('drops unsent batches, reports a gap and requests a full sync if the store gets ahead at run time', () => {
  const lost: LostBatchRange[] = []
  const log = recordingLog()
  const spool = openSpool(createTempDir(), { ...LARGE_SPOOL, onLoss: (range) => lost.push(range) }, log)
  spool.reconcile(0)
  spool.append(1, 'a')
  const result = spool.reconcile(80)
  expect(result).toMatchObject({ ready: true, needsFullSync: true })
  expect(log.lines.join()).toContain('the store has batch 80 from this host, but the spool ends at 1')
  spool.append(2, 'b')
  expect(
    spool.after(80, 10, 1000).map(({ prev, seq, payload }) => [prev, seq, payload.slice(0, 41)]),
  ).toEqual([
    [80, 81, 'G\t81\t81\tdropped 1 batch that may not have'],
    [81, 82, 'b'],
  ])
  expect(lost).toHaveLength(1)
})

it('reports batches that the store lost as a gap and requests a full sync', () => {
  const spool = openSpool(createTempDir(), { capBytes: 1 << 20, segmentBytes: 100 })
  spool.reconcile(0)
  for (const payload of ['a', 'b', 'c']) spool.append(1, payload.repeat(50))
  spool.trim(2)
  expect(spool.reconcile(0)).toMatchObject({
    ready: true,
    needsFullSync: true,
    message: 'the store lost batches 1 to 2, which it had acknowledged',
  })
  expect(spool.after(0, 10, 1000).map(({ prev, seq, payload }) => [prev, seq, payload])).toEqual([
    [0, 2, 'G\t1\t2\tacknowledged earlier, but the store no longer has them'],
    [2, 3, 'c'.repeat(50)],
  ])
})

it('replaces a rejected batch with a gap of the same number, also after a restart', () => {
  const directory = createTempDir()
  const spool = openSpool(directory)
  spool.reconcile(0)
  for (const payload of ['a', 'bad', 'c']) spool.append(1, payload)
  spool.replaceWithGap(2, 'not\tJSON')
  const expected = ['a', 'G\t2\t2\tnot JSON', 'c']
  const store = new FakeStore()
  store.drain(spool)
  expect(store.payloads).toEqual(expected)
  spool.close()
  const reopened = openSpool(directory)
  reopened.reconcile(0)
  const other = new FakeStore()
  other.drain(reopened)
  expect(other.payloads).toEqual(expected)
})

it('over the size limit, keeps the newest batches and merges the oldest into one growing gap', () => {
  const directory = createTempDir()
  const lost: LostBatchRange[] = []
  const log = recordingLog()
  const options = { capBytes: 4000, segmentBytes: 500, onLoss: (range: LostBatchRange) => lost.push(range) }
  const spool = openSpool(directory, options, log)
  spool.reconcile(0)
  for (let i = 1; i <= 100; i++) spool.append(i, `batch ${i}`)
  const size = files(directory).reduce((sum, file) => sum + statSync(file).size, 0)
  expect(size).toBeLessThanOrEqual(4000)
  expect(lost.length).toBeGreaterThan(1)
  expect(log.lines).toHaveLength(1)
  const check = (name: typeof spool) => {
    const store = new FakeStore()
    store.drain(name)
    const [gap, ...rest] = store.applied
    expect(gap).toMatchObject({
      prev: 0,
      payload: `G\t1\t${gap!.seq}\tthe spool was full (limit 4000 bytes)`,
    })
    expect(rest.map((batch) => batch.payload)).toEqual(
      Array.from({ length: 100 - gap!.seq }, (_, i) => `batch ${gap!.seq + i + 1}`),
    )
    expect(rest.length).toBeGreaterThan(30)
    return gap!.seq
  }
  const to = check(spool)
  expect(spool.reconcile(0).needsFullSync).toBe(true)
  // If the store's position is inside the gap (it was sent when it was smaller), the remainder follows.
  expect(spool.after(to - 2, 1, 1)[0]).toMatchObject({ prev: to - 2, seq: to })
  spool.close()
  const reopened = openSpool(directory, options)
  reopened.reconcile(0)
  expect(check(reopened)).toBe(to)
})

it('turns a batch larger than the size limit into a gap instead of retrying forever', () => {
  const spool = openSpool(createTempDir(), { capBytes: 2000 })
  spool.reconcile(0)
  for (const payload of ['a', 'x'.repeat(5000), 'c']) spool.append(1, payload)
  expect(spool.last).toBe(3)
  const store = new FakeStore()
  store.drain(spool)
  expect(store.payloads.at(-2)).toMatch(/^G\t\d\t2\tthe batch exceeds the spool size limit$/)
  expect(store.payloads.at(-1)).toBe('c')
})

it('reports the rest of a corrupt older segment as a gap', () => {
  const directory = createTempDir()
  const options = { capBytes: 1 << 20, segmentBytes: 500 }
  const spool = openSpool(directory, options)
  spool.reconcile(0)
  for (let i = 1; i <= 30; i++) spool.append(i, `batch ${i}`)
  spool.close()
  const [, second] = files(directory)
  const bytes = readFileSync(second!)
  bytes[200]! ^= 1
  writeFileSync(second!, bytes)
  const reopened = openSpool(directory, options)
  reopened.reconcile(0)
  const store = new FakeStore()
  store.drain(reopened)
  const gaps = store.payloads.filter((payload) => payload.startsWith('G'))
  expect(gaps).toEqual([expect.stringMatching(/^G\t\d+\t\d+\tmissing from the spool$/)])
  const [, from, to] = gaps[0]!.split('\t').map(Number)
  expect(store.payloads).toEqual([
    ...Array.from({ length: from! - 1 }, (_, i) => `batch ${i + 1}`),
    gaps[0],
    ...Array.from({ length: 30 - to! }, (_, i) => `batch ${to! + i + 1}`),
  ])
})

it('reports corruption that is found on read as a gap and a loss', () => {
  const directory = createTempDir()
  const lost: LostBatchRange[] = []
  const options = {
    capBytes: 1 << 20,
    segmentBytes: 500,
    onLoss: (range: LostBatchRange) => lost.push(range),
  }
  const spool = openSpool(directory, options)
  for (let i = 1; i <= 30; i++) spool.append(i, `batch ${i}`)
  spool.close()
  const reopened = openSpool(directory, options)
  reopened.reconcile(0)
  truncateSync(files(directory)[0]!, 100)
  const store = new FakeStore()
  store.drain(reopened)
  expect(store.payloads[1]).toMatch(/^G\t2\t\d+\tthe spool could not be read back from disk$/)
  expect(store.payloads.at(-1)).toBe('batch 30')
  expect(lost).toHaveLength(1)
})

it('tolerates a segment with a corrupt header and a partially created one', () => {
  const directory = createTempDir()
  const options = { capBytes: 1 << 20, segmentBytes: 500 }
  const spool = openSpool(directory, options)
  spool.reconcile(0)
  for (let i = 1; i <= 30; i++) spool.append(i, `batch ${i}`)
  spool.close()
  writeFileSync(files(directory)[0]!, 'x'.repeat(500))
  writeFileSync(join(directory, '0000000099.seg'), 'NETQ')
  const log = recordingLog()
  const reopened = openSpool(directory, options, log)
  expect(log.lines).toEqual([expect.stringMatching(/0000000001.seg is corrupt and was removed/)])
  reopened.reconcile(0)
  expect(reopened.append(31, 'batch 31').seq).toBe(31)
  const store = new FakeStore()
  store.drain(reopened)
  expect(store.payloads[0]).toMatch(/^G\t1\t\d+\tmissing from the spool$/)
  expect(store.payloads.at(-1)).toBe('batch 31')
})

it.each([
  ['a record', (bytes: Buffer) => bytes.fill(0, 150, 160), /^G\t3\t9\tthe spool was damaged$/],
  ['the header', (bytes: Buffer) => bytes.fill(0, 10, 50), /^G\t1\t9\tthe spool was damaged$/],
  ['the end', (bytes: Buffer) => bytes.subarray(0, -3), /^G\t9\t9\tthe spool was damaged$/],
])('reports damage to %s of the newest segment as a gap', (_, damage, gap) => {
  const directory = createTempDir()
  const spool = openSpool(directory)
  spool.reconcile(0)
  for (let i = 1; i <= 9; i++) spool.append(i, `batch ${i}`)
  spool.close()
  const file = files(directory).at(-1)!
  writeFileSync(file, damage(readFileSync(file)))
  const reopened = openSpool(directory)
  reopened.append(10, 'new')
  reopened.reconcile(0)
  const store = new FakeStore()
  store.drain(reopened)
  expect(store.payloads.slice(-2)).toEqual([expect.stringMatching(gap), 'new'])
})

it('logs once that the store has lost acknowledged batches', () => {
  const log = recordingLog()
  const spool = openSpool(createTempDir(), { capBytes: 1 << 20, segmentBytes: 500 }, log)
  spool.reconcile(0)
  for (let i = 1; i <= 30; i++) spool.append(i, `batch ${i}`)
  spool.trim(30)
  spool.reconcile(2)
  expect(spool.after(2, 1, 1000)).toHaveLength(1)
  expect(spool.after(2, 1, 1000)).toHaveLength(1)
  expect(log.lines).toEqual([expect.stringMatching(/lost batches 3 to \d+: acknowledged earlier/)])
})

it('truncates zeros and garbage that a power loss left after the last record', () => {
  for (const tail of [Buffer.alloc(4096), Buffer.from('noise'.repeat(50))]) {
    const directory = createTempDir()
    const spool = openSpool(directory)
    spool.reconcile(0)
    spool.append(1, 'a')
    spool.close()
    appendFileSync(files(directory)[0]!, tail)
    const reopened = openSpool(directory)
    reopened.reconcile(0)
    reopened.append(2, 'b')
    const store = new FakeStore()
    store.drain(reopened)
    expect(store.payloads).toEqual(['a', 'b'])
  }
})

it('rejects an invalid sequence number from the store without changing state', () => {
  const spool = openSpool(createTempDir())
  spool.append(1, 'a')
  for (const appliedSeq of [-1, Number.NaN, 1.5]) expect(spool.reconcile(appliedSeq).ready).toBe(false)
  expect(spool.reconcile(0).ready).toBe(true)
})

it('restartAfter moves the numbering forward and never back', () => {
  const spool = openSpool(createTempDir())
  spool.reconcile(0)
  spool.append(1, 'a')
  expect(() => spool.restartAfter(0)).toThrow(
    'sequence numbers up to 1 are already used; cannot resume numbering after 0',
  )
  spool.restartAfter(9)
  expect([spool.last, spool.count]).toEqual([9, 0])
  expect(spool.append(1, 'b').seq).toBe(10)
})

it('locks its directory, names the holder to a second agent, and takes over a stale lock', async () => {
  const directory = createTempDir()
  const spool = openSpool(directory)
  const lockError = new RegExp(
    `is in use by process ${process.pid}; nothing was changed: stop that agent first`,
  )
  expect(() => openSpool(directory)).toThrow(lockError)
  const lockText = readFileSync(join(directory, 'lock'), 'utf8')
  spool.close()
  expect(existsSync(join(directory, 'lock'))).toBe(false)

  const child = spawn('sleep', ['60'])
  onTestFinished(() => void child.kill('SIGKILL'))
  const [, start, boot] = lockText.trim().split(' ')
  const startTime = readFileSync(`/proc/${child.pid}/stat`, 'utf8').split(') ')[1]!.split(' ')[19]
  writeFileSync(join(directory, 'lock'), `${child.pid} ${startTime} ${boot}\n`)
  expect(() => openSpool(directory)).toThrow(`is in use by process ${child.pid}`)
  const stale = [`${child.pid} 12 ${boot}`, `${process.pid} ${start} other-boot`, '', 'nonsense']
  for (const text of stale) {
    writeFileSync(join(directory, 'lock'), text)
    openSpool(directory).close()
  }
  child.kill('SIGKILL')
  await new Promise((resolve) => child.once('exit', resolve))
  writeFileSync(join(directory, 'lock'), `${child.pid} ${startTime} ${boot}\n`)
  openSpool(directory).close()
  expect(readdirSync(directory).filter((name) => name.startsWith('lock'))).toEqual([])
})

it('explains why its directory cannot be created', () => {
  const file = join(createTempDir(), 'file')
  writeFileSync(file, '')
  expect(() => openSpool(join(file, 'spool'))).toThrow(
    /^cannot create the spool directory .*: ENOTDIR.*cannot start without it$/,
  )
})
