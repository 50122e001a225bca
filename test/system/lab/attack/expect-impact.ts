import { expect } from 'vitest'
import { type AttackResult, MAX_IMPACT } from '../../../../lab/attack/trial.ts'

/** Expects that the master never changed, that writes went on, and that the cluster recovered in time. */
export function expectHarmless(found: AttackResult): void {
  const { attack, masterChanges, gapMs, refusedMs, recoveredMs, healthMessages } = found
  process.stdout.write(
    `${attack}: ${gapMs} ms without an acknowledged change, ${refusedMs} ms without a new connection, ` +
      `healthy ${recoveredMs} ms after the attack\n`,
  )
  // "-" in this list is a time without a master.
  expect(masterChanges, healthMessages.join('; ')).toEqual([])
  expect(gapMs).toBeLessThanOrEqual(MAX_IMPACT.gapMs)
  expect(recoveredMs).toBeLessThanOrEqual(MAX_IMPACT.recoveredMs)
}
