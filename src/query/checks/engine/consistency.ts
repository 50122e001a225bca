import type { Row, StoredRow, Table } from '../../../tables/core/table.ts'
import type { CheckSnapshot } from './snapshot.ts'
import { type CheckTest, evaluateRows, type TestFinding } from './types.ts'

function groupAllRows(
  snapshot: CheckSnapshot,
  table: Table,
  toKey: (row: Row) => string | undefined,
): ReadonlyMap<string | undefined, readonly StoredRow[]> {
  const rows = snapshot.hostnames.flatMap((hostname) => snapshot.rows(table, hostname) ?? [])
  return Map.groupBy(rows, ({ row }) => toKey(row))
}

/** Bounds the length of a reason, which could otherwise list thousands of hosts. */
const MAX_LISTED_NAMES = 5

/** Lists the first few names and counts the rest. */
export function formatShortList(names: readonly string[]): string {
  const omitted = names.length - MAX_LISTED_NAMES
  return `${names.slice(0, MAX_LISTED_NAMES).join(', ')}${omitted > 0 ? ` and ${omitted} more` : ''}`
}

interface GroupingOptions {
  readonly name: string
  readonly table: Table
  /** Returns the key shared by the rows to compare; undefined to skip the row. */
  toKey(row: Row): string | undefined
  toSubject(row: Row): TestFinding['about']
}

/** Creates a test that an identifier, such as a router ID, is used by at most `maxOwners` nodes. */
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

/** Creates a test that a field is equal on all nodes. Nodes that differ from the majority fail. */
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

/** Ignores null and undefined. */
export function findMostCommon(values: readonly unknown[]): unknown {
  const reported = values.filter((value) => value !== null && value !== undefined)
  const groups = Map.groupBy(reported, (value) => value)
  return [...groups].sort(([, a], [, b]) => b.length - a.length)[0]?.[0]
}
