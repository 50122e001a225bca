import { computeFreeFractions, LOW_FREE_FRACTION } from '../model/cluster/view.ts'
import { LIMIT_REACHED_KEY, UNREADABLE_KEY_PREFIX } from '../model/events/system-events.ts'
import { LIMIT_ACTIVE_MS, type QuotaViolation, quotaReasons } from '../model/messages/quota-reasons.ts'
import { serverStatuses, stripVolatileFacts } from '../model/messages/server-status.ts'
import type { ClusterView } from '../model/protocol/local-api.ts'
import type { AgentRecord, StoreHealth } from '../model/queries/store-reader.ts'
import { PENDING_AGENT_ACTIVE_MS, type PendingAgent } from '../model/settings/enrollment.ts'
import { findTable } from '../tables/index.ts'
import type { Observation } from './store/store.ts'

/** What to call an agent: see query/core/agent-liveness.ts. */
export type AgentStatusResolver = (
  agent: AgentRecord,
  health: StoreHealth,
  now: number,
) => { readonly status: string }

/**
 * The tables that agents cannot read, and since when, ms since the epoch by the servers' clock: see
 * query/core/collection-warnings.ts.
 */
export type UnreadableTableLister = (agents: readonly AgentRecord[]) => readonly {
  readonly hostname: string
  readonly table: string
  readonly since: number
  readonly why: string
}[]

/** What the master's notifier looks at. Times are milliseconds since the epoch. */
export interface ObserverSnapshot {
  readonly agents: readonly AgentRecord[]
  readonly asking: readonly PendingAgent[]
  readonly health: StoreHealth
  readonly view: ClusterView
  readonly now: number
}

/** Room that was low is ok again only above this share, so that it does not come and go. */
const ENOUGH = 0.15
/**
 * Who is on call is told of a table that could not be read for this long, in milliseconds: three readings
 * that hang in a row (one each 15 s, given up after 10 s). A single slow one is nothing. Its end is told when
 * it was read for as long: of a table that is read now and then two notifications would come each time.
 */
const LASTING_MS = 45_000
/** So many hosts are named in one row. */
const NAMED = 5
/** The host name under which what concerns the whole cluster is kept. */
export const CLUSTER_PSEUDO_HOST = 'cluster'

/**
 * Compares what is with what was observed last, and gives the rows that differ. A server's status must be the
 * same in two looks in a row: servers that start or hand over pass through states that nobody needs to be
 * told of.
 */
export class ClusterObserver {
  private readonly statusOf: AgentStatusResolver
  private readonly unreadableOf: UnreadableTableLister
  private lastLook = new Map<string, string>()
  /**
   * Since when tables that were told to be unreadable have been read, "<host> <key>" (tab between) -> ms
   * since the epoch.
   */
  private readonly mending = new Map<string, number>()

  constructor(statusOf: AgentStatusResolver, unreadableOf: UnreadableTableLister) {
    this.statusOf = statusOf
    this.unreadableOf = unreadableOf
  }

  /** @param observed "<table> <host> <key>" (tabs between) -> row, as the store has it */
  findChanges(look: ObserverSnapshot, observed: Readonly<Record<string, string>>): Observation[] {
    const wanted = new Map<string, Observation>()
    const want = (table: string, host: string, key: string, row: object | undefined) =>
      wanted.set(`${table}\t${host}\t${key}`, { table, host, key, row })
    for (const agent of look.agents) {
      const { status } = this.statusOf(agent, look.health, look.now)
      want('agent', agent.hostname, agent.hostname, { status })
    }
    for (const { hostname, limited } of look.agents) {
      const row = limitRow(limited, look.now, rowIn(observed, `agent\t${hostname}\t${LIMIT_REACHED_KEY}`))
      if (row) want('agent', hostname, LIMIT_REACHED_KEY, row)
    }
    for (const one of this.readability(look, observed)) want('agent', one.host, one.key, one.row)
    const known = (host: string, key: string) => rowIn(observed, `cluster\t${host}\t${key}`)
    for (const row of this.settledServers(look.view))
      want('cluster', row.server, `server ${row.server}`, row.row)
    for (const { server, room } of look.view.servers) {
      if (!room) continue
      const { memory, disk } = computeFreeFractions(room)
      want('cluster', server, `memory ${server}`, roomRow(memory, known(server, `memory ${server}`)))
      want('cluster', server, `disk ${server}`, roomRow(disk, known(server, `disk ${server}`)))
    }
    for (const { server, held } of look.view.servers) {
      const before = known(server, `held ${server}`)
      if (held && (before || held.length > 0))
        want('cluster', server, `held ${server}`, crowdRow('held', held, before))
    }
    for (const { key, hosts } of asked(look))
      want('cluster', CLUSTER_PSEUDO_HOST, key, crowdRow('asked', hosts, known(CLUSTER_PSEUDO_HOST, key)))
    const { lastChange } = look.view
    // The gap of an old change is no longer exact once the log has forgotten it: a known change stays as it
    // was told.
    if (lastChange && known(CLUSTER_PSEUDO_HOST, 'master')?.at !== lastChange.time) {
      const { time, to, why, gap, exact, stopped } = lastChange
      const known = gap === undefined ? {} : { gapMs: gap, exact, stopped }
      want('cluster', CLUSTER_PSEUDO_HOST, 'master', { master: to, why, gapMs: null, ...known, at: time })
    }
    return [...this.gone(look, observed), ...wanted.values()].filter(({ table, host, key, row }) => {
      return (observed[`${table}\t${host}\t${key}`] ?? '') !== (row ? JSON.stringify(row) : '')
    })
  }

