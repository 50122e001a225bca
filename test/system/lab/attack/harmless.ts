import { expect } from 'vitest'
import { type Finding, MOST } from '../../../../lab/attack/trial.ts'

/** Expects that the master never changed, that writes went on, and that the cluster recovered in time. */
export function expectHarmless(found: Finding): void {
  const { attack, changes, gapMs, refusedMs, recoveredMs } = found
  process.stdout.write(
    `${attack}: ${gapMs} ms without an acknowledged change, ${refusedMs} ms without a new connection, ` +
      `in order ${recoveredMs} ms after its end\n`,
  )
  // "-" in this list is a time without a master.
  expect(changes).toEqual([])
  expect(gapMs).toBeLessThanOrEqual(MOST.gapMs)
  expect(recoveredMs).toBeLessThanOrEqual(MOST.recoveredMs)
}
