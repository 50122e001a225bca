import { expect, test } from 'vitest'
import { CheckScheduler } from '../../../src/notifier/check-scheduler.ts'
import type { NotifierConnections } from '../../../src/notifier/store/notifier-store.ts'
import { resolvePaths } from '../../../src/platform/paths.ts'

/** The store of a master that takes data since then, and has no results yet. */
function local(writableSince: number, written: unknown[]): NotifierConnections {
  const store = {
    isMaster: async () => true,
    validations: async () => [],
    observed: async () => ({}),
    observe: async (observations: readonly unknown[]) => void written.push(...observations),
  }
  const reader = { health: async () => ({ writableSince }) }
  return { store: async () => store, reader: () => reader } as unknown as NotifierConnections
}

test.each([
  ['has not said yet since when it takes data', 0, 0],
  ['takes data since a moment ago', Date.now(), 0],
  ['takes data since yesterday', Date.now() - 86_400_000, 20],
])(
  'the checks that nobody asked for are made by a master that is settled: one that %s',
  async (_, since, made) => {
    const written: unknown[] = []
    await new CheckScheduler(resolvePaths('/nowhere'), local(since, written)).runDueChecks()
    expect(written).toHaveLength(made)
  },
)
