import { queryWarnings, type Warning } from '../../../model/messages/warnings.ts'
import type { CustomSqlCheck } from '../../../model/settings/custom-check.ts'
import { errorMessage } from '../../../platform/log.ts'
import type { Table } from '../../../tables/core/table.ts'
import { truncatePrintable } from '../../../text/format/table.ts'
import { subtractList } from '../../../text/parse/difference.ts'
import type { QuerySources } from '../../core/handler.ts'
import { runSqlInSandbox, type SqlResult } from '../../sql/engine-client.ts'
import { SqlLoader, type SqlLoadSummary } from '../../sql/loader.ts'
import { customCheckFieldsByView, sqlViews } from '../../sql/views.ts'
import type { CheckSnapshot, TestQueryResult } from '../engine/snapshot.ts'
import type { CheckTest, TestFinding } from '../engine/types.ts'

/** Time for all queries of one run, and memory per query in MiB. */
const LIMITS = { seconds: 20, memory: 512 }
const MAX_SUBJECT_CHARS = 200

/** Creates a test that reports each row of a query as a failure of the host named in the row. */
export function createSqlTest({ name, query, message }: CustomSqlCheck): CheckTest {
  return {
    name,
    query,
    needs: [],
    createEvaluator: (snapshot) => (hostname) => {
      const { tables, rows, unknownReason } = snapshot.queryResults!.get(query)!
      const unknown = (reason: string): TestFinding => ({ verdict: 'unknown', about: {}, reason })
      const unknownTable = tables.find((table) => !snapshot.rows(table, hostname))
      if (unknownTable)
        return { checked: 0, findings: [unknown(snapshot.explainUnknown(unknownTable, hostname))] }
      const failed = (rows.get(hostname) ?? []).map(
        (what): TestFinding => ({ verdict: 'failed', about: what === '' ? {} : { what }, reason: message }),
      )
      if (unknownReason === undefined) return { checked: Math.max(1, failed.length), findings: failed }
      return { checked: failed.length, findings: [...failed, unknown(unknownReason)] }
    },
  }
}

/**
 * Runs the tests' queries at the time of the snapshot, keyed by SQL text. Never rejects: a failed query has
 * an `unknownReason`.
 */
export async function runTestQueries(
  tests: readonly CheckTest[],
  snapshot: CheckSnapshot,
  sources: QuerySources,
): Promise<ReadonlyMap<string, TestQueryResult>> {
  const results = new Map<string, TestQueryResult>()
  const deadline = performance.now() + 1000 * LIMITS.seconds
  for (const sql of new Set(tests.flatMap(({ query }) => query ?? []))) {
    // Give each query half the remaining time, so that a slow one cannot starve the rest.
    const seconds = Math.round((deadline - performance.now()) / 2000)
    const failed = (error: unknown) => toIncompleteResult(`query failed: ${errorMessage(error)}`)
    if (seconds < 1)
      results.set(sql, toIncompleteResult('query skipped: other SQL checks used up the time limit'))
    else results.set(sql, await runTestQuery(sql, seconds, snapshot, sources).catch(failed))
  }
  return results
}

const toIncompleteResult = (unknownReason: string): TestQueryResult => ({
  tables: [],
  rows: new Map(),
  unknownReason,
})

const INCOMPLETE_HISTORY_CODES: readonly Warning['code'][] = [
  'past-begins',
  'changes-unknown',
  'forgotten',
  'stale',
]

async function runTestQuery(
  sql: string,
  seconds: number,
  snapshot: CheckSnapshot,
  sources: QuerySources,
): Promise<TestQueryResult> {
  let tables: readonly Table[] = []
  let summary!: SqlLoadSummary
  const load: Parameters<typeof runSqlInSandbox>[1] = async (reads, put) => {
    tables = sqlViews.flatMap(({ name, table }) => (table && Object.hasOwn(reads, name) ? table : []))
    summary = await new SqlLoader({ args: {} }, sources, snapshot.at).load(reads, put)
  }
  const result = await runSqlInSandbox({ sql, views: customCheckFieldsByView }, load, { ...LIMITS, seconds })
  if (result.isTruncated || summary.isTruncated) return toIncompleteResult('query exceeded the row limit')
  const historyWarning = summary.warnings.find(({ code }) => INCOMPLETE_HISTORY_CODES.includes(code))
  const unknownHost = snapshot.hostnames.find((hostname) =>
    tables.some((table) => !snapshot.rows(table, hostname)),
  )
  if (result.comparesRows && historyWarning) return toIncompleteResult(queryWarnings.format(historyWarning))
  if (result.comparesRows && unknownHost)
    return toIncompleteResult(`query compares rows, but there is no current data from ${unknownHost}`)
  const rows = groupRowsByHost(result)
  const [hostWithoutAgent] = subtractList([...rows.keys()], summary.hosts)
  if (hostWithoutAgent === undefined)
    return { tables, rows, unknownReason: historyWarning && queryWarnings.format(historyWarning) }
  return {
    tables,
    rows,
    unknownReason: `query returned host ${truncatePrintable(hostWithoutAgent, MAX_SUBJECT_CHARS)}, which has no agent`,
  }
}

function groupRowsByHost({ columns, rows }: SqlResult): TestQueryResult['rows'] {
  const hostColumn = columns.indexOf('hostname')
  const formatRow = (row: SqlResult['rows'][number]) =>
    truncatePrintable(row.toSpliced(hostColumn, 1).join(' '), MAX_SUBJECT_CHARS)
  const byHost = Map.groupBy(rows, (row) => String(row[hostColumn]))
  return new Map([...byHost].map(([hostname, hostRows]) => [hostname, hostRows.map(formatRow)]))
}
