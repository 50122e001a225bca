import { formatAge } from '../../../src/text/format/duration.ts'
import { formatIsoSeconds, isSnapshotName } from '../../../src/text/parse/time.ts'
import { LoadingIndicator, PageLink, StatusBadge, WarningBanner } from '../../components/common.tsx'
import { DataTable } from '../../components/table.tsx'
import { type FetchState, useFetch } from '../../lib/api.ts'
import {
  type ApiResponse,
  type ApiRow,
  getResponseRows,
  getResponseTime,
  getResponseWarnings,
  toTableData,
} from '../../lib/api-rows.ts'
import { getQueryCatalog, toDisplayName, toTimeParams } from '../../lib/query-catalog.ts'
import { buildUrl, navigate, useLocation } from '../../lib/router.ts'
import { LinkTable } from '../topology/link-table.tsx'
import { useTopology } from '../topology/use-topology.ts'
import { TrafficChart } from './traffic-chart.tsx'

/** Section titles, by query name. */
const SESSION_QUERIES = { bgp: 'BGP sessions', ospf: 'OSPF neighbors', bfd: 'BFD sessions', clag: 'MLAG' }
const HISTORY_QUERIES = { events: 'Events (last 24 hours)', changes: 'Changes (last 24 hours)' }
const DAY_MS = 86_400_000
/** The host is implied by the page, and the message already summarizes the other fields. */
const HIDDEN_FIELDS = ['hostname', 'subject', 'before', 'after', 'dbState', 'type', 'recovers']

/** Shows one node: system information, checks, links, traffic, sessions, and recent events and changes. */
export function NodePage() {
  const { search, around } = useLocation()
  const name = search.get('hostname') ?? ''
  const { data, error } = useTopology(around)
  const agents = useFetch<ApiResponse>(buildUrl('/api/v1/agents', { hostname: name }))
  if (error && !data) return <WarningBanner messages={[error.message]} level="bad" />
  if (!data || !(agents.data ?? agents.error)) return <LoadingIndicator />
  const { nodes, bundles } = data.graph
  const node = nodes.get(name)
  if (!node) return <WarningBanner messages={[name === '' ? 'No host selected.' : `Unknown host ${name}.`]} />
  const responseTime = agents.data && getResponseTime(agents.data)
  // Resolve a snapshot name to a timestamp, because the sections query a range that ends there.
  const time =
    around !== undefined && isSnapshotName(around) && responseTime !== undefined
      ? formatIsoSeconds(responseTime)
      : around
  const shownWarningCodes = agents.data?.notes?.map(({ code }) => code) ?? []
  const sectionProps = { name, around: time, shownWarningCodes }
  return (
    <>
      <div class="title">
        <h1>{name}</h1>
        <PageLink to={buildUrl('/topology', { find: name })}>Show in topology</PageLink>
      </div>
      {node.agentStatus === undefined ? (
        <WarningBanner messages={[`${name} has no agent. Showing data reported by its neighbors.`]} />
      ) : (
        <NodeSummary name={name} agents={agents} at={responseTime ?? Date.now()} />
      )}
      {error && <WarningBanner messages={[`Link data is stale: ${error.message}`]} level="bad" />}
      <LinkTable title="Links" bundles={bundles} hostname={name} />
      {node.agentStatus !== undefined && agents.data && <TrafficChart name={name} around={time} />}
      {node.agentStatus !== undefined &&
        Object.entries({ ...SESSION_QUERIES, ...HISTORY_QUERIES }).map(([queryName, title]) => (
          <QuerySection key={`${queryName} ${name}`} title={title} queryName={queryName} {...sectionProps} />
        ))}
    </>
  )
}

interface NodeSummaryProps {
  readonly name: string
  readonly agents: FetchState<ApiResponse>
  /** The selected time in epoch milliseconds. */
  readonly at: number
}

