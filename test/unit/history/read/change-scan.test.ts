import fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  findNewestChanges,
  forEachDifference,
  forEachTransition,
  type RowTransition,
} from '../../../../src/history/read/change-scan.ts'
import { HistoryDb } from '../../../../src/history/storage/history-db.ts'
import { HOSTS, type Rows, recordSteps, steps, TABLES } from '../../../support/history/random.ts'
import { countRuns } from '../../../support/thorough.ts'

const toKey = ({ hostname, table, key }: RowTransition) => `${hostname} ${table} ${key}`

/** Applies changes to rows, asserting that each `before` matches. */
function replay(rows: Rows, changes: readonly RowTransition[]): Rows {
  const after = new Map(rows)
  for (const change of changes) {
    expect(after.get(toKey(change))).toBe(change.before)
    if (change.after === undefined) after.delete(toKey(change))
    else after.set(toKey(change), change.after)
  }
  return after
}

/** A random history and two points in it. */
const scenario = fc.tuple(steps, fc.nat(), fc.nat())

test('applying the changes of a range to its first state yields its last state', async () => {
  await fc.assert(
    fc.asyncProperty(scenario, async ([steps, a, b]) => {
      const db = new HistoryDb(':memory:')
      const states = recordSteps(db, steps)
      const [first, second] = [a, b].map((n) => n % states.length).sort((x, y) => x - y)
      const [from, before] = states[first!]!
      const [to, after] = states[second!]!
      const changes: RowTransition[] = []
      for (const host of HOSTS)
        forEachTransition(db, host, TABLES, { from, to }, (change) => changes.push(change))
      expect(changes.every(({ at }) => from < at && at <= to)).toBe(true)
      expect(Object.fromEntries(replay(before, changes))).toEqual(Object.fromEntries(after))
      const differences: RowTransition[] = []
      for (const host of HOSTS)
        forEachDifference(db, host, TABLES, { from, to }, (item) => differences.push(item))
      expect(new Set(differences.map(toKey)).size).toBe(differences.length)
      expect(Object.fromEntries(replay(before, differences))).toEqual(Object.fromEntries(after))
      const request = { hosts: HOSTS, tables: TABLES, from, to }
      const limits = { limit: 1000, timeoutMs: 60_000, countAll: false }
      const newest = await findNewestChanges(db, request, limits, (change) => change)
      expect(newest).toMatchObject({ count: changes.length, since: from })
      const inOrder = newest.found.toReversed()
      expect(Object.fromEntries(replay(before, inOrder))).toEqual(Object.fromEntries(after))
      const few = await findNewestChanges(db, request, { ...limits, limit: 3 }, (change) => change)
      expect(few.found).toEqual(newest.found.slice(0, 3))
      const isLate = ({ at }: RowTransition) => at > few.since
      expect(few.found.filter(isLate)).toEqual(newest.found.filter(isLate))
      db.close()
    }),
    { numRuns: countRuns(200) },
  )
})
