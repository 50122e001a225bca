import { isMissingTool } from '../protocol/agent/missing-tools.ts'
import { getUnreadableHoldMs, UNREADABLE_HOLD_MS } from '../protocol/alerts/unreadable-hold.ts'
import { VERDICT_SERIES } from '../protocol/checks/verdict-record.ts'
import {
  computeFreeSpaceFractions,
  LOW_FREE_SPACE_FRACTION,
} from '../protocol/cluster/cluster-view-schema.ts'
import type { ClusterView } from '../protocol/cluster/local-api.ts'
import type { ServerHost } from '../protocol/cluster/server-host.ts'
import { isRecent } from '../protocol/core/recency.ts'
import { SERVER_LIST_KEY, type ServerListRow } from '../protocol/events/server-list-events.ts'
import {
  LIMIT_REACHED_KEY,
  LOST_CHANGES_KEY,
  UNREADABLE_TABLE_KEY_PREFIX,
} from '../protocol/events/system-events.ts'
import { listGivenUp } from '../protocol/given-up-tables.ts'
import { QUOTA_VIOLATION_TTL_MS, quotaReasons } from '../protocol/messages/quota-reasons.ts'
import { type ServerStatus, serverStatuses, stripVolatileFacts } from '../protocol/messages/server-status.ts'
import { OUTAGE_SERIES } from '../protocol/outages/outage.ts'
import { AWAITING_FIRST_POLL, POLLER_TIMEOUT_MS } from '../protocol/poller/poll-status.ts'
import type { AgentRecord, PendingAgent, StoreHealth } from '../protocol/read-model.ts'
import { PENDING_AGENT_ACTIVE_MS } from '../settings/enrollment/schema.ts'
import type { PollerRecord } from '../store/read/pollers.ts'
import { findTable, getTableTitle } from '../tables/index.ts'
import { type AuditForwardingState, observeAuditForwarding } from './audit-observer.ts'
import { observeDevice, PollerObserver } from './device-observer.ts'
import { ServerChange } from './server-change.ts'
import type { ObservedStatusRow } from './store/notifier-store.ts'

/** Returns an agent's status, such as Fresh or Rotten. See network/state/agent-liveness.ts. */
export type AgentStatusGetter = (
  agent: AgentRecord,
  health: StoreHealth,
  now: number,
) => { status: string; deviceState?: string }

/** Lists the tables that agents cannot read. `since` is server time, in milliseconds since the epoch. */
export type UnreadableTableLister = (agents: readonly AgentRecord[]) => readonly {
  readonly hostname: string
  readonly table: string
  readonly since: number
  readonly reason: string
  readonly isPolled?: true
  readonly isGivenUp?: true
}[]

/** The state that the master's notifier sees in one poll. Times are milliseconds since the epoch. */
export interface ObservedClusterState {
  readonly agents: readonly AgentRecord[]
  readonly asking: readonly PendingAgent[]
  readonly health: StoreHealth
  readonly view: ClusterView
  /** Undefined if there are no devices. */
  readonly pollers?: readonly PollerRecord[] | undefined
  /** The agents of the members, and of former ones. */
  readonly serverHosts?: readonly ServerHost[]
  readonly audit?: AuditForwardingState
  readonly now: number
}

/** Rows as JSON, keyed by `<table>\t<host>\t<key>`. */
type StoredRows = Readonly<Record<string, string>>
type ObservedRow = Readonly<Record<string, unknown>>
type ServerRow = { readonly status: string; readonly code: ServerStatus['code']; readonly role: string }
type AgentObservation = Omit<ObservedStatusRow, 'table'>

/** Low memory or disk space recovers only above this free ratio, to prevent flapping. */
const RECOVERED_FREE_RATIO = 0.15
const MAX_LISTED_HOSTS = 5
/** The hostname under which cluster-wide observations are stored. */
export const CLUSTER_PSEUDO_HOST = 'cluster'

/**
 * Compares the current state with the stored observations and returns the rows that changed. A server's
 * status must be the same in two consecutive polls, which hides transient states during startup and
 * switchover.
 */
export class StatusChangeObserver {
  private readonly getAgentStatus: AgentStatusGetter
  private readonly listUnreadableTables: UnreadableTableLister
  private readonly pollers = new PollerObserver(CLUSTER_PSEUDO_HOST)
  private previousServerRows = new Map<string, string>()
  /** The time at which each table reported as unreadable became readable again, keyed by `<host>\t<key>`. */
  private readonly readableSince = new Map<string, number>()