/** Shows the node's inventory and agent details, and the checks that fail or are incomplete on it. */
function NodeSummary({ name, agents, at }: NodeSummaryProps) {
  const toUrl = (queryName: string) => buildUrl(`/api/v1/${queryName}`, { hostname: name })
  const inventory = useFetch<ApiResponse>(toUrl('inventory-brief'))
  const checks = useFetch<ApiResponse>(toUrl('check-all'))
  const { around } = useLocation()
  const [agent = {}] = agents.data ? getResponseRows(agents.data, 'agents') : []
  const [system = {}] = inventory.data ? getResponseRows(inventory.data, 'inventory') : []
  const results = checks.data && getResponseRows(checks.data, 'checks')
  const failed = results?.filter(({ verdict }) => verdict === 'failed') ?? []
  const incomplete =
    results?.filter(({ unknown }) => Number(unknown) > 0).map(({ check }) => toDisplayName(String(check))) ??
    []
  const formatElapsed = (time: unknown) =>
    typeof time === 'number' ? formatAge(at - time * 1000) : undefined
  const details: Readonly<Record<string, unknown>> = {
    Model: system.switch,
    OS: system.os,
    CPU: system.cpu,
    ASIC: system.asic,
    Ports: system.ports,
    Agent: agent.version,
    Uptime: formatElapsed(agent.sysUptime),
    'NTP sync': agent.ntpSync,
  }
  const errors = [agents, inventory, checks].flatMap(({ error }) => error?.message ?? [])
  return (
    <>
      <WarningBanner messages={[...new Set(errors)]} level="bad" />
      {agents.data && <WarningBanner messages={getResponseWarnings(agents.data, around)} />}
      <div class="node-summary">
        <dl aria-label="System information">
          {Object.entries(details).map(([label, value]) =>
            value === undefined || value === null || value === '' ? null : (
              <div key={label} class="detail">
                <dt>{label}</dt>
                <dd>{String(value)}</dd>
              </div>
            ),
          )}
        </dl>
        <section aria-label="Checks">
          <h2>Checks</h2>
          {checks.loading && <LoadingIndicator />}
          {results && failed.length + incomplete.length === 0 && (
            <StatusBadge level="good">No failed checks</StatusBadge>
          )}
          <ul>
            {failed.map(({ check, failed: count }) => (
              <li key={check}>
                <PageLink to={`/validation/${check}`}>
                  <StatusBadge level="bad">
                    {toDisplayName(String(check))}: {String(count)} failed
                  </StatusBadge>
                </PageLink>
              </li>
            ))}
          </ul>
          {incomplete.length > 0 && (
            <StatusBadge level="unknown">Incomplete results: {incomplete.join(', ')}</StatusBadge>
          )}
        </section>
      </div>
    </>
  )
}

interface QuerySectionProps {
  readonly name: string
  readonly title: string
  readonly queryName: string
  readonly around: string | undefined
  /** Codes of the warnings already shown at the top of the page. */
  readonly shownWarningCodes: readonly string[]
}

/** Shows the result of one query for this host. Session sections are hidden when empty. */
function QuerySection({ name, title, queryName, around, shownWarningCodes }: QuerySectionProps) {
  const { path, search } = useLocation()
  const query = getQueryCatalog().find((candidate) => candidate.name === queryName)!
  const [[list = '', fields = {}] = []] = query.lists
  const isHistorical = queryName in HISTORY_QUERIES
  const recentRange = isHistorical && around === undefined ? { between: '1d', and: 'now' } : {}
  const [timeParams, timeWarning] = toTimeParams(query, recentRange, around, DAY_MS)
  const params = { hostname: name, ...recentRange, ...timeParams }
  const { data, error } = useFetch<ApiResponse>(buildUrl(`/api/v1/${queryName}`, params, ''))
  const visibleFields = Object.fromEntries(
    Object.entries(fields).filter(([field]) => !HIDDEN_FIELDS.includes(field)),
  )
  const rows: readonly ApiRow[] = data ? getResponseRows(data, list) : []
  const newWarnings =
    data?.notes?.filter(({ code }) => code === 'unreadable' || !shownWarningCodes.includes(code)) ?? []
  const warnings = [
    timeWarning ?? [],
    error?.message ?? [],
    getResponseWarnings({ notes: newWarnings }, undefined),
  ].flat()
  if (warnings.length + rows.length === 0 && !isHistorical) return null
  const pageParams = Object.fromEntries(search)
  return (
    <section>
      <h2>{title}</h2>
      <WarningBanner messages={warnings} />
      {data && isHistorical && rows.length === 0 && <p class="muted">None.</p>}
      {rows.length > 0 && (
        <DataTable
          name={title}
          {...toTableData(visibleFields, rows, Date.now())}
          sort={pageParams[queryName] ?? ''}
          onSort={(sort) => navigate(buildUrl(path, { ...pageParams, [queryName]: sort }), false)}
        />
      )}
    </section>
  )
}
