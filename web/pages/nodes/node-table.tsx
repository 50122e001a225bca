import type { ComponentChildren } from 'preact'
import { formatAge } from '../../../src/base/text/format/duration.ts'
import type { AdminAction } from '../../../src/protocol/console/console-api.ts'
import { Age } from '../../components/age.tsx'
import { getAlertLevel } from '../../components/alert-list.tsx'
import { HostLink, PageLink, StatusBadge } from '../../components/common.tsx'
import { buildUrl } from '../../lib/router.ts'
import { useReferenceTime } from '../../lib/time.ts'
import { useGrowingList } from '../topology/problem-list.tsx'
import { createApproveAction } from './approval.ts'
import { Advice, NodeAddresses, NodeLabels, NodeRole } from './node-facts.tsx'
import type { ColumnKey, NodeRow, SortOrder } from './node-rows.ts'

const INITIAL_ROWS = 100
const MAX_ADDRESSES = 2

interface RowProps {
  readonly row: NodeRow
  /** Undefined if the user may not approve. */
  readonly onApprove: ((action: AdminAction) => void) | undefined
}

type Column = readonly [key: ColumnKey, heading: string, render: (props: RowProps) => ComponentChildren]

const COLUMNS: readonly Column[] = [
  ['hostname', 'Node', ({ row }) => <NodeName row={row} />],
  ['health', 'Health', (props) => <Health {...props} />],
  ['role', 'Role', ({ row }) => row.role && <NodeRole row={row} />],
  [
    'addresses',
    'Addresses',
    ({ row }) =>
      row.addresses.length > 0 && <NodeAddresses addresses={row.addresses.slice(0, MAX_ADDRESSES)} />,
  ],
  ['platform', 'Platform', ({ row }) => (row.os ?? row.model) && <Platform row={row} />],
  ['alerts', 'Open alerts', ({ row }) => row.alerts.length > 0 && <Alerts row={row} />],
]

const AGENT_COLUMNS: readonly Column[] = [
  ['version', 'Agent', ({ row }) => row.version],
  ['ntpSync', 'NTP sync', ({ row }) => row.version && (row.status === 'Fresh' ? row.ntpSync : 'unknown')],
  ['sysUptime', 'Uptime', ({ row }) => row.sysUptime !== null && <Uptime row={row} since={row.sysUptime} />],
  [
    'agentUptime',
    'Agent uptime',
    ({ row }) => row.agentUptime !== null && <Uptime row={row} since={row.agentUptime} />,
  ],
  [
    'lastChanged',
    'Last heard',
    ({ row }) => row.lastChanged !== null && <Age time={1000 * row.lastChanged} />,
  ],
]

interface NodeTableProps extends Pick<RowProps, 'onApprove'> {
  readonly rows: readonly NodeRow[]
  readonly hasAgentColumns: boolean
  readonly order: SortOrder
  readonly onSort: (sort: string) => void
}

/** Lists nodes. It is not a `DataTable`, whose cells hold one text each, and no links or buttons. */
export function NodeTable({ rows, hasAgentColumns, order, onSort, onApprove }: NodeTableProps) {
  const [shown, moreButton] = useGrowingList(rows, INITIAL_ROWS)
  const columns = hasAgentColumns ? [...COLUMNS, ...AGENT_COLUMNS] : COLUMNS
  const direction = order.isDescending ? 'descending' : 'ascending'
  return (
    <div>
      <table class={hasAgentColumns ? 'node-table wide' : 'node-table'} aria-label="Nodes">
        <thead>
          <tr>
            {columns.map(([key, heading]) => (
              <th
                key={key}
                scope="col"
                class={`node-${key}-cell`}
                aria-sort={key === order.key ? direction : 'none'}
              >
                <button
                  type="button"
                  onClick={() => onSort(key === order.key && !order.isDescending ? `-${key}` : key)}
                >
                  {heading}
                </button>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {shown.map((row) => (
            <tr key={row.hostname}>
              {columns.map(([key, heading, render], i) => (
                <td
                  key={key}
                  class={`node-${key}-cell`}
                  data-heading={i < COLUMNS.length ? undefined : heading}
                >
                  {render({ row, onApprove })}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      {moreButton}
    </div>
  )
}

function NodeName({ row: { hostname, status, device, unaccepted, labels } }: Pick<RowProps, 'row'>) {
  return (
    <>
      <strong>{status === 'Pending' ? hostname : <HostLink name={hostname} />}</strong>
      {device && <span class="muted"> polled</span>}
      {unaccepted && <span class="muted"> unaccepted</span>}
      <NodeLabels labels={Object.entries(labels).filter(([key]) => key !== 'role')} />
    </>
  )
}

function Health({ row, onApprove }: RowProps) {
  const approval = onApprove && createApproveAction(row)
  return (
    <>
      <StatusBadge level={row.health.level}>{row.health.label}</StatusBadge>
      {row.problems
        .filter(({ level }) => level !== 'hint')
        .map((problem) => (
          <p key={problem.code} class="node-problem">
            {problem.reason}{' '}
            <span class="muted">
              <Advice problem={problem} />
            </span>
          </p>
        ))}
      {approval && (
        <button type="button" class="primary" onClick={() => onApprove(approval)}>
          Approve
        </button>
      )}
    </>
  )
}

function Platform({ row: { os, model } }: Pick<RowProps, 'row'>) {
  return (
    <>
      <p>{os}</p>
      <p class="muted">{model}</p>
    </>
  )
}

function Alerts({ row: { hostname, alerts } }: Pick<RowProps, 'row'>) {
  const worst = alerts[0]!
  return (
    <>
      <PageLink to={`/alerts/${worst.id}`} class="node-alert" title={worst.summary}>
        <StatusBadge level={getAlertLevel(worst)}>{worst.fault ?? worst.summary}</StatusBadge>
      </PageLink>
      {alerts.length > 1 && (
        <PageLink to={buildUrl('/node', { hostname })} class="node-more-alerts">
          and {alerts.length - 1} more
        </PageLink>
      )}
    </>
  )
}

/** A silent node may be powered off. */
function Uptime({ row, since }: Pick<RowProps, 'row'> & { readonly since: number }) {
  const now = useReferenceTime()
  return <>{row.status === 'Fresh' ? formatAge(now - 1000 * since) : 'unknown'}</>
}
