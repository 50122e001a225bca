import type { ClusterView } from '../../../model/protocol/local-api.ts'
import type {
  AgentRecord,
  MissingRowsCallback,
  StoreHealth,
  StoreReader,
} from '../../../model/queries/store-reader.ts'
import {
  type FieldValue,
  formatRowKey,
  type Row,
  type StoredRow,
  type Table,
} from '../../../tables/core/table.ts'
import { getTableTitle } from '../../../tables/index.ts'
import { macTable } from '../../../tables/l2/mac.ts'
import { neighborTable } from '../../../tables/l3/neighbor.ts'
import { routeTable } from '../../../tables/l3/route.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { pluralize } from '../../../text/format/plurals-and-periods.ts'
import { normalizeHostname } from '../../../text/net/hostname.ts'
import type { ParsedChange } from '../../changes/history-range-scan.ts'
import { type AgentLiveness, evaluateLiveness } from '../../core/agent-liveness.ts'
import { isTableCurrent, listUnreadableTables, type UnreadableTable } from '../../core/collection-warnings.ts'

interface SnapshotData {
  readonly agents: ReadonlyMap<string, AgentRecord>
  /** Keyed by table, then host. */
  readonly rows: ReadonlyMap<string, ReadonlyMap<string, readonly StoredRow[]>>
  /** Hosts whose rows exceeded the read buffer. */
  readonly oversizedHosts: ReadonlySet<string>
  readonly health: StoreHealth
  readonly at: number
  readonly matches: (stored: StoredRow) => boolean
  /** Called for every table and host that is read. */
  readonly onRead?: (table: Table, hostname: string) => void
  readonly servers?: ClusterView
  /** The result of each test loader, keyed by the loader. */
  readonly loaded?: ReadonlyMap<unknown, unknown>
}

/**
 * Per table. Many tests compare rows with each other, and a host can push 250,000. Routes, neighbors and MACs
 * are exempt, because they are only looked up.
 */
const MAX_ROWS_PER_HOST = 10_000
const UNLIMITED_TABLES: ReadonlySet<string> = new Set([routeTable.name, neighborTable.name, macTable.name])

/**
 * The network state that checks and traces evaluate. It exposes only tables that a live agent can currently
 * read: stale rows are treated as unknown, however healthy they look.
 */
export class CheckSnapshot {
  private readonly data: SnapshotData
  /** Lazy indexes: "<table> <host> <field>" -> value -> rows. */
  private readonly indexes = new Map<string, ReadonlyMap<FieldValue | undefined, readonly StoredRow[]>>()
  /** Caches `rows`, which each test calls about ten times per link. */
  private readonly rowCache = new Map<Table, Map<string, readonly StoredRow[] | undefined>>()

  private constructor(data: SnapshotData) {
    this.data = data
  }

  /**
   * Loads tables for all hosts, since any of them may be the peer of a selected host.
   * @param matches selects rows, such as those of one VRF
   */
  static async load(
    tables: readonly Table[],
    store: StoreReader,
    agents: readonly AgentRecord[],
    health: StoreHealth,
    at: number,
    matches: (stored: StoredRow) => boolean = () => true,
  ): Promise<CheckSnapshot> {
    const agentsByName = new Map(agents.map((agent) => [agent.hostname, agent]))
    const noRows = { rows: new Map(), oversizedHosts: new Set<string>() }
    const empty = new CheckSnapshot({ agents: agentsByName, health, at, matches, ...noRows })
    return empty.loadMore(tables, empty.hostnames, store)
  }

  /**
   * Returns a copy with additional tables loaded for the given hosts.
   * @param isWanted selects rows by key
   */
  async loadMore(
    tables: readonly Table[],
    hostnames: readonly string[],
    store: StoreReader,
    isWanted?: (key: string) => boolean,
  ): Promise<CheckSnapshot> {
    const { matches } = this.data
    const names = [...new Set(tables.map(({ name }) => name))]
    const oversizedHosts = new Set(this.data.oversizedHosts)
    const onMissing: MissingRowsCallback = (hostname, cause) => {
      if (cause === 'no-room') oversizedHosts.add(hostname)
    }
    const loaded = await store.rows(names, hostnames, onMissing, isWanted)
    const rows = new Map(this.data.rows)
    for (const [i, name] of names.entries()) {
      const byHost = Map.groupBy(loaded[i]!.filter(matches), ({ hostname }) => hostname)
      rows.set(name, new Map([...(rows.get(name) ?? []), ...byHost]))
    }
    return new CheckSnapshot({ ...this.data, rows, oversizedHosts })
  }

  /** Returns a copy with the changes undone. They must be ordered newest first. */
  revert(changes: readonly ParsedChange[]): CheckSnapshot {
    const rows = new Map(this.data.rows)
    for (const { hostname, table, before, after } of changes) {
      const hosts = new Map(rows.get(table.name))
      const key = formatRowKey(table, (before ?? after)!.row)
      const others = (hosts.get(hostname) ?? []).filter(({ row }) => formatRowKey(table, row) !== key)
      hosts.set(hostname, before && this.data.matches(before) ? [...others, before] : others)
      rows.set(table.name, hosts)
    }
    return new CheckSnapshot({ ...this.data, rows })
  }

