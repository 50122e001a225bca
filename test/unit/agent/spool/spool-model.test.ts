import { mkdtempSync, readdirSync, rmSync, statSync, truncateSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import fc from 'fast-check'
import { expect, it } from 'vitest'
import { Spool } from '../../../../src/agent/spool/spool.ts'
import { FakeStore, recordingLog } from '../../../support/agent/helpers.ts'
import { countRuns } from '../../../support/thorough.ts'

/** Model state: a spool, the store that it pushes to, and every payload appended so far. */
class Model {
  readonly directory = mkdtempSync(join(tmpdir(), 'model-'))
  readonly store = new FakeStore()
  readonly appended: string[] = []
  readonly capBytes: number
  spool: Spool
  connected = false
  /** True once a file was truncated, which can lose payloads without the spool noticing. */
  wasTruncated = false

  constructor(capBytes: number) {
    this.capBytes = capBytes
    this.spool = this.open()
  }

  open(): Spool {
    return Spool.open(this.directory, { capBytes: this.capBytes, segmentBytes: 300 }, recordingLog())
  }

  connect(): void {
    expect(this.spool.reconcile(this.store.appliedSeq).ready).toBe(true)
    this.connected = true
  }

  /** Simulates an agent restart. */
  restart(): void {
    this.spool.close()
    this.spool = this.open()
    this.connected = false
  }

  end(): void {
    this.spool.close()
    rmSync(this.directory, { recursive: true })
  }
}

type Step = (model: Model) => void

const steps: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.nat(120).map(
      (size): Step =>
        (model) => {
          const payload = `${model.appended.length} ${'x'.repeat(size)}`
          model.appended.push(payload)
          const before = model.spool.last
          expect(model.spool.append(size, payload).seq).toBe(before + 1)
        },
    ),
  },
  { weight: 3, arbitrary: fc.constant<Step>((model) => model.connect()) },
  {
    weight: 4,
    arbitrary: fc.tuple(fc.integer({ min: 1, max: 9 }), fc.nat(500)).map(
      ([count, bytes]): Step =>
        (model) => {
          const batches = model.spool.after(model.store.appliedSeq, count, bytes)
          if (!model.connected) expect(batches).toEqual([])
          else expect(batches.length > 0).toBe(model.spool.last > model.store.appliedSeq)
          for (const batch of batches) model.store.apply(batch)
        },
    ),
  },
  {
    weight: 2,
    arbitrary: fc.nat(5).map(
      (retained): Step =>
        (model) => {
          if (!model.connected) return
          model.spool.trim(model.store.appliedSeq - retained)
          expect(model.spool.first).toBeGreaterThan(model.store.appliedSeq - retained)
        },
    ),
  },
  { weight: 2, arbitrary: fc.constant<Step>((model) => model.restart()) },
  {
    weight: 1,
    arbitrary: fc.constant<Step>((model) => {
      if (model.connected && model.spool.last > model.store.appliedSeq)
        model.spool.replaceWithGap(model.store.appliedSeq + 1, 'refused')
    }),
  },
)

const cutTail: fc.Arbitrary<Step> = fc.double({ min: 0, max: 1, noNaN: true }).map(
  (fraction): Step =>
    (model) => {
      model.spool.close()
      const newest = readdirSync(model.directory)
        .filter((name) => name.endsWith('.seg'))
        .sort()
        .at(-1)
      if (newest)
        truncateSync(
          join(model.directory, newest),
          Math.floor(statSync(join(model.directory, newest)).size * fraction),
        )
      model.wasTruncated = true
      model.spool = model.open()
      model.connected = false
    },
)

function check(capBytes: number, step: fc.Arbitrary<Step>): void {
  fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (sequence) => {
      const model = new Model(capBytes)
      try {
        for (const runStep of sequence) runStep(model)
        model.connect()
        model.store.drain(model.spool)
        expect(model.store.appliedSeq).toBe(model.spool.last)
        const data = model.store.payloads.filter((payload) => !payload.startsWith('G\t'))
        // In append order, without duplicates.
        expect(data).toEqual(model.appended.filter((payload) => data.includes(payload)))
        const numbersLost = model.store.applied
          .filter((batch) => batch.payload.startsWith('G\t'))
          .reduce((sum, batch) => sum + batch.seq - batch.prev, 0)
        if (!model.wasTruncated) expect(data.length + numbersLost).toBe(model.appended.length)
      } finally {
        model.end()
      }
    }),
    { numRuns: countRuns(150) },
  )
}

it('for any sequence of events, every batch is applied once or covered by one gap', () => {
  check(1 << 20, steps)
})

it('every batch is applied once or covered by one gap when the spool overflows', () => {
  check(1500, steps)
})

it('no batch is applied twice or out of order when the last segment is truncated', () => {
  check(1 << 20, fc.oneof({ weight: 12, arbitrary: steps }, { weight: 1, arbitrary: cutTail }))
})
