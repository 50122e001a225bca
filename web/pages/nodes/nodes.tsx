import { useMemo, useState } from 'preact/hooks'
import { pluralize } from '../../../src/base/text/format/plurals-and-periods.ts'
import { findSelectorProblem, isLabelSelector } from '../../../src/base/text/net/node-selector.ts'
import { isOpen } from '../../../src/protocol/alerts/api-alerts.ts'
import type { AdminAction } from '../../../src/protocol/console/console-api.ts'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import type { FullTopology } from '../../../src/protocol/query/topology.ts'
import { AdminActionForm } from '../../components/action-form.tsx'
import { LoadingIndicator, PageLink, WarningBanner } from '../../components/common.tsx'
import { LiveIndicator, RequestFailure } from '../../components/poll-status.tsx'
import { useFetch, useSession } from '../../lib/api.ts'
import { getResponseWarnings } from '../../lib/api-rows.ts'
import { buildUrl, navigate, type UrlParams, useLocation } from '../../lib/router.ts'
import { Advice } from './node-facts.tsx'
import type { Evidence } from './node-health.ts'
import {
  buildNodeRows,
  type NodeRow,
  needsAttention,
  parseSortOrder,
  searchRows,
  sortRows,
} from './node-rows.ts'
import { NodeTable } from './node-table.tsx'
import { useNodes } from './use-nodes.ts'

const POLL_INTERVAL_MS = 10_000
const MAX_NAMED_NODES = 3
const DOUBTS: Partial<Record<Evidence, string>> = {
  unevaluated: 'Alerts are not fully evaluated, so a node that reports may still have a fault.',
  truncated: 'An alert has too many nodes to name them all, so a node that reports may still be affected.',
}

/** Lists the agents, the polled devices and the hosts that wait for approval, problems first. */
export function NodesPage() {
  const { around } = useLocation()
  const { administers } = useSession()
  const { nodes, alerts, evidence } = useNodes({}, POLL_INTERVAL_MS)
  const [approval, setApproval] = useState<AdminAction>()
  const records = nodes.data?.['node-summary']
  // Cabling rarely changes a role, so the topology is read once for each number of nodes.
  const lacksRoles = records?.some(({ role }) => role === null)
  const topology = useFetch<FullTopology>(
    lacksRoles ? buildUrl(toRestPath('topology')) : undefined,
    records?.length,
  )
  const rows = useMemo(
    () =>
      buildNodeRows(
        records ?? [],
        alerts.data?.alerts.filter(isOpen) ?? [],
        topology.data?.nodes ?? [],
        evidence,
      ),
    [records, alerts.data, topology.data, evidence],
  )
  // The polls render this page every second.
  const list = useMemo(() => <NodeList rows={rows} onApprove={setApproval} />, [rows])
  const doubt = rows.length > 0 && (alerts.data ?? alerts.error) && DOUBTS[evidence]
  const notes = nodes.data?.notes?.filter(({ code }) => code !== 'no-agents') ?? []
  return (
    <section class="nodes-page">
      <div class="title">
        <h1>Nodes</h1>
        <LiveIndicator poll={nodes} isOutdated={evidence === 'stale'} />
        {administers && rows.length > 0 && <PageLink to="/settings">Add nodes</PageLink>}
      </div>
      <RequestFailure error={nodes.error} />
      <WarningBanner messages={[...getResponseWarnings({ notes }), ...(doubt ? [doubt] : [])]} />
      {approval && around === undefined && (
        <AdminActionForm
          key={approval.description}
          action={approval}
          onClose={() => setApproval(undefined)}
          onDone={nodes.refresh}
        />
      )}
      {!records && !nodes.error && <LoadingIndicator />}
      {records && (rows.length > 0 ? list : <NoNodes isPast={around !== undefined} />)}
    </section>
  )
}

interface NodeListProps {
  readonly rows: readonly NodeRow[]
  readonly onApprove: (action: AdminAction) => void
}

function NodeList({ rows, onApprove }: NodeListProps) {
  const { path, search } = useLocation()
  const { administers } = useSession()
  const params = Object.fromEntries(search)
  const { find = '', sort = '', details = '' } = params
  const update = (overrides: UrlParams) => navigate(buildUrl(path, { ...params, ...overrides }), false)
  const order = parseSortOrder(sort)
  const found = sortRows(searchRows(rows, find), order)
  return (
    <>
      <div class="nodes-tools">
        <input
          type="search"
          aria-label="Search nodes"
          placeholder="Name, address, platform or site=ams"
          value={find}
          autocapitalize="none"
          spellcheck={false}
          onInput={(event) => update({ find: event.currentTarget.value })}
        />
        <span class="muted" role="status">
          {summarize(found, rows.length)}
        </span>
        <label>
          <input
            type="checkbox"
            checked={details !== ''}
            onChange={(event) => update({ details: event.currentTarget.checked ? 'agent' : '' })}
          />
          Agent details
        </label>
      </div>
      {!administers && found.some(({ asking }) => asking) && (
        <p class="muted">Only administrators can approve nodes.</p>
      )}
      <Hints rows={found} />
      {found.length === 0 ? (
        <NoMatch find={find.trim()} />
      ) : (
        <NodeTable
          rows={found}
          hasAgentColumns={details !== ''}
          order={order}
          onSort={(next) => update({ sort: next })}
          onApprove={administers ? onApprove : undefined}
        />
      )}
    </>
  )
}

function summarize(found: readonly NodeRow[], total: number): string {
  const count = `${found.length < total ? `${found.length} of ` : ''}${pluralize(total, 'node')}`
  const troubled = found.filter(needsAttention).length
  return troubled === 0 ? count : `${count}, ${pluralize(troubled, 'needs', 'need')} attention`
}

/** Says once what is not set up, which in a new network is the same on every node. */
function Hints({ rows }: Pick<NodeListProps, 'rows'>) {
  const hints = rows.flatMap(({ hostname, problems }) =>
    problems.filter(({ level }) => level === 'hint').map((problem) => ({ hostname, problem })),
  )
  return (
    <>
      {Array.from(
        Map.groupBy(hints, ({ problem }) => problem.code),
        ([code, group]) => (
          <p key={code} class="nodes-hint">
            {group[0]!.problem.title} on{' '}
            {group.length > MAX_NAMED_NODES
              ? pluralize(group.length, 'node')
              : group.map(({ hostname }) => hostname).join(', ')}
            . <Advice problem={group[0]!.problem} />
          </p>
        ),
      )}
    </>
  )
}

function NoMatch({ find }: { readonly find: string }) {
  if (isLabelSelector(find))
    return <p class="card">{findSelectorProblem(find) ?? 'No node has these labels'}.</p>
  return (
    <p class="card">
      No node matches. This list has only the main addresses of each node.{' '}
      <PageLink to={buildUrl('/search', { q: find })}>Search the whole network</PageLink>
    </p>
  )
}

function NoNodes({ isPast }: { readonly isPast: boolean }) {
  const { administers } = useSession()
  if (isPast) return <p class="card">No node was known at this time.</p>
  if (!administers) return <p class="card">No nodes yet. An administrator can add them.</p>
  return (
    <div class="card nodes-empty">
      <h2>No nodes yet</h2>
      <p>
        <PageLink to="/settings">Create the install line</PageLink>, and paste it on each Linux switch or
        server. <code class="node-command">sudo netq setup node</code> on a server prints it too.
      </p>
      <p>
        If a switch or router cannot run the agent,{' '}
        <PageLink to="/settings/devices">add it as a polled device</PageLink>.
      </p>
    </div>
  )
}
