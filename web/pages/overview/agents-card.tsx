import type { AgentsResponse } from '../../../src/protocol/alerts/network-verdict.ts'
import { DEVICE_STATE_LABELS } from '../../../src/protocol/poller/device-state.ts'
import { Age } from '../../components/age.tsx'
import { HostLink, StatusBadge, type StatusLevel } from '../../components/common.tsx'
import { OverviewCard } from './overview-card.tsx'

const MAX_LISTED = 6
const LEVELS = { Fresh: 'good', Waiting: 'warning', Rotten: 'bad' } as const satisfies Record<
  string,
  StatusLevel
>

interface AgentsCardProps {
  readonly agents: AgentsResponse['agents'] | undefined
  /** False if the statuses are only the last known ones. */
  readonly isCurrent: boolean
}

/** Counts the agents by status, and lists those that are not fresh, the most recently heard first. */
export function AgentsCard({ agents, isCurrent }: AgentsCardProps) {
  const silent = (agents ?? [])
    .filter(({ status }) => status !== 'Fresh')
    .sort((a, b) => (b.lastChanged ?? 0) - (a.lastChanged ?? 0))
  return (
    <OverviewCard
      title={agents?.some(({ device }) => device) ? 'Agents and devices' : 'Agents'}
      to="/nodes"
      linkText="All nodes"
    >
      {agents ? (
        <ul class="overview-counts" aria-label="Agent counts">
          {Object.entries(LEVELS).map(([status, level]) => {
            const count = agents.filter((agent) => agent.status === status).length
            return (
              <li key={status}>
                <strong>{count}</strong>{' '}
                <StatusBadge level={!isCurrent ? 'unknown' : count > 0 ? level : 'unused'}>
                  {status.toLowerCase()}
                </StatusBadge>
              </li>
            )
          })}
        </ul>
      ) : (
        <p class="muted">Unknown</p>
      )}
      {silent.length > 0 && (
        <ul class="overview-rows" aria-label="Agents that are not fresh">
          {silent.slice(0, MAX_LISTED).map(({ hostname, status, device, lastChanged }) => (
            <li key={hostname}>
              <HostLink name={hostname} />
              <span class="muted">
                {device ? DEVICE_STATE_LABELS[device.state] : status.toLowerCase()},{' '}
                {lastChanged === null ? 'never heard' : 'heard '}
                {lastChanged !== null && <Age time={1000 * lastChanged} />}
              </span>
            </li>
          ))}
        </ul>
      )}
      {silent.length > MAX_LISTED && <p class="overview-note">and {silent.length - MAX_LISTED} more</p>}
    </OverviewCard>
  )
}
