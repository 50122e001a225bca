import { type Note, notes } from '../../model/note.ts'
import type { QueryCheck } from '../../model/own-check.ts'
import { sentenceOf } from '../../platform/log.ts'
import type { Table } from '../../tables/table.ts'
import { clipped } from '../../text/table.ts'
import { without } from '../../text/without.ts'
import { type Found, queried } from '../query/engine-child.ts'
import { type About, Loading } from '../query/load.ts'
import { viewFields, views } from '../query/views.ts'
import type { Sources } from '../question.ts'
import type { Finding, Test } from './check.ts'
import type { Selected } from './evidence.ts'

/** What all queries of one judgement may take together, and each of memory, in MiB. */
const LIMITS = { seconds: 12, memory: 512 }
/** Letters of what a failure is about. */
const LONGEST = 200

/** A test that fails for each row of an operator's query, on the host that the row names. */
export function queryTest({ name, query, message }: QueryCheck): Test {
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
 * What the queries of these tests select at a moment, by their texts. Never rejects: one that cannot be
 * answered says why.
 * @param hostnames all that have an agent
 * @param at ms since the epoch
 */
export async function selectedBy(
  tests: readonly Test[],
  hostnames: readonly string[],
  from: Sources,
  at: number,
): Promise<ReadonlyMap<string, Selected>> {
  const all = new Map<string, Selected>()
  const end = performance.now() + 1000 * LIMITS.seconds
  for (const sql of new Set(tests.flatMap(({ query }) => query ?? []))) {
    const seconds = Math.max(0, Math.round((end - performance.now()) / 1000))
    let tables: readonly Table[] = []
    let about: About | undefined
    const load: Parameters<typeof queried>[1] = async (reads, put) => {
      tables = views.flatMap(({ name, table }) => (table && Object.hasOwn(reads, name) ? table : []))
      about = await new Loading({ args: {} }, from, at).load(reads, put)
    }
    try {
      const found = await queried({ sql, views: viewFields }, load, { ...LIMITS, seconds })
      const rows = rowsByHost(found)
      const why = whyNotAll(found, about!, without([...rows.keys()], hostnames))
      all.set(sql, { tables, rows, why })
    } catch (error) {
      all.set(sql, { tables, rows: new Map(), why: `its query has no answer: ${sentenceOf(error)}` })
    }
  }
  return all
}

function rowsByHost({ columns, rows }: Found): Selected['rows'] {
  const at = columns.indexOf('hostname')
  const what = (row: Found['rows'][number]) => clipped(row.toSpliced(at, 1).join(' '), LONGEST)
  const byHost = Map.groupBy(rows, (row) => String(row[at]))
  return new Map([...byHost].map(([hostname, its]) => [hostname, its.map(what)]))
}

/** That changes are missing. What is missing of the rows of one host, the evidence knows. */
const LACKING: readonly Note['code'][] = ['past-begins', 'changes-unknown', 'forgotten', 'stale']

/** @param strangers what its rows call hosts, though no agent has these names */
function whyNotAll(found: Found, about: About, [stranger]: readonly string[]): string | undefined {
  if (found.isCut || about.isCut) return 'its query has more rows than there is room for'
  if (stranger !== undefined) return `its query names ${clipped(stranger, LONGEST)}, which has no agent`
  const lacking = about.notes.find(({ code }) => LACKING.includes(code))
  return lacking && notes.words(lacking)
}
