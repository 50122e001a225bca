import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { builtinQueries, COMPLETION_QUERY, SNAPSHOT_COMPLETION_ARGUMENT } from '../../protocol/query/specs.ts'
import { findArgumentField, getStringArgument } from '../../tables/core/filters.ts'
import { findTableQuery } from '../../tables/index.ts'
import { macTable } from '../../tables/l2/mac.ts'
import { linkTable } from '../../tables/link/link.ts'
import {
  createHostFilter,
  type QueryDataSources,
  type QueryHandler,
  type QueryParams,
} from '../core/handler.ts'
import { completeSql } from '../sql/completion.ts'
import { sqlViews } from '../sql/views.ts'

/** More choices than this are useless at a shell prompt. */
const MAX_COMPLETIONS = 200
/** Only a sample of hosts is read: reading a large network takes seconds, and names repeat across hosts. */
const MAX_SAMPLED_HOSTS = 20

export const completionHandler: QueryHandler = {
  name: COMPLETION_QUERY,
  async execute(params, sources) {
    return { json: await listCompletions(params, sources), warnings: [] }
  },
}

/** Returns the shell completions in natural order. */
async function listCompletions(
  { args, hostname, selectedHosts }: QueryParams,
  { store: reader, snapshots }: QueryDataSources,
): Promise<string[]> {
  const prefix = getStringArgument(args, 'prefix') ?? ''
  const argument = getStringArgument(args, 'argument')
  const hasPrefix = (name: string) => name.startsWith(prefix)
  const sortAndLimit = (candidates: readonly string[]) =>
    [...new Set(candidates)].sort(naturalCompare).slice(0, MAX_COMPLETIONS)
  if (argument === undefined) {
    const agents = await reader.agents(hasPrefix)
    return sortAndLimit(agents.map((agent) => agent.hostname))
  }
  if (argument === SNAPSHOT_COMPLETION_ARGUMENT)
    return sortAndLimit((await snapshots()).map(({ name }) => name).filter(hasPrefix))
  // Queries without a table, such as interface statistics, complete from the link table.
  const queryName = getStringArgument(args, 'of') ?? ''
  if (queryName === builtinQueries.query.name) return sortAndLimit(completeSql(prefix))
  if (queryName === builtinQueries['query-fields'].name)
    return sortAndLimit(sqlViews.map(({ name }) => name).filter(hasPrefix))
  const table =
    findTableQuery(queryName)?.table ??
    (queryName === builtinQueries['mac-history'].name ? macTable : linkTable)
  const target = findArgumentField(table, argument)
  if (!target) return []
  const hosts = await reader.agents(createHostFilter({ hostname, selectedHosts }))
  const hostnames = hosts.slice(0, MAX_SAMPLED_HOSTS).map((agent) => agent.hostname)
  // An interface or VRF exists even if this table has no rows for it.
  const extraTables = ['interface', 'vrf'].includes(target.field) && table !== linkTable ? [linkTable] : []
  const tables = [table, ...extraTables].map(({ name }) => name)
  const rows = (await reader.rows(tables, hostnames)).flat()
  return sortAndLimit(
    rows.map(({ row }) => String(row[target.field] ?? '')).filter((name) => name !== '' && hasPrefix(name)),
  )
}