  /** What is new of the tables that agents cannot read, or could not. */
  private readability(
    look: ObserverSnapshot,
    observed: Readonly<Record<string, string>>,
  ): Omit<Observation, 'table'>[] {
    const unreadable = this.unreadableOf(look.agents)
    const keyOf = (table: string) => `${UNREADABLE_KEY_PREFIX}${table}`
    const isTold = (host: string, key: string) =>
      rowIn(observed, `agent\t${host}\t${key}`)?.state === 'unreadable'
    const fresh = new Set(
      look.agents
        .filter((agent) => this.statusOf(agent, look.health, look.now).status === 'Fresh')
        .map(({ hostname }) => hostname),
    )
    // Of a host that is not heard nothing is known, and that is told already.
    const news = unreadable
      .filter(({ table, hostname }) => findTable(table) && fresh.has(hostname))
      .filter(({ since }) => look.now - since >= LASTING_MS)
      .map(({ hostname, table, why }) => {
        return { host: hostname, key: keyOf(table), row: { state: 'unreadable', why } }
      })
    const still = new Set(unreadable.map(({ hostname, table }) => `${hostname}\t${keyOf(table)}`))
    const agents = new Map(look.agents.map((agent) => [agent.hostname, agent]))
    const ends = Object.keys(observed).flatMap((field): Omit<Observation, 'table'>[] => {
      const [table, host = '', key = ''] = field.split('\t')
      const agent = agents.get(host)
      if (table !== 'agent' || !key.startsWith(UNREADABLE_KEY_PREFIX) || !agent || !isTold(host, key))
        return []
      const one = `${host}\t${key}`
      // Of a host that is not heard it is not known to be read.
      if (still.has(one) || !fresh.has(host)) {
        this.mending.delete(one)
        return []
      }
      // An agent of a version that does not say is not known to read it.
      if (!agent.info.unreadable) return [{ host, key, row: undefined }]
      const since = this.mending.get(one) ?? look.now
      this.mending.set(one, since)
      if (look.now - since < LASTING_MS) return []
      this.mending.delete(one)
      return [{ host, key, row: { state: 'readable' } }]
    })
    // Why it cannot be read may change with each reading: that is no news.
    return [...news.filter(({ host, key }) => !isTold(host, key)), ...ends]
  }

  private settledServers({ servers }: ClusterView): { server: string; row: object }[] {
    const rows = servers.map(({ server, status, role }) => ({
      server,
      row: { status: serverStatuses.format(stripVolatileFacts(status)), code: status.code, role },
    }))
    const texts = new Map(rows.map(({ server, row }) => [server, JSON.stringify(row)]))
    const settled = rows.filter(({ server }) => this.lastLook.get(server) === texts.get(server))
    this.lastLook = texts
    return settled
  }

  /** Rows of agents that were removed and of servers that were replaced. */
  private gone(
    { agents, view }: ObserverSnapshot,
    observed: Readonly<Record<string, string>>,
  ): Observation[] {
    const hosts = new Set(agents.map(({ hostname }) => hostname))
    const servers = new Set(view.servers.map(({ server }) => server))
    return Object.keys(observed).flatMap((field) => {
      const [table = '', host = '', key = ''] = field.split('\t')
      const there = table === 'agent' ? hosts.has(host) : host === CLUSTER_PSEUDO_HOST || servers.has(host)
      return there ? [] : [{ table, host, key, row: undefined }]
    })
  }
}

/** Of which hosts agents ask for the names: of those that are known, and of new ones. */
function asked({
  asking,
  agents,
  now,
}: ObserverSnapshot): { readonly key: string; readonly hosts: string[] }[] {
  const known = new Set(agents.map(({ hostname }) => hostname))
  const here = asking
    .filter((one) => now - one.asked < PENDING_AGENT_ACTIVE_MS)
    .map(({ hostname }) => hostname)
  return [
    { key: 'names', hosts: here.filter((host) => known.has(host)) },
    { key: 'enrolment', hosts: here.filter((host) => !known.has(host)) },
  ]
}

/**
 * One row, whoever they are: anybody on the network can ask for the names of all hosts, or send from many
 * addresses, and that is one matter. Which hosts they are is said of the moment when it began.
 */
function crowdRow(
  some: 'asked' | 'held',
  hosts: readonly string[],
  known: Readonly<Record<string, unknown>> | undefined,
): object {
  const state = hosts.length > 0 ? some : 'quiet'
  if (known?.state === state) return known
  const more = hosts.length > NAMED ? [`${hosts.length - NAMED} more`] : []
  return { state, detail: [...hosts.slice(0, NAMED), ...more].join(', ') }
}

/** What is told of a host's limits; undefined: it never reached one. */
function limitRow(
  limited: QuotaViolation | undefined,
  now: number,
  known: Readonly<Record<string, unknown>> | undefined,
): object | undefined {
  const is = limited !== undefined && now - limited.last < LIMIT_ACTIVE_MS
  // Which of its limits it is may change with each batch: that is no news.
  if (is)
    return known?.state === 'limited'
      ? known
      : { state: 'limited', why: quotaReasons.format(limited.limitation) }
  return known ? { state: 'free' } : undefined
}

function roomRow(free: number, known: Readonly<Record<string, unknown>> | undefined): object {
  const low = free < LOW_FREE_FRACTION || (known?.state === 'low' && free < ENOUGH)
  if ((known?.state === 'low') === low && known) return known
  return { state: low ? 'low' : 'ok', detail: `${Math.max(0, Math.round(free * 100))} % free` }
}

function rowIn(
  observed: Readonly<Record<string, string>>,
  field: string,
): Record<string, unknown> | undefined {
  const text = observed[field]
  return text === undefined ? undefined : (JSON.parse(text) as Record<string, unknown>)
}
