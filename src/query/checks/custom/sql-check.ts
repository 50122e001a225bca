import { errorMessage } from '../../../base/platform/log.ts'
import { truncatePrintable } from '../../../base/text/format/table.ts'
import { subtractList } from '../../../base/text/parse/subtract-list.ts'
import { NOT_APPLICABLE_OUTCOME, toFinding, toUnknownOutcome } from '../../../checks/engine/row-tests.ts'
import type { CheckTest } from '../../../checks/engine/types.ts'
import type { NetworkState } from '../../../network/state/network-state.ts'
import { ApiError } from '../../../protocol/messages/errors.ts'
import { type QueryWarning, queryWarnings } from '../../../protocol/messages/query-warnings.ts'
import type { CustomSqlCheck } from '../../../settings/custom-checks/schema.ts'
import type { Table } from '../../../tables/core/table.ts'
import type { QueryDataSources } from '../../core/handler.ts'
import { runSqlInSandbox, type SqlResult } from '../../sql/engine-client.ts'
import { type SqlLoadSummary, SqlViewLoader } from '../../sql/view-loader.ts'
import { customCheckFieldsByView, sqlViews } from '../../sql/views.ts'

/** Time for all queries of one run, and memory per query in MiB. */
const LIMITS = { seconds: 20, memory: 512 }
const MAX_SUBJECT_CHARS = 200

interface TestQueryResult {
  /** The tables that the query reads. */
  readonly tables?: readonly Table[]
  /** The result rows as text, by host. */
  readonly rows?: ReadonlyMap<string, readonly string[]>
  /** Set if the result may be incomplete. */
  readonly unknownReason: string | undefined
  readonly cutShortBy?: 'limit' | 'deadline'
}

/** Creates a test that reports each row of a query as a failure of the host named in the row. */
export function createSqlTest({ name, query, message }: CustomSqlCheck): CheckTest {
  return {
    name,
    query,
    needs: [],
    load: runTestQueries,
    createEvaluator: (snapshot) => (hostname) => {
      const { tables = [], rows, unknownReason, cutShortBy } = snapshot.getLoaded(runTestQueries).get(query)!
      if (!snapshot.provides(tables, hostname)) return NOT_APPLICABLE_OUTCOME
      const tableProblem = snapshot.explainUnknown(tables, hostname)
      if (tableProblem) return toUnknownOutcome(tableProblem)
      const subjects = rows?.get(hostname) ?? []
      const failed = subjects.map((what) => toFinding(message, what === '' ? {} : { what }))
      if (unknownReason === undefined) return { checked: Math.max(1, failed.length), findings: failed }
      return {
        checked: failed.length,
        findings: [...failed, toFinding({ unknown: unknownReason, ...(cutShortBy && { cutShortBy }) })],
      }
    },
  }
}

/** Runs the queries at the time of the snapshot, keyed by SQL text. A failed query is an unknown result. */
async function runTestQueries(snapshot: NetworkState, sources: QueryDataSources, tests: CheckTest[]) {
  const results = new Map<string, TestQueryResult>()
  const deadline = performance.now() + 1000 * LIMITS.seconds
  for (const sql of new Set(tests.flatMap(({ query }) => query ?? []))) {
    // Give each query half the remaining time, so that a slow one cannot starve the rest.
    const seconds = Math.round((deadline - performance.now()) / 2000)
    if (seconds < 1)
      results.set(sql, {
        unknownReason: 'query skipped: other SQL checks used up the time limit',
        cutShortBy: 'deadline',
      })
    else results.set(sql, await runTestQuery(sql, seconds, snapshot, sources).catch(toFailedQuery))
  }
  return results
}

function toFailedQuery(error: unknown): TestQueryResult {
  const isTooLong = error instanceof ApiError && error.reason.code === 'takes-long'
  return {
    unknownReason: `query failed: ${errorMessage(error)}`,
    ...(isTooLong && { cutShortBy: 'deadline' }),
  }
}

const HISTORY_GAP_CODES: QueryWarning['code'][] = [
  'past-begins',
  'changes-unknown',
  'changes-lost',
  'forgotten',
  'stale',
]

async function runTestQuery(
  sql: string,
  seconds: number,
  snapshot: NetworkState,
  sources: QueryDataSources,
): Promise<TestQueryResult> {
  let tables: readonly Table[] = []
  let summary!: SqlLoadSummary
  const load: Parameters<typeof runSqlInSandbox>[1] = async (reads, put) => {
    tables = sqlViews.flatMap(({ name, table }) => (table && Object.hasOwn(reads, name) ? table : []))
    summary = await new SqlViewLoader({ args: {} }, sources, snapshot.at).load(sql, reads, put)
  }
  const result = await runSqlInSandbox({ sql, views: customCheckFieldsByView }, load, { ...LIMITS, seconds })
  if (result.isTruncated) return { unknownReason: 'query exceeded the row limit', cutShortBy: 'limit' }
  const historyWarning = summary.warnings.find(({ code }) => HISTORY_GAP_CODES.includes(code))
  const historyProblem = historyWarning && queryWarnings.format(historyWarning)
  const unknownHost = snapshot.hostnames.find((hostname) => snapshot.explainStale(tables, hostname))
  if (result.comparesRows && historyProblem) return { unknownReason: historyProblem }
  if (result.comparesRows && unknownHost)
    return { unknownReason: `query compares rows, but there is no current data from ${unknownHost}` }
  const rows = groupRowsByHost(result)
  const [hostWithoutAgent] = subtractList([...rows.keys()], summary.hosts)
  if (hostWithoutAgent === undefined) return { tables, rows, unknownReason: historyProblem }
  const host = truncatePrintable(hostWithoutAgent, MAX_SUBJECT_CHARS)
  return { tables, rows, unknownReason: `query returned host ${host}, which has no agent` }
}

function groupRowsByHost({ columns, rows }: SqlResult) {
  const hostColumn = columns.indexOf('hostname')
  const formatRow = (row: SqlResult['rows'][number]) =>
    truncatePrintable(row.toSpliced(hostColumn, 1).join(' '), MAX_SUBJECT_CHARS)
  const byHost = Map.groupBy(rows, (row) => String(row[hostColumn]))
  return new Map([...byHost].map(([hostname, hostRows]) => [hostname, hostRows.map(formatRow)]))
}