  constructor(getAgentStatus: AgentStatusGetter, listUnreadableTables: UnreadableTableLister) {
    this.getAgentStatus = getAgentStatus
    this.listUnreadableTables = listUnreadableTables
  }

  findChanges(snapshot: ObservedClusterState, observed: StoredRows): ObservedStatusRow[] {
    const desired = new Map<string, ObservedStatusRow>()
    const put = (table: string, host: string, key: string, row: object | undefined) =>
      desired.set(`${table}\t${host}\t${key}`, { table, host, key, row })
    const getRow = (table: string, host: string, key: string) =>
      parseObservedRow(observed, `${table}\t${host}\t${key}`)
    const serverRows = this.getStableServerRows(snapshot.view)
    const change = followServerChange(snapshot, observed, serverRows)
    // Just after a write outage, every poller counts as alive.
    const isSettled = snapshot.health.markerTime - snapshot.health.writableSince > POLLER_TIMEOUT_MS
    const polled = isSettled
      ? this.pollers.observe(snapshot.pollers, snapshot.view, snapshot.now, getRow)
      : []
    for (const agent of snapshot.agents) {
      const liveness = this.getAgentStatus(agent, snapshot.health, snapshot.now)
      // The wait after a restore says nothing about the agent, so a known status stays.
      const isAwaited =
        agent.isRestored && liveness.status === 'Waiting' && getRow('agent', agent.hostname, agent.hostname)
      if (liveness.deviceState) polled.push(...observeDevice(agent, liveness, getRow))
      else if (!isAwaited) put('agent', agent.hostname, agent.hostname, { status: liveness.status })
    }
    for (const { table, host, key, row } of polled) put(table, host, key, row)
    for (const agent of snapshot.agents) {
      const { hostname, losses } = agent
      if (losses)
        put('agent', hostname, LOST_CHANGES_KEY, markLoss(losses.at(-1), hostname, snapshot, change))
      const previous = parseObservedRow(observed, `agent\t${hostname}\t${LIMIT_REACHED_KEY}`)
      const row = toLimitRow(agent, snapshot.now, previous)
      if (row) put('agent', hostname, LIMIT_REACHED_KEY, row)
    }
    for (const entry of this.findCollectionChanges(snapshot, observed))
      put('agent', entry.host, entry.key, entry.row)
    const known = (host: string, key: string) => getRow('cluster', host, key)
    for (const { server, row } of serverRows) {
      const key = `server ${server}`
      put('cluster', server, key, { ...row, ...change.markStatus(server, row.code, known(server, key)) })
    }
    if (change.row) put('cluster', CLUSTER_PSEUDO_HOST, SERVER_LIST_KEY, change.row)
    for (const { server, room } of snapshot.view.servers) {
      if (!room) continue
      const { memory, disk } = computeFreeSpaceFractions(room)
      put('cluster', server, `memory ${server}`, toCapacityRow(memory, known(server, `memory ${server}`)))
      put('cluster', server, `disk ${server}`, toCapacityRow(disk, known(server, `disk ${server}`)))
    }
    for (const { server, held } of snapshot.view.servers) {
      const before = known(server, `held ${server}`)
      if (held && (before || held.length > 0))
        put('cluster', server, `held ${server}`, toHostListRow('held', held, before))
    }
    for (const { key, hosts } of groupPendingAgents(snapshot, change))
      put('cluster', CLUSTER_PSEUDO_HOST, key, toHostListRow('asked', hosts, known(CLUSTER_PSEUDO_HOST, key)))
    if (snapshot.audit) {
      const rows = observeAuditForwarding(snapshot.audit, snapshot.now, (key) =>
        known(CLUSTER_PSEUDO_HOST, key),
      )
      for (const [key, row] of Object.entries(rows)) put('cluster', CLUSTER_PSEUDO_HOST, key, row)
    }
    const { lastChange } = snapshot.view
    // Do not rewrite a recorded master change: its write gap becomes inexact once the log is trimmed.
    if (lastChange && known(CLUSTER_PSEUDO_HOST, 'master')?.at !== lastChange.time) {
      const { time, to, why, gap, exact, stopped } = lastChange
      const writeGap = gap === undefined ? {} : { gapMs: gap, exact, stopped }
      const row = { master: to, why, gapMs: null, ...writeGap, at: time }
      put('cluster', CLUSTER_PSEUDO_HOST, 'master', change.isReplacing ? { ...row, planned: true } : row)
    }
    const isChanged = ({ table, host, key, row }: ObservedStatusRow) =>
      (observed[`${table}\t${host}\t${key}`] ?? '') !== (row ? JSON.stringify(row) : '')
    return [...this.findRemovedRows(snapshot, observed), ...desired.values()].filter(isChanged)
  }