  /** Returns a copy with data that does not come from tables, or with a read listener. */
  with(extra: Pick<SnapshotData, 'servers' | 'loaded' | 'onRead'>): CheckSnapshot {
    return new CheckSnapshot({ ...this.data, ...extra })
  }

  get servers(): ClusterView | undefined {
    return this.data.servers
  }

  /** Returns the result of a test's `load` step. */
  getLoaded<T>(loader: (...args: never[]) => Promise<T>): T {
    return this.data.loaded?.get(loader) as T
  }

  /** The time of the snapshot, in ms since the epoch. */
  get at(): number {
    return this.data.at
  }

  /** True for the name of an agent or of a telemetry server. */
  hasHost(name: string): boolean {
    return this.data.agents.has(name) || this.servers?.servers.some(({ server }) => server === name) === true
  }

  /** All hosts that have an agent. */
  get hostnames(): readonly string[] {
    return [...this.data.agents.keys()]
  }

  /** Returns undefined if the host's current rows are unknown; `explainUnknown` gives the reason. */
  rows(table: Table, hostname: string): readonly StoredRow[] | undefined {
    this.data.onRead?.(table, hostname)
    const byHost = this.rowCache.get(table) ?? new Map()
    this.rowCache.set(table, byHost)
    if (!byHost.has(hostname)) byHost.set(hostname, this.findCurrentRows(table, hostname))
    return byHost.get(hostname)
  }

  /** Returns the rows of all hosts for which they are known. */
  allRows(table: Table): StoredRow[] {
    return this.hostnames.flatMap((hostname) => this.rows(table, hostname) ?? [])
  }

  private findCurrentRows(table: Table, hostname: string): readonly StoredRow[] | undefined {
    const { agents, rows, health, at } = this.data
    const agent = agents.get(hostname)
    if (!agent || !isTableCurrent(agent, getTableTitle(table.name), health, at)) return undefined
    if (health.past?.gap || this.getOmittedRows(hostname)[getTableTitle(table.name)]) return undefined
    return this.isOversized(table, hostname) ? undefined : (rows.get(table.name)?.get(hostname) ?? [])
  }

  /** Returns the rows in which a field has a value. Indexed, to avoid quadratic scans. */
  findRows(table: Table, hostname: string, field: string, value?: FieldValue): readonly StoredRow[] {
    const rows = this.rows(table, hostname) ?? []
    const key = `${table.name} ${hostname} ${field}`
    const index = this.indexes.get(key) ?? Map.groupBy(rows, ({ row }) => row[field])
    this.indexes.set(key, index)
    return index.get(value) ?? []
  }

  findLink(hostname: string, name?: FieldValue): Row | undefined {
    return this.findRows(linkTable, hostname, 'interface', name)[0]?.row
  }

  private isOversized({ name }: Table, hostname: string): boolean {
    const rows = this.data.rows.get(name)?.get(hostname)?.length ?? 0
    return this.data.oversizedHosts.has(hostname) || (rows > MAX_ROWS_PER_HOST && !UNLIMITED_TABLES.has(name))
  }

  /** Returns undefined if the host has no agent. */
  getLiveness(hostname: string): AgentLiveness | undefined {
    const { agents, health, at } = this.data
    const agent = agents.get(hostname)
    if (agent && health.past?.gap) return { status: 'Waiting', reason: 'no history for that time' }
    return agent && evaluateLiveness(agent, health, at)
  }

  /** In ms since the epoch. */
  getLastHeartbeat(hostname: string): number | undefined {
    return this.data.agents.get(hostname)?.seen
  }

  listUnreadableTables(hostname: string): readonly UnreadableTable[] {
    const agent = this.data.agents.get(hostname)
    return agent ? listUnreadableTables([agent]) : []
  }

  /** Counts the rows per table that the agent dropped at its limit. Any of them could be a failure. */
  getOmittedRows(hostname: string): Readonly<Record<string, number>> {
    return this.data.agents.get(hostname)?.info.leftOut ?? {}
  }

  /** Explains why the first unknown table of a host is unknown; undefined if all are current. */
  explainUnknown(tables: readonly Table[], hostname: string): string | undefined {
    const table = tables.find((candidate) => !this.rows(candidate, hostname))
    if (!table) return undefined
    const liveness = this.getLiveness(hostname)
    if (!liveness) return `${hostname} has no agent`
    if (liveness.status !== 'Fresh') return `agent is ${liveness.status}: ${liveness.reason}`
    const name = getTableTitle(table.name)
    if (this.isOversized(table, hostname)) return `table ${name} has too many rows to check`
    const unreadable = this.listUnreadableTables(hostname).find((candidate) => candidate.table === name)
    const omitted = this.getOmittedRows(hostname)[name]
    if (omitted && !unreadable) return `agent omitted ${pluralize(omitted, 'row')} of table ${name}`
    return `table ${name} cannot be read: ${unreadable?.reason ?? 'reason unknown'}`
  }

  /** Like `explainUnknown`, prefixed with the name of the peer. */
  explainUnknownPeer(tables: readonly Table[], peer: string): string | undefined {
    const reason = this.explainUnknown(tables, peer)
    return reason && `${peer}: ${reason}`
  }

  /** Resolves a name as advertised by a neighbor, with or without a domain, to an agent's hostname. */
  resolveHost(name: string): string | undefined {
    const full = normalizeHostname(name)
    return [full, full.split('.')[0]!].find((candidate) => this.data.agents.has(candidate))
  }
}
