import { useRef, useState } from 'preact/hooks'
import { formatAge } from '../../../src/base/text/format/duration.ts'
import { formatBytes } from '../../../src/base/text/format/units.ts'
import { formatEndpoint } from '../../../src/base/text/net/endpoint.ts'
import type { ConsoleClusterStatus, ConsoleServerStatus } from '../../../src/protocol/console/console-api.ts'
import { type AdminAction, CONSOLE_PORT } from '../../../src/protocol/console/console-api.ts'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import { AdminActionForm } from '../../components/action-form.tsx'
import { Age } from '../../components/age.tsx'
import { ApprovalNotice } from '../../components/approval-notice.tsx'
import {
  HostLink,
  OfflineBanner,
  PageLink,
  StatusBadge,
  StatusIcon,
  type StatusLevel,
} from '../../components/common.tsx'
import { LiveIndicator } from '../../components/poll-status.tsx'
import { useFetch, useSession } from '../../lib/api.ts'
import { useLocation } from '../../lib/router.ts'
import { ClusterActions, listServerActions } from './actions.tsx'
import { HEALTH_LABELS, HEALTH_LEVELS, useClusterStatus } from './cluster-status.ts'
import { FailoverHistory, PastClusterView } from './failover-history.tsx'

const POLL_INTERVAL_MS = 1000
const REQUEST_TIMEOUT_MS = 2500
/**
 * Data is shown as stale after this long, or as soon as a request fails, because the master may have changed.
 */
const STALE_AFTER_MS = 4000

const LEVELS_BY_GRADE: readonly StatusLevel[] = ['good', 'warning', 'bad']
const toStatusLevel = (grade: ConsoleServerStatus['grade']): StatusLevel =>
  grade === null ? 'unknown' : (LEVELS_BY_GRADE[grade] ?? 'unknown')

/** Shows the live cluster status, or the failover history if a time is selected. */
export function ClusterPage() {
  const { around } = useLocation()
  return around === undefined ? <LiveCluster /> : <PastClusterView />
}

function LiveCluster() {
  const poll = useClusterStatus(POLL_INTERVAL_MS, REQUEST_TIMEOUT_MS)
  const { data, error, ageMs } = poll
  const master = data?.servers.find(({ role }) => role === 'master')?.server
  const names = useHostnames(data?.servers.map(({ server }) => server) ?? [])
  const { administers } = useSession()
  const [action, setAction] = useState<AdminAction>()
  if (!data) return error ? <OfflineBanner reason={error.message} /> : null
  const isStale = error !== undefined || ageMs > STALE_AFTER_MS
  return (
    <>
      <div class="title">
        <h1>Cluster</h1>
        <LiveIndicator poll={poll} isOutdated={isStale} />
        <span class="muted">reported by {data.self}</span>
      </div>
      {isStale ? (
        <StaleSummary cluster={data} error={error?.message} ageMs={ageMs} />
      ) : (
        <HealthSummary cluster={data} />
      )}
      <ApprovalNotice />
      {action && <AdminActionForm key={action.title} action={action} onClose={() => setAction(undefined)} />}
      <ul class="servers" aria-label="Servers">
        {data.servers.map((server) => (
          <ServerCard
            key={server.server}
            name={names.get(server.server)}
            server={server}
            cluster={data}
            isStale={isStale}
            actions={administers && !isStale ? listServerActions(server, data) : []}
            onSelect={setAction}
          />
        ))}
      </ul>
      <FailoverHistory master={master} />
      <ClusterActions cluster={data} onSelect={setAction} />
    </>
  )
}

/** Maps server addresses to hostnames, for the servers whose agents report those addresses. */
function useHostnames(servers: readonly string[]): ReadonlyMap<string, string> {
  const url = servers.length === 0 ? undefined : `${toRestPath('resolve')}?addresses=${servers.join()}`
  const { data } = useFetch<{ owners: readonly { address: string; hostname: string }[] }>(url)
  return new Map(data?.owners.map(({ address, hostname }) => [address, hostname]))
}

/** The write rate is averaged over this many polls. */
const RATE_SAMPLES = 10

/** Returns the batches per second that the master applies, or undefined until there are two samples. */
function useWriteRate({ at, servers }: ConsoleClusterStatus): number | undefined {
  const samples = useRef<{ at: number; server: string; applied: number }[]>([])
  const { server, applied = null } = servers.find(({ role }) => role === 'master') ?? {}
  if (server === undefined || applied === null) return undefined
  // Each master has its own counter, so samples from a previous master are dropped.
  const earlier = samples.current.filter((sample) => sample.server === server && sample.at < at)
  samples.current = [...earlier, { at, server, applied }].slice(-RATE_SAMPLES)
  const first = samples.current[0]!
  return first.at < at ? Math.max(0, applied - first.applied) / (at - first.at) : undefined
}

