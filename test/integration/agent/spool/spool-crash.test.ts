import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readdirSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { Spool } from '../../../../src/agent/spool/spool.ts'
import { readFileIfExists } from '../../../../src/base/platform/files.ts'
import type { Batch } from '../../../../src/protocol/core/batch.ts'
import { createTempDir, FakeStore, recordingLog } from '../../../support/agent/helpers.ts'

const ROUNDS = Number(process.env.NETQ_CRASH_ROUNDS ?? 10)
const program = join(import.meta.dirname, 'spool-crash-child.ts')

/** Runs an agent briefly and kills it, usually after it has opened its spool and appended a batch. */
async function runAndKill(directory: string): Promise<void> {
  const child = spawn(process.execPath, [program, directory], { stdio: ['ignore', 'ignore', 'pipe'] })
  let stderr = ''
  child.stderr.on('data', (data) => {
    stderr += data
  })
  const closed = once(child, 'close')
  // Node takes 60 to 300 ms to start, or seconds on a busy machine, so some runs append nothing.
  const readSize = (name: string) => readFileIfExists(join(directory, name))?.length ?? 0
  const before = { lives: readSize('lives'), made: readSize('made') }
  await waitWhile(60_000, () => readSize('lives') <= before.lives && child.exitCode === null)
  await waitWhile(500, () => readSize('made') <= before.made && child.exitCode === null)
  await delay(Math.random() * 60)
  child.kill('SIGKILL')
  await closed
  expect(stderr).toBe('')
}

async function waitWhile(ms: number, condition: () => boolean): Promise<void> {
  const end = performance.now() + ms
  while (performance.now() < end && condition()) await delay(5)
}

/**
 * Runs at least ROUNDS times, and more until there is enough data, because runs do little on a busy machine.
 */
async function repeatRuns(isEnough: () => boolean, runOnce: () => Promise<void>): Promise<number> {
  for (let n = 0; ; n++) {
    if (n >= ROUNDS && isEnough()) return n
    await runOnce()
  }
}

function readBatches(directory: string, name: string): Batch[] {
  const lines = (readFileIfExists(join(directory, name)) ?? '').split('\n')
  return lines.flatMap((line) => {
    try {
      return [JSON.parse(line) as Batch]
    } catch {
      return []
    }
  })
}

/** A final run that is not killed and sends everything in the spool. */
function drain(directory: string, capBytes: number): FakeStore {
  const store = new FakeStore()
  for (const batch of readBatches(directory, 'store')) store.apply(batch)
  const spool = Spool.open(join(directory, 'spool'), { capBytes, segmentBytes: 700 }, recordingLog())
  spool.reconcile(store.appliedSeq)
  store.drain(spool)
  expect(store.appliedSeq).toBe(spool.last)
  spool.close()
  return store
}

function expectUniquePayloadPerSeq(directory: string, store: FakeStore): void {
  const data = new Map<number, string>()
  for (const { seq, payload } of [...readBatches(directory, 'sent'), ...store.applied]) {
    if (payload.startsWith('G\t')) continue
    expect(data.get(seq) ?? payload, `batch ${seq}`).toBe(payload)
    data.set(seq, payload)
  }
  const payloads = store.payloads.filter((payload) => !payload.startsWith('G\t'))
  expect(new Set(payloads).size).toBe(payloads.length)
}

function prepare(capBytes: number): string {
  const directory = createTempDir()
  mkdirSync(join(directory, 'spool'))
  writeFileSync(join(directory, 'cap'), String(capBytes))
  return directory
}

const readAppended = (directory: string) =>
  (readFileIfExists(join(directory, 'made')) ?? '').split('\n').filter((line) => / x*;$/.test(line))

it('after random kills, every batch is applied once and no sequence number is reused', async () => {
  const cap = 64 << 20
  const directory = prepare(cap)
  await repeatRuns(
    () => readAppended(directory).length > ROUNDS,
    () => runAndKill(directory),
  )
  const store = drain(directory, cap)
  expectUniquePayloadPerSeq(directory, store)
  const applied = new Set(store.payloads)
  expect(readAppended(directory).filter((payload) => !applied.has(payload))).toEqual([])
  expect(store.payloads.filter((payload) => payload.startsWith('G\t'))).toEqual([])
})

it('after random kills with a full spool, every unapplied batch is covered by a gap', async () => {
  const cap = 6000
  const directory = prepare(cap)
  const runCount = await repeatRuns(
    () => readBatches(directory, 'sent').some(({ payload }) => payload.startsWith('G\t')),
    () => runAndKill(directory),
  )
  const store = drain(directory, cap)
  expectUniquePayloadPerSeq(directory, store)
  const applied = new Set(store.payloads)
  const gaps = store.payloads.filter((payload) => payload.startsWith('G\t'))
  const lost = gaps.reduce((sum, gap) => sum + 1 + Number(gap.split('\t')[2]) - Number(gap.split('\t')[1]), 0)
  const missing = readAppended(directory).filter((payload) => !applied.has(payload)).length
  expect(missing).toBeGreaterThan(0)
  expect(lost).toBeGreaterThanOrEqual(missing)
  // A run killed between append() and its entry in `made` has a batch that is lost but not missing.
  expect(lost).toBeLessThanOrEqual(missing + runCount)
})

it('after random kills with a truncated last segment, no batch is applied twice', async () => {
  const cap = 64 << 20
  const directory = prepare(cap)
  const runOnce = async () => {
    await runAndKill(directory)
    const newest = readdirSync(join(directory, 'spool'))
      .filter((name) => name.endsWith('.seg'))
      .sort()
      .at(-1)
    if (!newest || Math.random() < 0.3) return
    const path = join(directory, 'spool', newest)
    truncateSync(path, Math.floor(statSync(path).size * Math.random()))
  }
  const isData = ({ payload }: Batch) => !payload.startsWith('G\t')
  await repeatRuns(() => readBatches(directory, 'store').filter(isData).length > ROUNDS, runOnce)
  const store = drain(directory, cap)
  // Numbers that were sent but neither applied nor persisted may be reused; only the store's view matters.
  const payloads = store.applied.filter(isData).map(({ payload }) => payload)
  expect(new Set(payloads).size).toBe(payloads.length)
})
