import { builtinQueries, COMPLETION_QUERY, SNAPSHOT_ARGUMENT } from '../../model/queries/specs.ts'
import { findArgumentField, stringArgument } from '../../tables/core/filters.ts'
import { findTableQuery } from '../../tables/index.ts'
import { macTable } from '../../tables/l2/mac.ts'
import { linkTable } from '../../tables/link/link.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { createHostMatcher } from '../../text/net/hostname.ts'
import type { QueryHandler, QueryParams, QuerySources } from '../core/handler.ts'
import { completeSql } from '../sql/completion.ts'
import { sqlViews } from '../sql/views.ts'

/** Names in an answer: more are no choice to make at a prompt. */
const MOST = 200
/**
 * Of how many hosts the rows are read at most: those of all of a large network take seconds, and are named
 * alike.
 */
const HOSTS = 20

export const completionHandler: QueryHandler = {
  name: COMPLETION_QUERY,
  async execute(asked, from) {
    return { json: await names(asked, from), warnings: [] }
  },
}

/** In natural order. */
async function names(
  { args, hostname }: QueryParams,
  { store: reader, snapshots }: QuerySources,
): Promise<string[]> {
  const [prefix = '', argument] = [stringArgument(args, 'prefix'), stringArgument(args, 'argument')]
  const beginning = (name: string) => name.startsWith(prefix)
  const firstOf = (all: readonly string[]) => [...new Set(all)].sort(naturalCompare).slice(0, MOST)
  if (argument === undefined) {
    const agents = await reader.agents(beginning)
    return firstOf(agents.map((agent) => agent.hostname))
  }
  if (argument === SNAPSHOT_ARGUMENT)
    return firstOf((await snapshots()).map(({ name }) => name).filter(beginning))
  // The interface statistics are no table; their interfaces are those of the links.
  const of = stringArgument(args, 'of') ?? ''
  if (of === builtinQueries.query.name) return firstOf(completeSql(prefix))
  if (of === builtinQueries['query-fields'].name)
    return firstOf(sqlViews.map(({ name }) => name).filter(beginning))
  const table =
    findTableQuery(of)?.table ?? (of === builtinQueries['mac-history'].name ? macTable : linkTable)
  const named = findArgumentField(table, argument)
  if (!named) return []
  const hosts = await reader.agents(hostname === undefined ? undefined : createHostMatcher(hostname))
  const hostnames = hosts.slice(0, HOSTS).map((agent) => agent.hostname)
  // An interface or a VRF without rows in this table is one all the same.
  const also = ['interface', 'vrf'].includes(named.field) && table !== linkTable ? [linkTable] : []
  const tables = [table, ...also].map(({ name }) => name)
  const rows = (await reader.rows(tables, hostnames)).flat()
  return firstOf(
    rows.map(({ row }) => String(row[named.field] ?? '')).filter((name) => name !== '' && beginning(name)),
  )
}