  /** True if a row may change within this time, without any write that would announce it. */
  expectsChange({ agents, health, now, pollers }: ObservedClusterState, withinMs: number): boolean {
    const later = { ...health, markerTime: health.markerTime + withinMs }
    const isExpiring = (agent: AgentRecord) => {
      const { status } = this.getAgentStatus(agent, health, now)
      return status === 'Waiting' || status !== this.getAgentStatus(agent, later, now + withinMs).status
    }
    return pollers !== undefined || agents.some(isExpiring)
  }

  /** Returns the tables that became unreadable or recovered. */
  private findCollectionChanges(snapshot: ObservedClusterState, observed: StoredRows): AgentObservation[] {
    const unreadable = this.listUnreadableTables(snapshot.agents)
    const toKey = (table: string) => `${UNREADABLE_TABLE_KEY_PREFIX}${table}`
    const isReported = (host: string, key: string) =>
      parseObservedRow(observed, `agent\t${host}\t${key}`)?.state === 'unreadable'
    const fresh = new Set(
      snapshot.agents
        .filter((agent) => this.getAgentStatus(agent, snapshot.health, snapshot.now).status === 'Fresh')
        .map(({ hostname }) => hostname),
    )
    // Skip unresponsive hosts and given-up tables, which are already reported as such.
    const failures = unreadable
      .filter(({ table, hostname, isGivenUp }) => findTable(table) && fresh.has(hostname) && !isGivenUp)
      .filter(
        ({ table, since, reason, isPolled }) =>
          snapshot.now - since >= getUnreadableHoldMs(table, isPolled) && reason !== AWAITING_FIRST_POLL,
      )
      .map(({ hostname, table, reason }) => {
        return { host: hostname, key: toKey(table), row: { state: 'unreadable', why: reason } }
      })
    const stillUnreadable = new Set(unreadable.map(({ hostname, table }) => `${hostname}\t${toKey(table)}`))
    const agents = new Map(snapshot.agents.map((agent) => [agent.hostname, agent]))
    const recoveries = Object.keys(observed).flatMap((field): AgentObservation[] => {
      const [table, host = '', key = ''] = field.split('\t')
      const agent = agents.get(host)
      if (
        table !== 'agent' ||
        !key.startsWith(UNREADABLE_TABLE_KEY_PREFIX) ||
        !agent ||
        !isReported(host, key)
      )
        return []
      const tableKey = `${host}\t${key}`
      // An unresponsive host gives no evidence of recovery.
      if (stillUnreadable.has(tableKey) || !fresh.has(host)) {
        this.readableSince.delete(tableKey)
        return []
      }
      // An older agent does not report collection health, so delete the row instead of reporting a recovery.
      if (!agent.info.unreadable) return [{ host, key, row: undefined }]
      const since = this.readableSince.get(tableKey) ?? snapshot.now
      this.readableSince.set(tableKey, since)
      if (snapshot.now - since < UNREADABLE_HOLD_MS) return []
      this.readableSince.delete(tableKey)
      return [{ host, key, row: { state: 'readable' } }]
    })
    // The failure reason can change with every poll, so report each table only once. A missing tool is no
    // error, and must not hide one that follows it.
    const isNew = ({ host, key, row }: (typeof failures)[number]) =>
      !isReported(host, key) ||
      (isMissingTool(parseObservedRow(observed, `agent\t${host}\t${key}`)?.why) && !isMissingTool(row.why))
    return [...failures.filter(isNew), ...recoveries]
  }

  private getStableServerRows({ servers }: ClusterView): { server: string; row: ServerRow }[] {
    const rows = servers.map(({ server, status, role }) => ({
      server,
      row: { status: serverStatuses.format(stripVolatileFacts(status)), code: status.code, role },
    }))
    const texts = new Map(rows.map(({ server, row }) => [server, JSON.stringify(row)]))
    const stable = rows.filter(({ server }) => this.previousServerRows.get(server) === texts.get(server))
    this.previousServerRows = texts
    return stable
  }

  /** Returns deletions for the rows of removed agents and replaced servers. */
  private findRemovedRows({ agents, view }: ObservedClusterState, observed: StoredRows): ObservedStatusRow[] {
    const hosts = new Set(agents.map(({ hostname }) => hostname))
    const servers = new Set([
      CLUSTER_PSEUDO_HOST,
      OUTAGE_SERIES.host,
      VERDICT_SERIES.host,
      ...view.servers.map(({ server }) => server),
    ])
    return Object.keys(observed).flatMap((field) => {
      const [table = '', host = '', key = ''] = field.split('\t')
      const exists = table === 'agent' ? hosts.has(host) : servers.has(host)
      return exists ? [] : [{ table, host, key, row: undefined }]
    })
  }
}

