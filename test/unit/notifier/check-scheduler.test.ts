import { expect, test } from 'vitest'
import { createLog } from '../../../src/base/platform/log.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { CheckScheduler, type CheckSchedulerStores } from '../../../src/notifier/check-scheduler.ts'

/** Fakes the store of a master that has been writable since the given time and has no results yet. */
function fakeConnections(writableSince: number, written: unknown[]): CheckSchedulerStores {
  const store = {
    validations: async () => [],
    readObservations: async () => ({}),
    writeObservations: async (observations: readonly unknown[]) => void written.push(...observations),
  }
  const readHealth = async () => ({ writableSince, markerTime: Date.now() })
  return { openIfOnDuty: async () => store, readHealth } as unknown as CheckSchedulerStores
}

test.each([
  ['not writable yet', 0, 0],
  ['writable just now', Date.now(), 0],
  ['writable for a day', Date.now() - 86_400_000, 24],
])('runs built-in validations only after the master has settled: %s', async (_, since, expectedCount) => {
  const written: unknown[] = []
  await new CheckScheduler(
    resolvePaths('/nowhere'),
    fakeConnections(since, written),
    createLog('test', 'error'),
  ).runDueChecks()
  expect(written).toHaveLength(expectedCount)
})
