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
import type { Evidence, Selected } from '../engine/snapshot.ts'
import type { Finding, Test } from '../engine/types.ts'

/** What all queries of one judgement may take together, and each of memory, in MiB. */
const LIMITS = { seconds: 20, memory: 512 }
/** Letters of what a failure is about. */
const LONGEST = 200

/** A test that fails for each row of an operator's query, on the host that the row names. */
export function queryTest({ name, query, message }: CustomSqlCheck): Test {
  return {
    name,
    query,
    needs: [],
    judge: (evidence) => (hostname) => {
      const { tables, rows, why } = evidence.selected!.get(query)!
      const unknown = (reason: string): Finding => ({ verdict: 'unknown', about: {}, reason })
      const unread = tables.find((table) => !evidence.rows(table, hostname))
      if (unread) return { of: 0, findings: [unknown(evidence.whyUnknown(unread, hostname))] }
      const failed = (rows.get(hostname) ?? []).map(
        (what): Finding => ({ verdict: 'failed', about: what === '' ? {} : { what }, reason: message }),
      )
      if (why === undefined) return { of: Math.max(1, failed.length), findings: failed }
      return { of: failed.length, findings: [...failed, unknown(why)] }
    },
  }
}

/**
 * What the queries of these tests select at the moment of the evidence, by their texts. Never rejects: one
 * that cannot be answered says why.
 */
export async function selectedBy(
  tests: readonly Test[],
  evidence: Evidence,
  from: QuerySources,
): Promise<ReadonlyMap<string, Selected>> {
  const all = new Map<string, Selected>()
  const end = performance.now() + 1000 * LIMITS.seconds
  for (const sql of new Set(tests.flatMap(({ query }) => query ?? []))) {
    // One that is slow leaves the others as much.
    const seconds = Math.round((end - performance.now()) / 2000)
    const failed = (error: unknown) => notSelected(`its query has no answer: ${errorMessage(error)}`)
    if (seconds < 1) all.set(sql, notSelected('other queries have taken all the time'))
    else all.set(sql, await selectedOnce(sql, seconds, evidence, from).catch(failed))
  }
  return all
}

const notSelected = (why: string): Selected => ({ tables: [], rows: new Map(), why })

/** That changes are missing. */
const LACKING: readonly Warning['code'][] = ['past-begins', 'changes-unknown', 'forgotten', 'stale']

async function selectedOnce(
  sql: string,
  seconds: number,
  evidence: Evidence,
  from: QuerySources,
): Promise<Selected> {
  let tables: readonly Table[] = []
  let about!: SqlLoadSummary
  const load: Parameters<typeof runSqlInSandbox>[1] = async (reads, put) => {
    tables = sqlViews.flatMap(({ name, table }) => (table && Object.hasOwn(reads, name) ? table : []))
    about = await new SqlLoader({ args: {} }, from, evidence.at).load(reads, put)
  }
  const found = await runSqlInSandbox({ sql, views: customCheckFieldsByView }, load, { ...LIMITS, seconds })
  if (found.isCut || about.isCut) return notSelected('its query has more rows than there is room for')
  const lacking = about.notes.find(({ code }) => LACKING.includes(code))
  const unknown = evidence.hostnames.find((one) => tables.some((table) => !evidence.rows(table, one)))
  if (found.compares && lacking) return notSelected(queryWarnings.format(lacking))
  if (found.compares && unknown)
    return notSelected(`its query compares rows, and those of ${unknown} are not known`)
  const rows = rowsByHost(found)
  const [stranger] = subtractList([...rows.keys()], about.hosts)
  if (stranger === undefined) return { tables, rows, why: lacking && queryWarnings.format(lacking) }
  return { tables, rows, why: `its query names ${truncatePrintable(stranger, LONGEST)}, which has no agent` }
}

function rowsByHost({ columns, rows }: SqlResult): Selected['rows'] {
  const at = columns.indexOf('hostname')
  const what = (row: SqlResult['rows'][number]) => truncatePrintable(row.toSpliced(at, 1).join(' '), LONGEST)
  const byHost = Map.groupBy(rows, (row) => String(row[at]))
  return new Map([...byHost].map(([hostname, its]) => [hostname, its.map(what)]))
}