function followServerChange(
  { view, now }: ObservedClusterState,
  observed: StoredRows,
  serverRows: readonly { readonly server: string; readonly row: ServerRow }[],
): ServerChange {
  const row = parseObservedRow(observed, `cluster\t${CLUSTER_PSEUDO_HOST}\t${SERVER_LIST_KEY}`)
  const known = Object.keys(observed).flatMap(
    (field) => /^cluster\t\S+\tserver (\S+)$/.exec(field)?.[1] ?? [],
  )
  const healthy = serverRows.filter(({ row }) => row.code === 'ok').map(({ server }) => server)
  return new ServerChange(view, now, { row: row as ServerListRow | undefined, known }, healthy)
}

/** What a new member's agent had sent to its own store is archived with that store, as announced. */
function markLoss(
  loss: object | undefined,
  hostname: string,
  { serverHosts = [] }: ObservedClusterState,
  change: ServerChange,
): object | undefined {
  const isNewMember = serverHosts.some(({ host, server }) => host === hostname && change.isNewMember(server))
  return loss && isNewMember ? { ...loss, planned: true } : loss
}

/**
 * Splits the agents pending approval into those that claim a known hostname and those with a new one. It
 * omits the agent of a server that is about to enroll it, or that has left the cluster.
 */
function groupPendingAgents(
  { asking, agents, serverHosts = [], view, now }: ObservedClusterState,
  change: ServerChange,
): { key: string; hosts: string[] }[] {
  const known = new Set(agents.map(({ hostname }) => hostname))
  const former = serverHosts.filter((one) => !view.servers.some(({ server }) => server === one.server))
  const recent = asking
    .filter((entry) => isRecent(entry.asked, now, PENDING_AGENT_ACTIVE_MS))
    .filter(({ address = '' }) => !change.isNewMember(address))
    .filter(
      ({ hostname, digest }) => !former.some(({ host, secret }) => host === hostname && secret === digest),
    )
    .map(({ hostname }) => hostname)
  return [
    { key: 'names', hosts: recent.filter((host) => known.has(host)) },
    { key: 'enrolment', hosts: recent.filter((host) => !known.has(host)) },
  ]
}

/**
 * Builds one row for a whole list of hosts, because an attacker can claim every hostname or use many
 * addresses. The list is frozen when the condition begins.
 */
function toHostListRow(activeState: 'asked' | 'held', hosts: readonly string[], previous?: ObservedRow) {
  const state = hosts.length > 0 ? activeState : 'quiet'
  if (previous?.state === state) return previous
  const overflow = hosts.length > MAX_LISTED_HOSTS ? [`${hosts.length - MAX_LISTED_HOSTS} more`] : []
  return { state, detail: [...hosts.slice(0, MAX_LISTED_HOSTS), ...overflow].join(', ') }
}

/** Returns a host's quota state, or undefined if it has never reached a limit. */
function toLimitRow(agent: AgentRecord, now: number, previous?: ObservedRow) {
  const { limited } = agent
  const givenUp = listGivenUp(agent)
  if (givenUp[0]) {
    const tables = [...new Set(givenUp.map(({ table }) => getTableTitle(table)))].join(', ')
    // A share of the store's memory changes all the time.
    if (previous?.tables === tables) return previous
    return { state: 'limited', why: quotaReasons.format(givenUp[0].limitation), tables }
  }
  const isLimited = limited !== undefined && isRecent(limited.last, now, QUOTA_VIOLATION_TTL_MS)
  if (!isLimited) return previous && { state: 'free' }
  // The limit that was hit can change with every batch, so keep the first reason.
  if (previous?.state === 'limited' && previous.tables === undefined) return previous
  return { state: 'limited', why: quotaReasons.format(limited.limitation) }
}

function toCapacityRow(free: number, previous?: ObservedRow): object {
  const low = free < LOW_FREE_SPACE_FRACTION || (previous?.state === 'low' && free < RECOVERED_FREE_RATIO)
  if ((previous?.state === 'low') === low && previous) return previous
  return { state: low ? 'low' : 'ok', detail: `${Math.max(0, Math.round(free * 100))} % free` }
}

function parseObservedRow(observed: StoredRows, field: string): ObservedRow | undefined {
  const text = observed[field]
  return text === undefined ? undefined : (JSON.parse(text) as ObservedRow)
}
