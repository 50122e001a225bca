import type { CheckSnapshot } from '../../network/state/snapshot.ts'
import type { Row, StoredRow, Table } from '../../tables/core/table.ts'
import { formatShortList } from '../../text/format/short-list.ts'
import type { CheckTest, HostTestOutcome, TestFinding } from './types.ts'

/** A string is the reason for a failure; undefined means that the row passes. */
export type RowProblem =
  | string
  | Required<Pick<TestFinding, 'reason' | 'remoteVteps'>>
  | { readonly unknown: string; readonly isAdvisory?: true }
  | undefined

/** The rows that a test evaluates on each node. */
interface RowScope {
  readonly table: Table
  toSubject(row: Row): TestFinding['about']
  /** Further tables that must be current on the node. */
  readonly extraTables?: readonly Table[]
  where?(row: Row, snapshot: CheckSnapshot, hostname: string): boolean
}

export function evaluateRows<T extends StoredRow>(
  rows: readonly T[],
  toSubject: RowScope['toSubject'],
  findProblem: (stored: T) => RowProblem,
): HostTestOutcome {
  const findings: TestFinding[] = []
  for (const stored of rows) {
    const problem = findProblem(stored)
    if (problem !== undefined)
      findings.push({ ...toFinding(problem, toSubject(stored.row)), since: stored.agentTime })
  }
  return { checked: rows.length, findings }
}

export function toFinding(problem: NonNullable<RowProblem>, about: TestFinding['about'] = {}): TestFinding {
  if (typeof problem === 'string') return { verdict: 'failed', about, reason: problem }
  if ('reason' in problem) return { verdict: 'failed', about, ...problem }
  return {
    verdict: 'unknown',
    about,
    reason: problem.unknown,
    ...(problem.isAdvisory && { isAdvisory: true }),
  }
}

export const toUnknownOutcome = (unknown: string) => ({ checked: 0, findings: [toFinding({ unknown })] })

/** Creates a test that evaluates each row on its own. */
export const createRowTest = (
  name: string,
  scope: RowScope,
  findProblem: (row: Row, snapshot: CheckSnapshot, hostname: string) => RowProblem,
): CheckTest => ({
  ...createIndexedRowTest(name, scope, (snapshot) => (row, hostname) => findProblem(row, snapshot, hostname)),
  isLocal: true,
})

/** Creates a test that compares each row with network-wide data, which `prepare` computes once. */
export function createIndexedRowTest(
  name: string,
  { table, toSubject, extraTables = [], where = () => true }: RowScope,
  prepare: (snapshot: CheckSnapshot) => (row: Row, hostname: string) => RowProblem,
): CheckTest {
  return {
    name,
    needs: [table, ...extraTables],
    createEvaluator(snapshot) {
      const findProblem = prepare(snapshot)
      return (hostname) => {
        const rows = snapshot.rows(table, hostname)?.filter(({ row }) => where(row, snapshot, hostname)) ?? []
        return evaluateRows(rows, toSubject, ({ row }) => findProblem(row, hostname))
      }
    },
  }
}

/** Returns the key shared by the rows to compare; undefined to skip the row. */
type ToKey = (row: Row) => string | undefined

/** Creates a test that an identifier, such as a router ID, is used by at most `maxOwners` nodes. */
export function createUniquenessTest(name: string, scope: RowScope, toKey: ToKey, maxOwners = 1): CheckTest {
  return createIndexedRowTest(name, scope, (snapshot) => {
    const listHosts = (rows: StoredRow[]) => [...new Set(rows.map(({ hostname }) => hostname))]
    const owners = aggregateRows(snapshot.allRows(scope.table), toKey, listHosts)
    return (row, hostname) => {
      const key = toKey(row)
      const hosts = owners.get(key) ?? []
      if (key === undefined || hosts.length <= maxOwners) return undefined
      return `${key} is also used by ${formatShortList(hosts.filter((other) => other !== hostname))}`
    }
  })
}

/** Returns a rule that a field is equal on all nodes. Nodes that differ from the majority fail. */
export function requireMajorityValue(rows: readonly StoredRow[], toKey: ToKey, field: string, label: string) {
  const majority = aggregateRows(rows, toKey, (group) => findMostCommonValue(group, field))
  return (row: Row): RowProblem => {
    const [actual, expected] = [row[field] ?? null, majority.get(toKey(row))]
    if (toKey(row) === undefined || actual === null || actual === expected) return undefined
    return `${label} ${actual} (other nodes: ${expected})`
  }
}

/** Groups rows by a key and reduces each group to one value. */
export function aggregateRows<K, V>(
  rows: readonly StoredRow[],
  toKey: (row: Row) => K,
  reduce: (group: StoredRow[]) => V,
) {
  return new Map([...Map.groupBy(rows, ({ row }) => toKey(row))].map(([key, group]) => [key, reduce(group)]))
}

/** Returns the most frequent value of a field, ignoring rows without one. */
function findMostCommonValue(rows: readonly StoredRow[], field: string): unknown {
  const values = rows.map(({ row }) => row[field] ?? null).filter((value) => value !== null)
  return [...Map.groupBy(values, (value) => value)].sort(([, a], [, b]) => b.length - a.length)[0]?.[0]
}
