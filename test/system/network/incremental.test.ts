import { beforeAll, expect, test, vi } from 'vitest'
import { toTestTimeout } from '../../setup/background.ts'
import { compareAfterRandomChanges } from '../../support/query/random-changes.ts'

// The time limits of the checks must not expire in a starved process.
beforeAll(() => void vi.useFakeTimers({ toFake: ['performance'] }))

test.for([1, 2, 3, 4])(
  'incremental and full evaluation agree after each of 2,500 random changes, with seed %i',
  { timeout: toTestTimeout(600_000) },
  async (seed) => {
    expect((await compareAfterRandomChanges(seed, 2500)).size).toBeGreaterThan(15)
  },
)
