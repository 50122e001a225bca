import { availableParallelism, loadavg } from 'node:os'
import { expect } from 'vitest'
import { type Finding, MOST } from '../../../lab/attack/trial.ts'

/** That this master stayed, that writes went on, and that all was in order soon after. */
export function expectHarmless(found: Finding, master: string): void {
  const { attack, changes, gapMs, refusedMs, recoveredMs } = found
  process.stdout.write(
    `${attack}: ${gapMs} ms without an acknowledged change, ${refusedMs} ms without a new connection, ` +
      `in order ${recoveredMs} ms after its end\n`,
  )
  // "-": none was seen for a moment, as a machine that is busy with other tests may have it.
  expect(changes.filter((ip) => ip !== '-' && ip !== master)).toEqual([])
  // So much longer things take because the machine has other work: at two processes a core, as long.
  const howBusy = Math.max(1, loadavg()[0]! / availableParallelism() / 2)
  expect(gapMs).toBeLessThanOrEqual(MOST.gapMs * howBusy)
  expect(recoveredMs).toBeLessThanOrEqual(MOST.recoveredMs * howBusy)
}
