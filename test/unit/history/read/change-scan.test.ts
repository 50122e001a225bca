import fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  findNewestChanges,
  forEachDifference,
  forEachTransition,
  type Transition,
} from '../../../../src/history/read/change-scan.ts'
import { HistoryDb } from '../../../../src/history/storage/history-db.ts'
import { HOSTS, type Rows, steps, TABLES, written } from '../../../support/history/random.ts'

const nameOf = ({ hostname, table, key }: Transition) => `${hostname} ${table} ${key}`

/** The rows after these changes; each has to begin with what there is. */
function replayed(rows: Rows, changes: readonly Transition[]): Rows {
  const after = new Map(rows)
  for (const change of changes) {
    expect(after.get(nameOf(change))).toBe(change.before)
    if (change.after === undefined) after.delete(nameOf(change))
    else after.set(nameOf(change), change.after)
  }
  return after
}

/** A random history, and two moments in it. */
const about = fc.tuple(steps, fc.nat(), fc.nat())

test('what changed between two moments, done to the rows of the first, gives those of the second', async () => {
  await fc.assert(
    fc.asyncProperty(about, async ([steps, one, other]) => {
      const file = new HistoryDb(':memory:')
      const moments = written(file, steps)
      const [first, second] = [one, other].map((n) => n % moments.length).sort((a, b) => a - b)
      const [[from, before], [to, after]] = [moments[first!]!, moments[second!]!]
      const changes: Transition[] = []
      for (const host of HOSTS)
        forEachTransition(file, host, TABLES, { from, to }, (change) => changes.push(change))
      expect(changes.every(({ at }) => from < at && at <= to)).toBe(true)
      expect(Object.fromEntries(replayed(before, changes))).toEqual(Object.fromEntries(after))
      const differences: Transition[] = []
      for (const host of HOSTS)
        forEachDifference(file, host, TABLES, { from, to }, (one) => differences.push(one))
      expect(new Set(differences.map(nameOf)).size).toBe(differences.length)
      expect(Object.fromEntries(replayed(before, differences))).toEqual(Object.fromEntries(after))
      const asked = { hosts: HOSTS, tables: TABLES, from, to }
      const limits = { most: 1000, withinMs: 60_000, counts: false }
      const newest = await findNewestChanges(file, asked, limits, (change) => change)
      expect(newest).toMatchObject({ count: changes.length, since: from })
      const inOrder = newest.found.toReversed()
      expect(Object.fromEntries(replayed(before, inOrder))).toEqual(Object.fromEntries(after))
      const few = await findNewestChanges(file, asked, { ...limits, limit: 3 }, (change) => change)
      expect(few.found).toEqual(newest.found.slice(0, 3))
      const isLate = ({ at }: Transition) => at > few.since
      expect(few.found.filter(isLate)).toEqual(newest.found.filter(isLate))
      file.close()
    }),
    { numRuns: 200 },
  )
})
