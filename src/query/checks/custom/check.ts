import { pluralize } from '../../../base/text/format/plurals-and-periods.ts'
import { formatConditionValue } from '../../../base/text/net/filter-condition.ts'
import { compileHostMatcher, isLabelSelector } from '../../../base/text/net/node-selector.ts'
import { NOT_APPLICABLE_OUTCOME, toFinding, toUnknownOutcome } from '../../../checks/engine/row-tests.ts'
import {
  type CheckDefinition,
  type CheckTest,
  NODE_SUMMARY_COUNTERS,
  type TestFinding,
} from '../../../checks/engine/types.ts'
import { queryWarnings } from '../../../protocol/messages/query-warnings.ts'
import { checkSpecs } from '../../../protocol/query/check-specs.ts'
import type { CustomTableCheck } from '../../../settings/custom-checks/schema.ts'
import { formatRowKey, type StoredRow, type Table } from '../../../tables/core/table.ts'
import { findTable } from '../../../tables/index.ts'
import { compileConditions, splitHostPatterns } from './conditions.ts'
import { createSqlTest } from './sql-check.ts'

/** Per check. A wrong rule about routes can fail on millions of rows. */
const MAX_LISTED_ROWS = 100_000

/** Runs the operator-defined checks, each as one test. */
export const allCustomChecks: CheckDefinition = {
  line: checkSpecs.own,
  reads: [],
  columns: { what: 'What' },
  summary: NODE_SUMMARY_COUNTERS,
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
      ...allCustomChecks,
      reads: loaded.flatMap(({ reads }) => reads),
      tests: loaded.map(({ test }) => test),
      ...(loaded.length > 0 ? {} : { missingInput: queryWarnings.create('no-own-checks') }),
    }
  },
}

function createTableTest({ name, hosts, where, must, atLeast, message }: CustomTableCheck, table: Table) {
  const patterns = splitHostPatterns(hosts)
  const evaluateWhere = compileConditions(where)
  const evaluateMust = compileConditions(must)
  const checkRow = ({ row, agentTime }: StoredRow): TestFinding | [] => {
    const { verdict, field = '' } = evaluateMust(row)
    if (verdict === true) return []
    const about = { what: table.displayName?.(row) ?? formatRowKey(table, row) }
    if (verdict === undefined) return toFinding({ unknown: `${field} has no value` }, about)
    const reason = `${message} (${field}: ${formatConditionValue(row[field])})`
    return { ...toFinding(reason, about), since: agentTime }
  }
  return {
    name,
    // Hosts outside the check's scope need no data.
    needs: [],
    reads: [table],
    createEvaluator(snapshot) {
      let listedRows = 0
      const matchers = patterns.map((pattern) => compileHostMatcher(pattern, snapshot))
      const unmatched = patterns.find(
        (pattern, i) => isLabelSelector(pattern) && !snapshot.hostnames.some(matchers[i]!),
      )
      return (hostname) => {
        // Any host may be one that has lost its label.
        if (!matchers.some((matches) => matches(hostname)))
          return unmatched ? toUnknownOutcome(`no node matches ${unmatched}`) : { checked: 0, findings: [] }
        if (!snapshot.provides([table], hostname)) return NOT_APPLICABLE_OUTCOME
        const unknownReason = snapshot.explainUnknown([table], hostname)
        if (unknownReason) return toUnknownOutcome(unknownReason)
        // The model adds to the links of a polled device, whose rows are current here.
        const isPolled = snapshot.isPolled(hostname)
        const reported = isPolled
          ? snapshot.getLastKnownRows(table, hostname)
          : snapshot.rows(table, hostname)!
        const matching = reported.filter(({ row }) => evaluateWhere(row).verdict === true)
        const rows = isPolled
          ? matching.filter(({ row }) => evaluateMust(row).verdict !== undefined)
          : matching
        const rowFindings = rows.flatMap(checkRow)
        const isListed = listedRows + rowFindings.length <= MAX_LISTED_ROWS
        if (isListed) listedRows += rowFindings.length
        const findings = isListed ? rowFindings : summarizeFindings(rowFindings, message)
        if (matching.length >= atLeast) return { checked: rows.length, findings }
        findings.push(toFinding(`${message} (${matching.length} of ${atLeast})`))
        return { checked: rows.length + 1, findings }
      }
    },
  } satisfies CheckTest
}

/** Replaces a host's findings with one per verdict, which counts them. */
function summarizeFindings(findings: readonly TestFinding[], message: string): TestFinding[] {
  return [...Map.groupBy(findings, ({ verdict }) => verdict)].map(([verdict, { length }]) => {
    const count = `${pluralize(length, 'row')}, too many to list`
    return toFinding(
      verdict === 'failed' ? `${message} (${count})` : { unknown: `a column has no value (${count})` },
    )
  })
}
