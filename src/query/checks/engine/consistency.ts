import type { Row, StoredRow, Table } from '../../../tables/core/table.ts'
import type { CheckSnapshot } from './snapshot.ts'
import { type CheckTest, evaluateRows, type TestFinding } from './types.ts'

/** Of a table's rows everywhere, the values by what they are of: all that have to agree, or may not. */
function groupAllRows(
  snapshot: CheckSnapshot,
  table: Table,
  toKey: (row: Row) => string | undefined,
): ReadonlyMap<string | undefined, readonly StoredRow[]> {
  const rows = snapshot.hostnames.flatMap((hostname) => snapshot.rows(table, hostname) ?? [])
  return Map.groupBy(rows, ({ row }) => toKey(row))
}

/** Names in a reason, at most: made-up hosts may be thousands. */
const MAX_LISTED_NAMES = 5

/** Some names, and how many more there are. */
export function formatShortList(names: readonly string[]): string {
  const omitted = names.length - MAX_LISTED_NAMES
  return `${names.slice(0, MAX_LISTED_NAMES).join(', ')}${omitted > 0 ? ` and ${omitted} more` : ''}`
}

interface GroupingOptions {
  readonly name: string
  readonly table: Table
  /** What the rows have in common that are compared; undefined: this row is not. */
  toKey(row: Row): string | undefined
  toSubject(row: Row): TestFinding['about']
}

/** A test that an identity, such as a router id, is on so many nodes at most. */
export function createUniquenessTest({
  name,
  table,
  toKey,
  toSubject,
  maxOwners = 1,
}: GroupingOptions & { readonly maxOwners?: number }): CheckTest {
  return {
    name,
    needs: [table],
    createEvaluator(snapshot) {
      const owners = new Map(
        [...groupAllRows(snapshot, table, toKey)].map(([identity, rows]) => [
          identity,
          [...new Set(rows.map(({ hostname }) => hostname))],
        ]),
      )
      return (hostname) =>
        evaluateRows(snapshot.rows(table, hostname) ?? [], ({ row }) => {
          const identity = toKey(row)
          const hosts = owners.get(identity) ?? []
          if (identity === undefined || hosts.length <= maxOwners) return undefined
          const others = hosts.filter((other) => other !== hostname)
          return {
            verdict: 'failed',
            about: toSubject(row),
            reason: `${identity} is also used by ${formatShortList(others)}`,
          }
        })
    },
  }
}

/** A test that a field, called `word`, is the same on all nodes; who differs from most has failed. */
export function createConsistencyTest({
  name,
  table,
  toKey,
  toSubject,
  field,
  label,
}: GroupingOptions & { readonly field: string; readonly label: string }): CheckTest {
  return {
    name,
    needs: [table],
    createEvaluator(snapshot) {
      const groups = groupAllRows(snapshot, table, toKey)
      const majority = new Map(
        [...groups].map(([key, rows]) => [key, findMostCommon(rows.map(({ row }) => row[field]))]),
      )
      return (hostname) =>
        evaluateRows(snapshot.rows(table, hostname) ?? [], ({ row }) => {
          const [actual, expected] = [row[field] ?? null, majority.get(toKey(row))]
          if (toKey(row) === undefined || actual === null || actual === expected) return undefined
          return {
            verdict: 'failed',
            about: toSubject(row),
            reason: `${label} ${actual} (other nodes: ${expected})`,
          }
        })
    },
  }
}

/** The value that most of them have; undefined: none is told. */
export function findMostCommon(values: readonly unknown[]): unknown {
  const reported = values.filter((value) => value !== null && value !== undefined)
  const groups = Map.groupBy(reported, (value) => value)
  return [...groups].sort(([, a], [, b]) => b.length - a.length)[0]?.[0]
}
