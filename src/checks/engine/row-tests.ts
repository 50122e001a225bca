import { formatShortList, selectListed } from '../../base/text/format/short-list.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { mayLagBehind } from '../../network/state/sampling.ts'
import type { Row, StoredRow, Table } from '../../tables/core/table.ts'
import type { CheckTest, HostTestOutcome, TestFinding } from './types.ts'

/** The item is not counted, because a polled device does not provide what the test needs. */
export const NOT_PROVIDED = Symbol('not provided')
/** Like `NOT_PROVIDED`, for an item that looks broken, but may be meant to be so. */
export const UNDECIDED = Symbol('undecided')
export const NOT_APPLICABLE_OUTCOME: HostTestOutcome = { checked: 0, findings: [], notApplicable: 1 }

/** A string is the reason for a failure; undefined means that the row passes. */
export type RowProblem = ReportedProblem | typeof NOT_PROVIDED | typeof UNDECIDED | undefined

export type ReportedProblem =
  | string
  | Pick<TestFinding, 'reason' | 'subject' | 'remoteVteps' | 'namedNodes' | 'isHarmless'>
  | ({ readonly unknown: string } & Pick<TestFinding, 'isAdvisory' | 'isPending' | 'cutShortBy'>)

/** The rows that a test evaluates on each node. */
interface RowScope {
  readonly table: Table
  toSubject(row: Row): TestFinding['about']
  /** Further tables that must be current on the node. */
  readonly extraTables?: readonly Table[]
  /** The test does not apply to a polled device's row in which one of these is null. */
  readonly fields?: readonly string[]
  where?(row: Row, snapshot: NetworkState, hostname: string): boolean
}

/** From an agent, null means that there is no value. From a polled device, it means that none is known. */
export const lacksFields = (snapshot: NetworkState, hostname: string, row: Row, fields: readonly string[]) =>
  snapshot.isPolled(hostname) && fields.some((field) => (row[field] ?? null) === null)

/** Returns the problem of an item whose other end lacks one of these tables, for now or for good. */
export function findPeerProblem(snapshot: NetworkState, tables: readonly Table[], peer: string): RowProblem {
  if (!snapshot.provides(tables, peer)) return NOT_PROVIDED
  const unknown = snapshot.explainUnknownPeer(tables, peer)
  return unknown === undefined ? undefined : { unknown }
}

/** Stands for a failure that a polled device's next poll may end. */
export const toPendingProblem = (reason: string, device: string) =>
  ({ unknown: `${reason}; waiting for the next poll of ${device}`, isPending: true }) as const

/** Returns a mismatch between two rows as pending if one is polled, and the other has only just changed. */
export function doubtMismatch(snapshot: NetworkState, reason: string, ...ends: readonly RowOrigin[]) {
  const behind = ends.find((end) =>
    ends.some(
      (other) => other.hostname !== end.hostname && mayLagBehind(snapshot, end.hostname, other.agentTime),
    ),
  )
  return behind ? toPendingProblem(reason, behind.hostname) : reason
}

type RowOrigin = Pick<StoredRow, 'hostname' | 'agentTime'>

export function evaluateRows<T extends StoredRow>(
  rows: readonly T[],
  toSubject: RowScope['toSubject'],
  findProblem: (stored: T) => RowProblem,
): HostTestOutcome {
  return evaluateItems(rows, (stored) => {
    const problem = findProblem(stored)
    if (problem === undefined || problem === NOT_PROVIDED) return problem
    const about = toSubject(stored.row)
    return problem === UNDECIDED
      ? { undecided: about }
      : { ...toFinding(problem, about), since: stored.agentTime }
  })
}

/** Undefined means that the item passes. */
export type ItemResult =
  | TestFinding
  | typeof NOT_PROVIDED
  | { readonly undecided: TestFinding['about'] }
  | undefined

export function evaluateItems<T>(items: readonly T[], evaluate: (item: T) => ItemResult): HostTestOutcome {
  const findings: TestFinding[] = []
  const undecided: TestFinding['about'][] = []
  let notApplicable = 0
  for (const item of items) {
    const result = evaluate(item)
    if (result === undefined) continue
    if (result !== NOT_PROVIDED && 'verdict' in result) findings.push(result)
    else {
      notApplicable++
      if (result !== NOT_PROVIDED) undecided.push(result.undecided)
    }
  }
  const checked = items.length - notApplicable
  return notApplicable === 0 ? { checked, findings } : { checked, findings, notApplicable, undecided }
}

export function toFinding(problem: ReportedProblem, about: TestFinding['about'] = {}): TestFinding {
  if (typeof problem === 'string') return { verdict: 'failed', about, reason: problem }
  if ('reason' in problem) return { verdict: 'failed', about, ...problem }
  return {
    verdict: 'unknown',
    about,
    reason: problem.unknown,
    ...(problem.isAdvisory && { isAdvisory: true }),
    ...(problem.isPending && { isPending: true }),
    ...(problem.cutShortBy && { cutShortBy: problem.cutShortBy }),
  }
}

/** Lists the monitored nodes that a finding's columns and reason name. */
export function listNamedNodes(finding: TestFinding, snapshot: NetworkState): string[] {
  const { about, peer, examplePath, namedNodes = [] } = finding
  const names = [about.peerHostname, about.peer, peer, examplePath?.from, ...selectListed(namedNodes)]
  return names.flatMap((name) => (name && snapshot.resolveHost(name)) || [])
}

export const toUnknownOutcome = (
  unknown: string,
  cutShortBy?: TestFinding['cutShortBy'],
): HostTestOutcome => ({
  checked: 0,
  findings: [toFinding({ unknown, ...(cutShortBy && { cutShortBy }) })],
})

/** Stands for an item that a limit kept from being evaluated. The reason names the limit. */
export const toLimitProblem = (unknown: string) => ({ unknown, cutShortBy: 'limit' }) as const

/** Creates a test that evaluates each row on its own. */
export const createRowTest = (
  name: string,
  scope: RowScope,
  findProblem: (row: Row, snapshot: NetworkState, hostname: string) => RowProblem,
): CheckTest => ({
  ...createIndexedRowTest(name, scope, (snapshot) => (row, hostname) => findProblem(row, snapshot, hostname)),
  isLocal: true,
})

/** Creates a test that compares each row with network-wide data, which `prepare` computes once. */
export function createIndexedRowTest(
  name: string,
  { table, toSubject, extraTables = [], fields = [], where = () => true }: RowScope,
  prepare: (snapshot: NetworkState) => (row: Row, hostname: string) => RowProblem,
): CheckTest {
  return {
    name,
    needs: [table, ...extraTables],
    createEvaluator(snapshot) {
      const findProblem = prepare(snapshot)
      return (hostname) => {
        const rows = snapshot.rows(table, hostname)?.filter(({ row }) => where(row, snapshot, hostname)) ?? []
        return evaluateRows(rows, toSubject, ({ row }) =>
          lacksFields(snapshot, hostname, row, fields) ? NOT_PROVIDED : findProblem(row, hostname),
        )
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
      const namedNodes = hosts.filter((other) => other !== hostname)
      return { reason: `${key} is also used by ${formatShortList(namedNodes)}`, namedNodes }
    }
  })
}

/** Returns a rule that a field is equal on all nodes. Nodes that differ from the majority fail. */
export function requireMajorityValue(rows: readonly StoredRow[], toKey: ToKey, field: string, label: string) {
  const majority = aggregateRows(rows, toKey, (group) => findMostCommonValue(group, field))
  return (row: Row): string | undefined => {
    const actual = row[field] ?? null
    const expected = majority.get(toKey(row))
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