/** Shows the result of `netq config ts check`. */
function HealthSummary({ cluster }: { readonly cluster: ConsoleClusterStatus }) {
  const { state, reasons, agents, sentinels } = cluster
  const rate = useWriteRate(cluster)
  const level = HEALTH_LEVELS[state]
  return (
    <section class={`health ${level}`} aria-live="polite">
      <StatusIcon level={level} />
      <div>
        <strong>{HEALTH_LABELS[state]}</strong>
        {reasons.map((reason) => (
          <p key={reason}>{reason}</p>
        ))}
        <p class="muted">
          For the health of the network, see the <PageLink to="/overview">overview</PageLink>.
        </p>
      </div>
      <dl>
        <Detail name="Agents">{agents ?? 'unknown: Redis on this server is not responding'}</Detail>
        <Detail name="Writes">
          {rate === undefined ? 'not measured yet' : `${rate.toFixed(1)} batches/s`}
        </Detail>
        {sentinels && (
          <Detail name="Sentinel quorum">
            <Quorum {...sentinels} />
          </Detail>
        )}
      </dl>
    </section>
  )
}

/** With fewer Sentinels than the quorum, no failover is possible. */
function Quorum({ agree, all, needed }: NonNullable<ConsoleClusterStatus['sentinels']>) {
  const text = `${agree}/${all} (${needed} required)`
  return agree < needed ? <StatusBadge level="bad">{text}</StatusBadge> : text
}

/** Replaces the health summary while the data is stale, and links to the other servers. */
function StaleSummary({ cluster, error, ageMs }: StaleSummaryProps) {
  const peers = cluster.servers.filter(({ server }) => server !== cluster.self)
  return (
    <section class="health bad" role="alert">
      <StatusIcon level="bad" />
      <div>
        <strong>Status unknown for {formatAge(ageMs)}</strong>
        <p>{error ?? `${cluster.self} is not responding.`} The data shown is stale.</p>
        <p>
          Try another server:{' '}
          {peers.map(({ server }) => (
            <a key={server} href={`https://${formatEndpoint(server, CONSOLE_PORT)}/cluster`}>
              {server}
            </a>
          ))}
        </p>
      </div>
    </section>
  )
}

interface StaleSummaryProps {
  readonly cluster: ConsoleClusterStatus
  readonly error: string | undefined
  readonly ageMs: number
}

interface ServerCardProps {
  readonly name: string | undefined
  readonly server: ConsoleServerStatus
  readonly cluster: ConsoleClusterStatus
  readonly isStale: boolean
  readonly actions: readonly AdminAction[]
  readonly onSelect: (action: AdminAction) => void
}

function ServerCard({ name, server, cluster, isStale, actions, onSelect }: ServerCardProps) {
  const { role, status, since, redis, sentinel, agents, lagSeconds, version, room } = server
  const renderLiveness = (isUp: boolean | null) =>
    isUp === null ? (
      <StatusBadge level="unknown">unknown</StatusBadge>
    ) : isUp ? (
      'up'
    ) : (
      <StatusBadge level="bad">down</StatusBadge>
    )
  const isMaster = role === 'master'
  return (
    <li class={`server ${isStale ? 'stale' : ''} ${isMaster ? 'master' : ''}`}>
      <div class="server-header">
        <h2>
          {server.server} {name !== undefined && <HostLink name={name} />}
        </h2>
        <span class="role">{isStale ? `was ${role}` : role}</span>
      </div>
      <StatusBadge level={isStale ? 'unknown' : toStatusLevel(server.grade)}>
        {isStale ? `was ${status}` : status}
      </StatusBadge>
      <dl>
        <Detail name="In this state since">{since === null ? 'unknown' : <Age time={since * 1000} />}</Detail>
        <Detail name="High availability">{renderHaState(cluster.formed, isMaster)}</Detail>
        <Detail name="Redis">{renderLiveness(redis)}</Detail>
        <Detail name="Sentinel">{renderLiveness(sentinel)}</Detail>
        <Detail name="Agents">
          {agents === null ? 'unknown' : isMaster || !cluster.formed ? `${agents} connected` : '-'}
        </Detail>
        <Detail name="Last replication ack">
          {isMaster ? '-' : lagSeconds === null ? 'unknown' : `${lagSeconds} s ago`}
        </Detail>
        <Detail name="Memory">
          {room ? `${formatBytes(room.memoryUsed)} of ${formatBytes(room.memoryMax)}` : 'unknown'}
        </Detail>
        <Detail name="Disk">{room ? `${formatBytes(room.diskFree)} free` : 'unknown'}</Detail>
        <Detail name="Version">{version ?? 'unknown'}</Detail>
      </dl>
      {actions.map((action) => (
        <button key={action.title} type="button" onClick={() => onSelect(action)}>
          {action.title}
        </button>
      ))}
    </li>
  )
}

/** Shows the check mark of the NetQ 1.2 HA guide if HA is on and this server is the master. */
function renderHaState(formed: boolean, isMaster: boolean) {
  if (!formed) return 'off'
  return isMaster ? <StatusBadge level="good">on</StatusBadge> : 'on'
}

function Detail({ name, children }: { readonly name: string; readonly children: preact.ComponentChildren }) {
  return (
    <div class="detail">
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  )
}
