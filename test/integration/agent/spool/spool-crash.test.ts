import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readdirSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { Spool } from '../../../../src/agent/spool/spool.ts'
import type { Batch } from '../../../../src/model/protocol/batch.ts'
import { readFileIfExists } from '../../../../src/platform/files.ts'
import { freshFolder, recordingLog, StoreDouble } from '../../../support/agent/helpers.ts'

const ROUNDS = Number(process.env.NETQ_CRASH_ROUNDS ?? 10)
const program = join(import.meta.dirname, 'spool-crash-child.ts')

/**
 * Lets an agent run for a moment, and kills it: at once, or once it has opened its spool and made a batch.
 */
async function life(folder: string): Promise<void> {
  const child = spawn(process.execPath, [program, folder], { stdio: ['ignore', 'ignore', 'pipe'] })
  let said = ''
  child.stderr.on('data', (data) => {
    said += data
  })
  const closed = once(child, 'close')
  // The start of Node takes 60 to 300 ms, and seconds on a busy machine; then some lives make no batch.
  const sizeOf = (name: string) => readFileIfExists(join(folder, name))?.length ?? 0
  const before = { lives: sizeOf('lives'), made: sizeOf('made') }
  await waitWhile(60_000, () => sizeOf('lives') <= before.lives && child.exitCode === null)
  await waitWhile(500, () => sizeOf('made') <= before.made && child.exitCode === null)
  await delay(Math.random() * 60)
  child.kill('SIGKILL')
  await closed
  expect(said).toBe('')
}

async function waitWhile(ms: number, isSo: () => boolean): Promise<void> {
  const end = performance.now() + ms
  while (performance.now() < end && isSo()) await delay(5)
}

/**
 * As many lives as asked for, and more until they have come to something: a busy machine may let them do
 * little.
 */
async function lives(isEnough: () => boolean, live: () => Promise<void>): Promise<number> {
  for (let n = 0; ; n++) {
    if (n >= ROUNDS && isEnough()) return n
    await live()
  }
}

function batchesIn(folder: string, name: string): Batch[] {
  const lines = (readFileIfExists(join(folder, name)) ?? '').split('\n')
  return lines.flatMap((line) => {
    try {
      return [JSON.parse(line) as Batch]
    } catch {
      return []
    }
  })
}

/** A last life that is not killed: everything that is spooled is sent. */
function drain(folder: string, capBytes: number): StoreDouble {
  const store = new StoreDouble()
  for (const batch of batchesIn(folder, 'store')) store.apply(batch)
  const spool = Spool.open(join(folder, 'spool'), { capBytes, segmentBytes: 700 }, recordingLog())
  spool.reconcile(store.mark)
  store.take(spool)
  expect(store.mark).toBe(spool.last)
  spool.close()
  return store
}

function expectOnePayloadANumber(folder: string, store: StoreDouble): void {
  const data = new Map<number, string>()
  for (const { seq, payload } of [...batchesIn(folder, 'sent'), ...store.applied]) {
    if (payload.startsWith('G\t')) continue
    expect(data.get(seq) ?? payload, `batch ${seq}`).toBe(payload)
    data.set(seq, payload)
  }
  const payloads = store.payloads.filter((payload) => !payload.startsWith('G\t'))
  expect(new Set(payloads).size).toBe(payloads.length)
}

function prepare(capBytes: number): string {
  const folder = freshFolder()
  mkdirSync(join(folder, 'spool'))
  writeFileSync(join(folder, 'cap'), String(capBytes))
  return folder
}

const madeIn = (folder: string) =>
  (readFileIfExists(join(folder, 'made')) ?? '').split('\n').filter((line) => / x*;$/.test(line))

it('killed at any moment: every batch that was made is applied once, none has the number of another', async () => {
  const cap = 64 << 20
  const folder = prepare(cap)
  await lives(
    () => madeIn(folder).length > ROUNDS,
    () => life(folder),
  )
  const store = drain(folder, cap)
  expectOnePayloadANumber(folder, store)
  const applied = new Set(store.payloads)
  expect(madeIn(folder).filter((payload) => !applied.has(payload))).toEqual([])
  expect(store.payloads.filter((payload) => payload.startsWith('G\t'))).toEqual([])
})

it('killed at any moment with a full spool: what is not applied is within a gap', async () => {
  const cap = 6000
  const folder = prepare(cap)
  const lived = await lives(
    () => batchesIn(folder, 'sent').some(({ payload }) => payload.startsWith('G\t')),
    () => life(folder),
  )
  const store = drain(folder, cap)
  expectOnePayloadANumber(folder, store)
  const applied = new Set(store.payloads)
  const gaps = store.payloads.filter((payload) => payload.startsWith('G\t'))
  const lost = gaps.reduce((sum, gap) => sum + 1 + Number(gap.split('\t')[2]) - Number(gap.split('\t')[1]), 0)
  const missing = madeIn(folder).filter((payload) => !applied.has(payload)).length
  expect(missing).toBeGreaterThan(0)
  expect(lost).toBeGreaterThanOrEqual(missing)
  // A life that is killed between append() and its note in `made` has one that is lost but not missing.
  expect(lost).toBeLessThanOrEqual(missing + lived)
})

it('killed, and the end of the newest file lost with the power: no number is used twice, no batch applied twice', async () => {
  const cap = 64 << 20
  const folder = prepare(cap)
  const live = async () => {
    await life(folder)
    const newest = readdirSync(join(folder, 'spool'))
      .filter((name) => name.endsWith('.seg'))
      .sort()
      .at(-1)
    if (!newest || Math.random() < 0.3) return
    const path = join(folder, 'spool', newest)
    truncateSync(path, Math.floor(statSync(path).size * Math.random()))
  }
  const isData = ({ payload }: Batch) => !payload.startsWith('G\t')
  await lives(() => batchesIn(folder, 'store').filter(isData).length > ROUNDS, live)
  const store = drain(folder, cap)
  // Numbers of batches that were sent but neither applied nor kept may come again: only the store's view
  // counts.
  const payloads = store.applied.filter(isData).map(({ payload }) => payload)
  expect(new Set(payloads).size).toBe(payloads.length)
})
