import type { ClusterView } from '../../model/protocol/local-api.ts'
import type { AgentRecord, StoreHealth, StoreReader } from '../../model/queries/store-reader.ts'
import {
  type FieldValue,
  formatRowKey,
  type Row,
  type StoredRow,
  type Table,
} from '../../tables/core/table.ts'
import { getTableTitle } from '../../tables/index.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { pluralize } from '../../text/format/plurals-and-periods.ts'
import { HostResolver } from '../../text/net/neighbor-identity.ts'
import { type AgentLiveness, evaluateLiveness } from './agent-liveness.ts'
import {
  type HostTable,
  type HostTables,
  holdPage,
  loadHostTables,
  type RowLoadOptions,
  toStoredRows,
} from './host-tables.ts'
import { type HeldRows, RowPacker } from './packed-rows.ts'
import { type AgentPort, PeerResolver } from './peer-resolver.ts'
import { isTableCurrent, listUnreadableTables, type UnreadableTable } from './unreadable-tables.ts'

interface SnapshotData {
  readonly agents: ReadonlyMap<string, AgentRecord>
  readonly tables: HostTables
  readonly health: StoreHealth
  readonly at: number
  /** The filter that the rows were loaded with. */
  readonly matches: RowLoadOptions['matches']
  /** Called for every table and host that is read. */
  readonly onRead?: (table: Table, hostname: string) => void
  readonly servers?: ClusterView
  /** The result of each test loader, keyed by the loader. */
  readonly loaded?: ReadonlyMap<unknown, unknown>
}

/** A row before and after a change. It lacks one of them if it was added or deleted. */
interface RowChange {
  readonly hostname: string
  readonly table: Table
  readonly before?: StoredRow | undefined
  readonly after?: StoredRow | undefined
}

/** One table of one host, with lazy indexes by field and then value. */
interface CachedTable {
  readonly rows: readonly StoredRow[] | undefined
  readonly indexes: Map<string, ReadonlyMap<FieldValue | undefined, readonly StoredRow[]>>
}

/**
 * The network state that checks and traces evaluate. It exposes only tables that a live agent can currently
 * read: stale rows are treated as unknown, however healthy they look.
 */
export class CheckSnapshot {
  private readonly data: SnapshotData
  /** Tests look up rows about ten times per link. Keyed by table, then host. */
  private readonly cache = new Map<Table, Map<string, CachedTable>>()
  private peerResolver: PeerResolver | undefined

  private constructor(data: SnapshotData) {
    this.data = data
  }

  /** Loads tables for all hosts, since any of them may be the peer of a selected host. */
  static async load(
    tables: readonly Table[],
    store: StoreReader,
    agents: readonly AgentRecord[],
    health: StoreHealth,
    at: number,
    selection: RowLoadOptions = {},
  ): Promise<CheckSnapshot> {
    const agentsByName = new Map(agents.map((agent) => [agent.hostname, agent]))
    const loaded = await loadHostTables(store, tables, [...agentsByName.keys()], selection)
    return new CheckSnapshot({ agents: agentsByName, tables: loaded, health, at, matches: selection.matches })
  }

  /** Creates a snapshot of tables that are already loaded. */
  static fromTables(
    tables: HostTables,
    agents: readonly AgentRecord[],
    health: StoreHealth,
    at: number,
    onRead?: SnapshotData['onRead'],
  ): CheckSnapshot {
    const byName = new Map(agents.map((agent) => [agent.hostname, agent]))
    return new CheckSnapshot({
      agents: byName,
      tables,
      health,
      at,
      matches: undefined,
      ...(onRead && { onRead }),
    })
  }

  /** Returns a copy in which a table has these rows. */
  withTable({ name }: Table, byHost: ReadonlyMap<string, HostTable>): CheckSnapshot {
    return new CheckSnapshot({ ...this.data, tables: new Map(this.data.tables).set(name, byHost) })
  }

