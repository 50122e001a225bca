import { expect, test } from 'vitest'
import { pickChange } from '../../support/query/generated-faults.ts'
import { GeneratedNetwork, listSeeds } from '../../support/query/generated-network.ts'
import { compareAfterRandomChanges, compareOnNetwork } from '../../support/query/random-changes.ts'
import { selectCases } from '../../support/thorough.ts'

// test/system/network/incremental.test.ts makes 10,000 changes.
test.for(selectCases([5, 6]))(
  'incremental and full evaluation agree after random changes, with seed %i',
  async (seed) => {
    expect((await compareAfterRandomChanges(seed, 60)).size).toBeGreaterThan(2)
  },
)

test.for(selectCases([1, 2, 6]))('they also agree with tunnels, with seed %i', async (seed) => {
  expect((await compareAfterRandomChanges(seed, 60, true)).size).toBeGreaterThan(2)
})

test.for(selectCases([3, 4]))('they also agree with polled devices, with seed %i', async (seed) => {
  const polledHosts = seed % 2 === 0 ? ['spine01', 'spine02'] : ['spine01', 'leaf02']
  expect((await compareAfterRandomChanges(seed, 40, false, polledHosts)).size).toBeGreaterThan(0)
})

test.for(listSeeds(4))('they also agree on a generated network, with seed %i', async (seed) => {
  const network = new GeneratedNetwork(seed)
  const reasons = await compareOnNetwork(network, seed, 20, { pickChange: () => pickChange(network) })
  expect(reasons.size).toBeGreaterThan(0)
})
