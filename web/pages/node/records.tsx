import type { ComponentChildren } from 'preact'
import { useMemo } from 'preact/hooks'
import { LoadingIndicator, WarningBanner } from '../../components/common.tsx'
import { DataTable } from '../../components/table.tsx'
import { getResponseRows, toTableData } from '../../lib/api-rows.ts'
import { getQueryCatalog, toTimeParams } from '../../lib/query-catalog.ts'
import { buildUrl, navigate, useLocation } from '../../lib/router.ts'
import type { LazyTableRow } from '../../lib/table/cells.ts'
import { useReferenceTime } from '../../lib/time.ts'
import { LinkTable } from '../topology/link-table.tsx'
import { listCaveats } from '../topology/problems.ts'
import type { useTopology } from '../topology/use-topology.ts'
import { NotProvidedSection } from './not-provided.tsx'
import { QueryProblems } from './query-problems.tsx'
import { useNodeQuery } from './use-node-query.ts'

/** Section titles, by query name. */
const SESSION_QUERIES = { bgp: 'BGP sessions', ospf: 'OSPF neighbors', bfd: 'BFD sessions', clag: 'MLAG' }
const HISTORY_QUERIES = { events: 'Events (last 24 hours)' }
const SESSION_INTERVAL_MS = 15_000
const HISTORY_INTERVAL_MS = 60_000
const AGE_REFRESH_MS = 10_000
const DAY_MS = 86_400_000
/** The host is implied by the page, and the message already summarizes the other fields. */
const HIDDEN_FIELDS = ['hostname', 'subject', 'before', 'after', 'dbState', 'type', 'recovers']

interface NodeLinksProps {
  readonly hostname: string
  readonly topology: ReturnType<typeof useTopology>
  /** Set for a host without an agent. It is shown above the links, if a neighbor reports the host. */
  readonly agentless?: ComponentChildren
}

export function NodeLinks({ hostname, topology, agentless }: NodeLinksProps) {
  const { data, error, isStale } = topology
  const staleness = ['Link data is stale.', error?.message ?? []].flat().join(' ')
  const problem = (error || isStale) && (
    <WarningBanner messages={[data || !error ? staleness : error.message]} level="bad" />
  )
  if (!data) return problem || <LoadingIndicator />
  if (agentless && !data.graph.nodes.has(hostname))
    return <WarningBanner messages={[`Unknown host ${hostname}.`]} />
  return (
    <>
      {agentless && (
        <WarningBanner messages={[`${hostname} has no agent. Showing data reported by its neighbors.`]} />
      )}
      {agentless}
      {problem}
      <LinkTable title="Links" bundles={data.graph.bundles} hostname={hostname} />
      {data.pending.length > 0 && <p class="muted">{listCaveats(data).join(' ')}</p>}
    </>
  )
}

interface NodeRecordsProps {
  readonly hostname: string
  /** False while the agent is not Fresh. */
  readonly isCurrent: boolean
}

/** Shows a node's sessions, and its recent events. */
export function NodeRecords({
  notProvided,
  ...props
}: NodeRecordsProps & { readonly notProvided: readonly string[] }) {
  return (
    <>
      {Object.entries({ ...SESSION_QUERIES, ...HISTORY_QUERIES }).map(([queryName, title]) =>
        notProvided.includes(queryName) ? (
          <NotProvidedSection key={queryName} title={title} />
        ) : (
          <QuerySection key={queryName} title={title} queryName={queryName} {...props} />
        ),
      )}
    </>
  )
}

interface QuerySectionProps extends NodeRecordsProps {
  readonly title: string
  readonly queryName: string
}

/** Shows the result of one query for this host. Session sections are hidden when empty. */
function QuerySection({ hostname, isCurrent, title, queryName }: QuerySectionProps) {
  const { path, search, around } = useLocation()
  const now = useReferenceTime()
  const query = getQueryCatalog().find((candidate) => candidate.name === queryName)!
  const [[list = '', fields = {}] = []] = query.lists
  const isHistorical = queryName in HISTORY_QUERIES
  const range = isHistorical
    ? { between: '1d', and: 'now', ...toTimeParams(query, {}, around, DAY_MS)[0] }
    : {}
  const poll = useNodeQuery(
    queryName,
    { hostname, ...range },
    isHistorical ? HISTORY_INTERVAL_MS : SESSION_INTERVAL_MS,
  )
  const { data, error } = poll
  const table = useMemo(() => {
    // The Tables page has the fields that the CLI's table omits.
    const visibleFields = Object.entries(fields).filter(
      ([field, { position }]) => !HIDDEN_FIELDS.includes(field) && (isHistorical || position !== undefined),
    )
    const { rows, ...rest } = toTableData(
      Object.fromEntries(visibleFields),
      data ? getResponseRows(data, list) : [],
      now,
    )
    return { ...rest, rows: isCurrent && !error ? rows : rows.map(withoutGoodStates) }
  }, [data, error, isCurrent, Math.floor(now / AGE_REFRESH_MS)])
  const isEmpty = table.rows.length === 0
  const isUnreadable = data?.notes?.some(({ code }) => code === 'unreadable')
  if (isEmpty && !isHistorical && !isUnreadable && (!error || data)) return null
  const pageParams = Object.fromEntries(search)
  return (
    <section class="node-section">
      <div class="node-toolbar">
        <h2>{title}</h2>
        {!isCurrent && !isHistorical && <span class="muted">as last reported</span>}
      </div>
      <QueryProblems polls={[poll]} />
      {data && isHistorical && isEmpty && <p class="muted">None.</p>}
      {!isEmpty && (
        <DataTable
          name={title}
          {...table}
          sort={pageParams[queryName] ?? ''}
          onSort={(sort) => navigate(buildUrl(path, { ...pageParams, [queryName]: sort }), false)}
        />
      )}
    </section>
  )
}

/** A session that was established when its node fell silent may not be now. */
const withoutGoodStates =
  (row: LazyTableRow): LazyTableRow =>
  (column) => {
    const cell = row(column)
    return cell.level === 'good' ? { ...cell, level: 'unknown' } : cell
  }