  /** Returns a copy in which these tables of these hosts have the selected rows. */
  async loadMore(
    tables: readonly Table[],
    hostnames: readonly string[],
    store: StoreReader,
    selection: RowLoadOptions = {},
  ): Promise<CheckSnapshot> {
    const merged = new Map(this.data.tables)
    for (const [name, byHost] of await loadHostTables(store, tables, hostnames, selection)) {
      const others = new Map(merged.get(name))
      for (const hostname of hostnames) others.delete(hostname)
      merged.set(name, new Map([...others, ...byHost]))
    }
    return new CheckSnapshot({ ...this.data, tables: merged })
  }

  /** Returns a copy with the changes undone. They must be ordered newest first. */
  revert(changes: readonly RowChange[]): CheckSnapshot {
    const tables = new Map(this.data.tables)
    for (const [table, tableChanges] of Map.groupBy(changes, (change) => change.table)) {
      const byHost = new Map(tables.get(table.name))
      tables.set(table.name, byHost)
      for (const [hostname, hostChanges] of Map.groupBy(tableChanges, (change) => change.hostname)) {
        const pages = byHost.get(hostname) ?? []
        if (pages === 'oversized') continue
        const toKey = ({ row }: StoredRow) => formatRowKey(table, row)
        const earlier = new Map(hostChanges.map(({ before, after }) => [toKey((before ?? after)!), before]))
        const rows = [
          ...toStoredRows(pages).filter((stored) => !earlier.has(toKey(stored))),
          ...[...earlier.values()].flatMap((row) => (row && this.data.matches?.(row) !== false ? row : [])),
        ]
        byHost.set(hostname, [holdPage(new RowPacker(), table, hostname, rows)])
      }
    }
    return new CheckSnapshot({ ...this.data, tables })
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

  hasAgent(hostname: string): boolean {
    return this.data.agents.has(hostname)
  }

  /** True for the name of an agent or of a telemetry server. */
  hasHost(name: string): boolean {
    return this.data.agents.has(name) || this.servers?.servers.some(({ server }) => server === name) === true
  }

  /** All hosts that have an agent. */
  get hostnames(): readonly string[] {
    return [...this.data.agents.keys()]
  }

  /**
   * Returns undefined if the host's current rows are unknown; `explainUnknown` gives the reason. The rows of
   * a large table are unpacked on each call, and those of all hosts would not fit in memory.
   */
  rows(table: Table, hostname: string): readonly StoredRow[] | undefined {
    return this.readTable(table, hostname).rows
  }

  /** Returns a key for caching what follows from `rows`. Other rows have another key, unknown ones none. */
  identifyRows(table: Table, hostname: string): object | undefined {
    this.data.onRead?.(table, hostname)
    return this.findCurrentPages(table, hostname)
  }

  /** Returns a key that lives as long as the loaded table, even if the rows of some hosts are replaced. */
  identifyTable({ name }: Table): object {
    return this.data.tables.get(name) ?? this
  }

  /** Returns a host's rows even if they are stale. No verdict may depend on them. */
  getLastKnownRows({ name }: Table, hostname: string): readonly StoredRow[] {
    const pages = this.data.tables.get(name)?.get(hostname) ?? []
    return pages === 'oversized' ? [] : toStoredRows(pages)
  }

  private readTable(table: Table, hostname: string): CachedTable {
    this.data.onRead?.(table, hostname)
    let cached = this.cache.get(table)?.get(hostname)
    if (cached) return cached
    const pages = this.findCurrentPages(table, hostname)
    cached = { rows: pages && toStoredRows(pages), indexes: new Map() }
    if (!table.isLarge) this.cache.set(table, (this.cache.get(table) ?? new Map()).set(hostname, cached))
    return cached
  }

  /** Returns the rows of all hosts for which they are known. */
  allRows(table: Table): StoredRow[] {
    return this.hostnames.flatMap((hostname) => this.rows(table, hostname) ?? [])
  }

  /** Lists the values of a field in the known rows of all hosts, which is fast even for a large table. */
  listValues(table: Table, field: string): ReadonlySet<FieldValue | undefined> {
    for (const hostname of this.hostnames) this.data.onRead?.(table, hostname)
    const pages = this.hostnames.flatMap((hostname) => this.findCurrentPages(table, hostname) ?? [])
    return new Set(pages.flatMap((page) => page.listValues(field)))
  }

  private findCurrentPages(table: Table, hostname: string): readonly HeldRows[] | undefined {
    const { agents, tables, health, at } = this.data
    const agent = agents.get(hostname)
    if (!agent || !isTableCurrent(agent, getTableTitle(table.name), health, at)) return undefined
    if (health.past?.gap || this.getOmittedRows(hostname)[getTableTitle(table.name)]) return undefined
    const pages = tables.get(table.name)?.get(hostname) ?? []
    return pages === 'oversized' ? undefined : pages
  }

  private isKnown(table: Table, hostname: string): boolean {
    return (table.isLarge ? this.identifyRows(table, hostname) : this.rows(table, hostname)) !== undefined
  }

  /** Returns the rows in which a field has a value. Indexed, and so meant for small tables. */
  findRows(table: Table, hostname: string, field: string, value?: FieldValue): readonly StoredRow[] {
    const { rows = [], indexes } = this.readTable(table, hostname)
    let index = indexes.get(field)
    if (!index) {
      index = Map.groupBy(rows, ({ row }) => row[field])
      indexes.set(field, index)
    }
    return index.get(value) ?? []
  }

  findLink(hostname: string, name?: FieldValue): Row | undefined {
    return this.findRows(linkTable, hostname, 'interface', name)[0]?.row
  }

  /** Returns undefined if the host has no agent. */
  getLiveness(hostname: string): AgentLiveness | undefined {
    const { agents, health, at } = this.data
    const agent = agents.get(hostname)
    if (agent && health.past?.gap) return { status: 'Waiting', reason: 'no history for that time' }
    return agent && evaluateLiveness(agent, health, at)
  }

  isFresh(hostname: string): boolean {
    return this.getLiveness(hostname)?.status === 'Fresh'
  }

  /** In ms since the epoch. */
  getLastHeartbeat(hostname: string): number | undefined {
    return this.data.agents.get(hostname)?.seen
  }

  /** Undefined if the agent has not reported it, and in history from before 0.2.0. */
  getAgentProtocol(hostname: string): number | undefined {
    return this.data.agents.get(hostname)?.info.protocol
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
    const table = tables.find((candidate) => !this.isKnown(candidate, hostname))
    if (!table) return undefined
    const liveness = this.getLiveness(hostname)
    if (!liveness) return `${hostname} has no agent`
    if (liveness.status !== 'Fresh') return `agent is ${liveness.status}: ${liveness.reason}`
    const name = getTableTitle(table.name)
    if (this.data.tables.get(table.name)?.get(hostname) === 'oversized')
      return `table ${name} has too many rows to check`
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

  /** Resolves a name, with or without a domain, to an agent's hostname; undefined if it is ambiguous. */
  resolveHost(name: string): string | undefined {
    return this.peers.hosts.resolve(name)
  }

  /**
   * Resolves an LLDP row to a port of an agent, whose `link` table must be known.
   * @param hostname the host that reports the row; with it, the peer's own LLDP table can name the port
   */
  resolvePeerPort(lldpRow: Row, hostname?: string): AgentPort | undefined {
    return this.peers.resolvePort(lldpRow, hostname)
  }

  get peers(): PeerResolver {
    // This bypasses `onRead`: a result that resolves one name does not depend on every host.
    const listAdvertisedNames = () =>
      [...(this.data.tables.get(lldpTable.name)?.values() ?? [])]
        .flatMap((pages) => (pages === 'oversized' ? [] : toStoredRows(pages)))
        .map(({ row }) => String(row.peerHostname))
    this.peerResolver ??= new PeerResolver(this, new HostResolver(this.hostnames, listAdvertisedNames))
    return this.peerResolver
  }
}
