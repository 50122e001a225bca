import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { findNetworkBlocker } from '../../../../lab/cluster/netns.ts'
import { regressionRounds } from '../../../../lab/faults/regression-rounds.ts'
import { skip } from '../../../setup/skip.ts'
import { sample } from '../../../support/thorough.ts'

const program = join(import.meta.dirname, '../../../../dist/faults.js')

/** Runs the bundle of `npm run faults` directly. */
function faults(...words: readonly string[]): Promise<{ out: string; status: number }> {
  return new Promise((resolve) => {
    execFile(process.execPath, [program, ...words], (error, out, err) => {
      resolve({ out: `${out}${err}`, status: error ? Number(error.code) || 1 : 0 })
    })
  })
}

describe('fault injection run', () => {
  const network = () => {
    const blocker = findNetworkBlocker()
    if (blocker !== undefined) skip(blocker)
  }

  it('passes one round and prints its summary', async () => {
    network()
    // Without a list of kinds, each new kind would change what this seed plans.
    const kinds = ['--kinds', 'kill -9 redis,server cut off']
    const { out, status } = await faults('--seed', '1', '--rounds', '1', '--episodes', 'short', ...kinds)
    expect(out).toMatch(/^S1 R1 [\d:.]+ {2}CHECK passed: acknowledged \d{3,}, lost 0, duplicated 0, /m)
    expect(out).toMatch(
      /\nSeed 1, \d+ min: 1 rounds, \d+ faults, 0 rounds with a violation\.\nChanges: acknowledged \d{3,}, lost 0, duplicated 0, rolled back by a restore \d+\.\nLongest write gap \d+ ms, slowest convergence \d+ ms\.\nChecks applied: redundancy 0, naming 0, paging 0, recovery 1, true time 1, settings 1, detection 0, delivery 0, receivers 1, false alarm 0, external 0\.\n$/,
    )
    expect(status).toBe(0)
  })

  for (const round of sample('regression rounds', regressionRounds, 1, ({ defect }) => defect)) {
    it(`passes the regression round in which ${round.defect}`, async () => {
      network()
      const { out, status } = await faults('--regression', `${regressionRounds.indexOf(round) + 1}`)
      expect(out).toContain('CHECK passed')
      expect(status).toBe(0)
    })
  }

  it('rejects an invalid option without starting', async () => {
    const { out, status } = await faults('--minutes', 'many')
    expect(out).toContain('faults: --minutes needs a valid number, but got many.\nUsage: npm run faults')
    expect(status).toBe(2)
  })
})
