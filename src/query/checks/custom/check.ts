import { queryWarnings } from '../../../model/messages/warnings.ts'
import { checkSpecs } from '../../../model/queries/check-specs.ts'
import type { CustomTableCheck } from '../../../model/settings/custom-check.ts'
import { formatRowKey, type Row, type StoredRow, type Table } from '../../../tables/core/table.ts'
import { findTable } from '../../../tables/index.ts'
import { createHostMatcher } from '../../../text/net/hostname.ts'
import { compileCondition, formatConditionValue } from '../../../text/parse/condition.ts'
import type { CheckDefinition, CheckTest, TestFinding } from '../engine/types.ts'
import { createSqlTest } from './sql-check.ts'

/** Runs the operator-defined checks, each as one test. */
export const customCheck: CheckDefinition = {
  line: checkSpecs.own,
  reads: [],
  columns: [['What', 'what']],
  summary: [
    ['Total Nodes', 'checkedNodeCount', 'nodes'],
    ['Failed Nodes', 'failedNodeCount', 'failedNodes'],
    ['Unknown Nodes', 'unknownNodeCount', 'unknownNodes'],
  ],
  hasDisjointTests: true,
  tests: [],
  async prepare({ customChecks }) {
    const loaded = (await customChecks()).flatMap((definition) => {
      if ('query' in definition) return { test: createSqlTest(definition), reads: [] }
      // A check distributed by another release may name a table that this one lacks.
      const table = findTable(definition.table)
      return table ? { test: createTableTest(definition, table), reads: [table] } : []
    })
    return {
      ...customCheck,
      reads: loaded.flatMap(({ reads }) => reads),
      tests: loaded.map(({ test }) => test),
      ...(loaded.length > 0 ? {} : { missingInput: queryWarnings.create('no-own-checks') }),
    }
  },
}

function createTableTest(
  { name, hosts, where, must, atLeast, message }: CustomTableCheck,
  table: Table,
): CheckTest {
  const isHost = createHostMatcher(hosts)
  const [evaluateWhere, evaluateMust] = [compileConditions(where), compileConditions(must)]
  return {
    name,
    // Hosts outside the check's scope need no data.
    needs: [],
    createEvaluator: (snapshot) => (hostname) => {
      if (!isHost(hostname)) return { checked: 0, findings: [] }
      const tableRows = snapshot.rows(table, hostname)
      if (!tableRows) {
        const reason = snapshot.explainUnknown(table, hostname)
        return { checked: 0, findings: [{ verdict: 'unknown', about: {}, reason }] }
      }
      const rows = tableRows.filter(({ row }) => evaluateWhere(row).verdict === true)
      const findings = rows.flatMap(
        (stored) => toFinding(stored, table, evaluateMust(stored.row), message) ?? [],
      )
      if (rows.length >= atLeast) return { checked: rows.length, findings }
      const reason = `${message} (${rows.length} of ${atLeast})`
      return { checked: rows.length + 1, findings: [...findings, { verdict: 'failed', about: {}, reason }] }
    },
  }
}

function toFinding(
  { row, agentTime }: StoredRow,
  table: Table,
  { verdict, field = '' }: ConditionResult,
  message: string,
): TestFinding | undefined {
  if (verdict === true) return undefined
  const about = { what: table.displayName?.(row) ?? formatRowKey(table, row) }
  if (verdict === undefined) return { verdict: 'unknown', about, reason: `${field} has no value` }
  return {
    verdict: 'failed',
    about,
    reason: `${message} (${field}: ${formatConditionValue(row[field])})`,
    since: agentTime,
  }
}

/** `verdict` is undefined if a condition cannot be evaluated. */
interface ConditionResult {
  readonly verdict: boolean | undefined
  /** The first field whose condition failed or could not be evaluated. */
  readonly field?: string
}

/** Every column must match at least one of its conditions. */
function compileConditions(conditions: CustomTableCheck['where']): (row: Row) => ConditionResult {
  const columns = Object.entries(conditions).map(([field, predicates]) => ({
    field,
    predicates: predicates.map(compileCondition),
  }))
  return (row) => {
    const results = columns.map(({ field, predicates }): ConditionResult => {
      const outcomes = predicates.map((predicate) => predicate(row[field]))
      return {
        field,
        verdict: outcomes.includes(true) ? true : outcomes.includes(undefined) ? undefined : false,
      }
    })
    const violated = results.find(({ verdict }) => verdict === false)
    return violated ?? results.find(({ verdict }) => verdict === undefined) ?? { verdict: true }
  }
}
