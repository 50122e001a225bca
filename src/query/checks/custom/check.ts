import { queryWarnings } from '../../../model/messages/warnings.ts'
import { checkSpecs } from '../../../model/queries/check-specs.ts'
import type { CustomTableCheck } from '../../../model/settings/custom-check.ts'
import { formatRowKey, type Row, type StoredRow, type Table } from '../../../tables/core/table.ts'
import { findTable } from '../../../tables/index.ts'
import { createHostMatcher } from '../../../text/net/hostname.ts'
import { compileCondition, formatConditionValue } from '../../../text/parse/condition.ts'
import type { Check, Finding, Test } from '../engine/types.ts'
import { queryTest } from './sql-check.ts'

/** The checks that operators have written: each is a test of this one. */
export const own: Check = {
  line: checkSpecs.own,
  reads: [],
  columns: [['What', 'what']],
  summary: [
    ['Total Nodes', 'checkedNodeCount', 'nodes'],
    ['Failed Nodes', 'failedNodeCount', 'failedNodes'],
    ['Unknown Nodes', 'unknownNodeCount', 'unknownNodes'],
  ],
  apart: true,
  tests: [],
  async prepared({ customChecks }) {
    const known = (await customChecks()).flatMap((one) => {
      if ('query' in one) return { test: queryTest(one), reads: [] }
      // One of another version may judge a table that is not known here.
      const table = findTable(one.table)
      return table ? { test: testOf(one, table), reads: [table] } : []
    })
    return {
      ...own,
      reads: known.flatMap(({ reads }) => reads),
      tests: known.map(({ test }) => test),
      ...(known.length > 0 ? {} : { lacks: queryWarnings.create('no-own-checks') }),
    }
  },
}

function testOf({ name, hosts, where, must, atLeast, message }: CustomTableCheck, table: Table): Test {
  const isHost = createHostMatcher(hosts)
  const [fits, holds] = [fitting(where), fitting(must)]
  return {
    name,
    // Of hosts that it does not concern nothing has to be known.
    needs: [],
    judge: (evidence) => (hostname) => {
      if (!isHost(hostname)) return { of: 0, findings: [] }
      const all = evidence.rows(table, hostname)
      if (!all) {
        const reason = evidence.whyUnknown(table, hostname)
        return { of: 0, findings: [{ verdict: 'unknown', about: {}, reason }] }
      }
      const rows = all.filter(({ row }) => fits(row).verdict === true)
      const findings = rows.flatMap((stored) => wrongWith(stored, table, holds(stored.row), message) ?? [])
      if (rows.length >= atLeast) return { of: rows.length, findings }
      const reason = `${message} (${rows.length} of ${atLeast})`
      return { of: rows.length + 1, findings: [...findings, { verdict: 'failed', about: {}, reason }] }
    },
  }
}

function wrongWith(
  { row, agentTime }: StoredRow,
  table: Table,
  { verdict, field = '' }: Judged,
  message: string,
): Finding | undefined {
  if (verdict === true) return undefined
  const about = { what: table.displayName?.(row) ?? formatRowKey(table, row) }
  if (verdict === undefined) return { verdict: 'unknown', about, reason: `its ${field} is not known` }
  return {
    verdict: 'failed',
    about,
    reason: `${message} (${field}: ${formatConditionValue(row[field])})`,
    since: agentTime,
  }
}

/** Whether all conditions hold; undefined: that of this field cannot be judged. */
interface Judged {
  readonly verdict: boolean | undefined
  /** The first that does not hold. */
  readonly field?: string
}

/** One column is right where one of its conditions holds. */
function fitting(conditions: CustomTableCheck['where']): (row: Row) => Judged {
  const columns = Object.entries(conditions).map(([field, all]) => ({
    field,
    all: all.map(compileCondition),
  }))
  return (row) => {
    const judged = columns.map(({ field, all }): Judged => {
      const said = all.map((one) => one(row[field]))
      return { field, verdict: said.includes(true) ? true : said.includes(undefined) ? undefined : false }
    })
    const wrong = judged.find(({ verdict }) => verdict === false)
    return wrong ?? judged.find(({ verdict }) => verdict === undefined) ?? { verdict: true }
  }
}
