import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import { normalizeHostname } from '../../base/text/net/hostname.ts'
import { HostResolver } from '../../base/text/net/neighbor-identity.ts'
import type { BaselineRows } from '../../protocol/checks/baseline.ts'
import type { ClusterView } from '../../protocol/cluster/local-api.ts'
import type { AgentRecord, StoreHealth, StoreReader } from '../../protocol/read-model.ts'
import {
  type FieldValue,
  formatRowKey,
  type Row,
  type StoredRow,
  type Table,
} from '../../tables/core/table.ts'
import { getTableTitle } from '../../tables/index.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { IdentityCache } from '../memo/identity-cache.ts'
import { type AgentLiveness, evaluateLiveness, getLastContact, isPolled } from './agent-liveness.ts'
import { EdgeMemory } from './edge-memory.ts'
import {
  type HostTable,
  type HostTables,
  loadHostTables,
  NO_PAGES,
  type RowLoadOptions,
  toStoredRows,
} from './host-tables.ts'
import { isInternalAddress } from './internal-addresses.ts'
import type { HeldRows } from './packed-rows.ts'
import { PatchedRows } from './patched-rows.ts'
import { type AgentPort, PeerResolver } from './peer-resolver.ts'
import { completePolledLinks } from './polled-links.ts'
import { addPolledTables } from './polled-tables.ts'
import type { UnheldRoutes } from './route-overflow.ts'
import { findIndexedRows, indexRows, MAX_UNINDEXED_ROWS, type RowIndex } from './row-index.ts'
import {
  listUnreadableTables,
  listUnseenParts,
  type UnreadableTable,
  type UnseenPart,
} from './unreadable-tables.ts'

type ReadListener = (table: Table, hostname: string) => void

/** Receives what a result depends on. */
interface ReadObserver {
  readonly onRead: ReadListener
  /** If true, a read of all hosts is reported once, without a hostname. */
  readonly ignoresHosts?: boolean
  /** Called for the time, and for what changes with it, such as the age of a heartbeat. */
  onClock(): void
  /** Called for what changes when a node joins or leaves, such as the agent that a name stands for. */
  onMembership?(): void
}

interface SnapshotData {
  readonly agents: ReadonlyMap<string, AgentRecord>
  readonly tables: HostTables
  readonly health: StoreHealth
  readonly at: number
  /** The filter that the rows were loaded with. */
  readonly matches: RowLoadOptions['matches']
  /** Called for every table and host that is read. */
  readonly onRead?: ReadListener
  /** See `ReadObserver`. */
  readonly ignoresHosts?: boolean
  /** Called when rows are handed out: those in which a field has a value, or else all. */
  readonly onRows?: (table: Table, hostname: string, field?: string, value?: FieldValue) => void
  /** What outlives the snapshot: see `keep`. */
  readonly memory: Map<unknown, unknown>
  readonly livenessByHost: Map<string, AgentLiveness>
  readonly hostnames: readonly string[]
  readonly derived: DerivedData
  readonly baseline?: BaselineRows
  readonly edges?: EdgeMemory
  readonly unheldRoutes?: ReadonlyMap<string, readonly UnheldRoutes[]>
  readonly servers?: ClusterView
  /** The result of each test loader, keyed by the loader. */
  readonly loaded?: ReadonlyMap<unknown, unknown>
}

/** What follows from the small tables. Copies of a snapshot share it for as long as they share those. */
interface DerivedData {
  /** Tests look up rows about ten times per link. Keyed by table, then host. */
  readonly tables: Map<Table, Map<string, CachedTable>>
  hosts?: HostResolver
  polled?: readonly string[]
  doubtful?: readonly string[]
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
  indexes: Map<string, RowIndex<FieldValue | undefined>> | undefined
}

/** Keyed by the held rows, so that the snapshots of one model share the indexes of unchanged tables. */
const cachedTables = new IdentityCache<object, CachedTable>()
const agentTexts = new IdentityCache<AgentRecord, string>()
const UNKNOWN_TABLE: CachedTable = { rows: undefined, indexes: undefined }
const NO_HISTORY: AgentLiveness = { status: 'Waiting', reason: 'no history for that time' }
const CHANGES_LOST: AgentLiveness = { status: 'Waiting', reason: 'its changes of that time were lost' }
/**
 * A device may have an entry that is never usable, which must not hide the faults in its other rows. In the
 * remaining tables, such as routes, a missing row would look like a fault.
 */
const USABLE_IN_PART: readonly string[] = ['link', 'bgp', 'ospf', 'sensors', 'neighbor', 'mac']

const NO_HOSTS: ReadonlyMap<string, HostTable> = new Map()
const NO_EDGES = new EdgeMemory()
const NO_BASELINE: BaselineRows = new Map()

/**
 * The network state that checks and traces evaluate. It exposes only tables that a live agent can currently
 * read: stale rows are treated as unknown, however healthy they look. So is a table that a polled device does
 * not provide: see `provides`.
 */
export class NetworkState {
  private readonly data: SnapshotData
  private peerResolver: PeerResolver | undefined
  private unobservedCopy: NetworkState | undefined
  private observer: ReadObserver | undefined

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
  ): Promise<NetworkState> {
    const hostnames = agents.map(({ hostname }) => hostname)
    const loaded = await loadHostTables(store, addPolledTables(tables, agents), hostnames, selection)
    return NetworkState.fromTables(loaded, agents, health, at, {
      memory: new Map(),
      matches: selection.matches,
    })
  }

  /** Creates a snapshot of tables that are already loaded. */
  static fromTables(
    tables: HostTables,
    agents: readonly AgentRecord[],
    health: StoreHealth,
    at: number,
    extra: Pick<SnapshotData, 'memory' | 'matches'>,
  ): NetworkState {
    const byName = new Map(agents.map((agent) => [agent.hostname, agent]))
    const caches = {
      livenessByHost: new Map(),
      hostnames: [...byName.keys()],
      derived: { tables: new Map() },
    }
    return new NetworkState({ agents: byName, tables, health, at, ...caches, ...extra })
  }

  /**
   * Returns a copy that shares what an earlier snapshot has derived, unless an agent or its status differs.
   * After a change of routes alone, that saves several passes over all nodes.
   * @param earlier has the same small tables
   */
  continueFrom(earlier: NetworkState): NetworkState {
    const { agents, hostnames } = this.data
    const isUnchanged = (hostname: string, i: number) =>
      hostname === earlier.data.hostnames[i] &&
      agents.get(hostname) === earlier.data.agents.get(hostname) &&
      this.findLiveness(hostname)!.status === earlier.findLiveness(hostname)!.status
    if (agents.size !== earlier.data.agents.size || !hostnames.every(isUnchanged)) return this
    return new NetworkState({ ...this.data, derived: earlier.data.derived })
  }

  /** Returns a copy with the same rows and other agents. */
  withAgents(agents: readonly AgentRecord[]): NetworkState {
    const { tables, health, at, memory, matches } = this.data
    return NetworkState.fromTables(tables, agents, health, at, { memory, matches })
  }

  /** Returns a copy that stays as it is while its model changes. It shares the rows. */
  detach(): NetworkState {
    const tables = new Map([...this.data.tables].map(([name, byHost]) => [name, new Map(byHost)]))
    return new NetworkState({ ...this.data, tables })
  }

  /** Returns a copy in which a large table has these rows. */
  withTable({ name }: Table, byHost: ReadonlyMap<string, HostTable>): NetworkState {
    return new NetworkState({ ...this.data, tables: new Map(this.data.tables).set(name, byHost) })
  }

  /** Returns a copy in which these tables of these hosts have the selected rows. */
  async loadMore(
    tables: readonly Table[],
    hostnames: readonly string[],
    store: StoreReader,
    selection: RowLoadOptions = {},
  ): Promise<NetworkState> {
    const merged = new Map(this.data.tables)
    for (const [name, byHost] of await loadHostTables(store, tables, hostnames, selection)) {
      const others = new Map(merged.get(name))
      for (const hostname of hostnames) others.delete(hostname)
      merged.set(name, new Map([...others, ...byHost]))
    }
    return new NetworkState({ ...this.data, tables: merged, derived: { tables: new Map() } })
  }

  /** Returns a copy with the changes made, such as those of the history. They must be oldest first. */
  apply(changes: readonly RowChange[]): NetworkState {
    const toKey = ({ table, before, after }: RowChange) => formatRowKey(table, (after ?? before)!.row)
    return this.patch(changes.map((change) => ({ ...change, key: toKey(change) })))
  }

  /** Like `apply`, for the change log, which has only the key of a deleted row. */
  patch(changes: readonly (RowChange & { readonly key: string })[]): NetworkState {
    const tables = new Map(this.data.tables)
    for (const [table, tableChanges] of Map.groupBy(changes, (change) => change.table)) {
      const byHost = new Map(tables.get(table.name))
      tables.set(table.name, byHost)
      for (const [hostname, hostChanges] of Map.groupBy(tableChanges, (change) => change.hostname)) {
        const pages = byHost.get(hostname) ?? NO_PAGES
        const patch = hostChanges.map(
          ({ key, after }) =>
            [key, after && this.data.matches?.(after) !== false ? after : undefined] as const,
        )
        if (pages !== 'oversized') byHost.set(hostname, [PatchedRows.apply(table, pages, new Map(patch))])
      }
    }
    return new NetworkState({ ...this.data, tables, derived: { tables: new Map() } })
  }

  /** Returns a copy with the changes undone. They must be ordered newest first. */
  revert(changes: readonly RowChange[]): NetworkState {
    return this.apply(changes.map((change) => ({ ...change, before: change.after, after: change.before })))
  }

  /** Returns a copy with data that does not come from tables, or with a read listener. */
  with(
    extra: Pick<
      SnapshotData,
      'servers' | 'loaded' | 'onRead' | 'ignoresHosts' | 'onRows' | 'baseline' | 'edges' | 'unheldRoutes'
    >,
  ): NetworkState {
    return new NetworkState({ ...this.data, ...(extra.onRead && { ignoresHosts: false }), ...extra })
  }

  /**
   * Returns the one instance of a cache for all snapshots of a model. They may come in any order, so the
   * cache must compare what it read: see `identifyRows`.
   */
  keep<T>(Cache: new () => T): T {
    const { memory } = this.data
    if (!memory.has(Cache)) memory.set(Cache, new Cache())
    return memory.get(Cache) as T
  }

  /** Runs a computation, and reports its reads to the observer. */
  observe<T>(observer: ReadObserver, compute: () => T): T {
    const outer = this.observer
    this.observer = outer ? combineObservers(outer, observer) : observer
    try {
      return compute()
    } finally {
      this.observer = outer
    }
  }

  /** A copy whose reads are not reported. */
  get unobserved(): NetworkState {
    this.unobservedCopy ??= this.with({ onRead: () => {}, ignoresHosts: true, onRows: () => {} })
    return this.unobservedCopy
  }

  /** Reports a read, also on behalf of a result that is reused. */
  noteRead(table: Table, hostname: string): void {
    this.data.onRead?.(table, hostname)
    this.observer?.onRead(table, hostname)
  }

  /** Reports a read of these tables of all hosts. */
  noteReads(tables: readonly Table[]): void {
    const needsHosts = [this.data, this.observer].some((one) => one?.onRead && !one.ignoresHosts)
    for (const table of tables)
      for (const hostname of needsHosts ? this.hostnames : ['']) this.noteRead(table, hostname)
  }

  /** Returns a key that only snapshots with the same agents, statuses and small or all tables share. */
  identifyState(tables: 'small' | 'all'): object {
    return tables === 'small' ? this.data.derived : this.data.tables
  }

  get baseline(): BaselineRows {
    return this.data.baseline ?? NO_BASELINE
  }

  get edges(): EdgeMemory {
    return this.data.edges ?? NO_EDGES
  }

  listUnheldRoutes(hostname: string): readonly UnheldRoutes[] {
    return this.data.unheldRoutes?.get(hostname) ?? []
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
    this.observer?.onClock()
    return this.data.at
  }

  /** Not tracked as a read, so only for checks that are never evaluated incrementally. */
  getAgent(hostname: string): AgentRecord | undefined {
    return this.data.agents.get(hostname)
  }

  hasAgent(hostname: string): boolean {
    this.observer?.onMembership?.()
    return this.data.agents.has(hostname)
  }

  /** True for the name of an agent or of a telemetry server. */
  hasHost(name: string): boolean {
    return this.hasAgent(name) || this.servers?.servers.some(({ server }) => server === name) === true
  }

  get hostCount(): number {
    return this.hostnames.length
  }

  /** True for a device that a poller reads. In all other respects, it counts as having an agent. */
  isPolled(hostname: string, driver?: string): boolean {
    const agent = this.data.agents.get(hostname)
    return agent !== undefined && isPolled(agent) && (!driver || agent.info.device?.driver === driver)
  }

  get polledHostnames(): readonly string[] {
    const { hostnames } = this
    this.data.derived.polled ??= hostnames.filter((hostname) => this.isPolled(hostname))
    return this.data.derived.polled
  }

  isAccepted(hostname: string): boolean {
    return !this.data.agents.get(hostname)?.unaccepted
  }

  /** False if a node lacks one of these tables for good. What needs that table does not apply to it. */
  provides(tables: readonly Table[], hostname: string): boolean {
    const missing = this.data.agents.get(hostname)?.info.notProvided
    if (!missing) return true
    for (const table of tables) this.noteRead(table, hostname)
    return !tables.some(({ name }) => missing.includes(name))
  }

  /** All hosts that have an agent. */
  get hostnames(): readonly string[] {
    this.observer?.onMembership?.()
    return this.data.hostnames
  }

  /**
   * Returns undefined if the host's current rows are unknown; `explainUnknown` gives the reason. The rows of
   * a large table are unpacked on each call, and those of all hosts would not fit in memory.
   */
  rows(table: Table, hostname: string): readonly StoredRow[] | undefined {
    this.data.onRows?.(table, hostname)
    return this.readTable(table, hostname).rows
  }

  /** Returns a key for caching what follows from `rows`. Other rows have another key, unknown ones none. */
  identifyRows(table: Table, hostname: string): readonly HeldRows[] | undefined {
    this.noteRead(table, hostname)
    return this.findCurrentPages(table, hostname)
  }

  /** Like `identifyRows`, even if the rows are stale. It does not count as a read. */
  identifyHeldRows({ name }: Table, hostname: string): HostTable {
    return this.data.tables.get(name)?.get(hostname) ?? NO_PAGES
  }

  /** Returns the result of `identifyHeldRows` for each host that has rows. The model may change it later. */
  identifyHeldTable({ name }: Table): ReadonlyMap<string, HostTable> {
    return this.data.tables.get(name) ?? NO_HOSTS
  }

  /** Returns a test for the hosts whose rows in these tables are certainly current and complete. */
  createCompletenessTest(tables: readonly Table[]): (hostname: string) => boolean {
    const { agents, derived } = this.data
    derived.doubtful ??= this.hostnames.filter((hostname) => {
      const { unreadable, leftOut, notProvided } = agents.get(hostname)!.info
      return unreadable || leftOut || notProvided || !this.isFresh(hostname)
    })
    const doubtful = new Set(derived.doubtful)
    for (const table of tables)
      for (const [hostname, pages] of this.identifyHeldTable(table))
        if (pages === 'oversized') doubtful.add(hostname)
    return (hostname) => agents.has(hostname) && !doubtful.has(hostname)
  }

  /** Returns a text that changes with whatever a test can read about an agent, apart from times. */
  identifyAgent(hostname: string): string {
    const agent = this.data.agents.get(hostname)!
    const { info, labels, unaccepted } = agent
    const text = agentTexts.get(agent, () =>
      JSON.stringify([
        info.unreadable,
        info.unseen,
        info.leftOut,
        labels,
        unaccepted,
        ...describeDevice(info),
      ]),
    )
    return this.findLiveness(hostname)!.status + text
  }

  /** Returns a host's rows even if they are stale. No verdict may depend on them. */
  getLastKnownRows({ name }: Table, hostname: string): readonly StoredRow[] {
    const pages = this.data.tables.get(name)?.get(hostname) ?? []
    return pages === 'oversized' ? [] : toStoredRows(pages)
  }

  private readTable(table: Table, hostname: string): CachedTable {
    this.noteRead(table, hostname)
    const { tables } = this.data.derived
    const known = tables.get(table)?.get(hostname)
    if (known) return known
    const pages = this.findCurrentPages(table, hostname)
    const cached = pages
      ? (cachedTables.find(pages) ?? this.unpackTable(table, hostname, pages))
      : UNKNOWN_TABLE
    if (table.isLarge) return cached
    if (pages) cachedTables.set(pages, cached)
    tables.set(table, (tables.get(table) ?? new Map()).set(hostname, cached))
    return cached
  }

  private unpackTable(table: Table, hostname: string, pages: readonly HeldRows[]): CachedTable {
    let rows = toStoredRows(pages)
    if (table === linkTable && this.isPolled(hostname)) rows = completePolledLinks(rows)
    if (table === addressTable && this.isPolled(hostname))
      rows = rows.filter((one) => !isInternalAddress(one))
    return { rows, indexes: undefined }
  }

  /** Returns the rows of all hosts for which they are known. */
  allRows(table: Table): StoredRow[] {
    return this.hostnames.flatMap((hostname) => this.rows(table, hostname) ?? [])
  }

  private findCurrentPages(table: Table, hostname: string): readonly HeldRows[] | undefined {
    if (!this.isFresh(hostname)) return undefined
    const { unreadable, leftOut, notProvided } = this.data.agents.get(hostname)!.info
    if (notProvided?.includes(table.name)) return undefined
    const title = unreadable || leftOut ? getTableTitle(table.name) : ''
    if (unreadable?.[title] !== undefined) return undefined
    if (leftOut?.[title] && !(this.isPolled(hostname) && USABLE_IN_PART.includes(title))) return undefined
    const pages = this.identifyHeldRows(table, hostname)
    return pages === 'oversized' ? undefined : pages
  }

  /** Returns the rows in which a field has a value. Indexed, and so meant for small tables. */
  findRows(table: Table, hostname: string, field: string, value?: FieldValue): readonly StoredRow[] {
    this.data.onRows?.(table, hostname, field, value)
    const cached = this.readTable(table, hostname)
    const { rows = [] } = cached
    if (rows.length <= MAX_UNINDEXED_ROWS) return rows.filter(({ row }) => row[field] === value)
    cached.indexes ??= new Map()
    let index = cached.indexes.get(field)
    if (!index) {
      index = indexRows(rows, (row) => row[field])
      cached.indexes.set(field, index)
    }
    return findIndexedRows(index, value)
  }

  findLink(hostname: string, name?: FieldValue): Row | undefined {
    return this.findRows(linkTable, hostname, 'interface', name)[0]?.row
  }

  /** Returns undefined if the host has no agent. */
  getLiveness(hostname: string): AgentLiveness | undefined {
    this.observer?.onClock()
    return this.findLiveness(hostname)
  }

  private findLiveness(hostname: string): AgentLiveness | undefined {
    const { agents, health, at, livenessByHost } = this.data
    const known = livenessByHost.get(hostname)
    const agent = known ? undefined : agents.get(hostname)
    if (!agent) return known
    const isLost = health.past?.losses?.some((loss) => loss.hostname === hostname)
    const liveness = health.past?.gap
      ? NO_HISTORY
      : isLost
        ? CHANGES_LOST
        : evaluateLiveness(agent, health, at)
    livenessByHost.set(hostname, liveness)
    return liveness
  }

  isFresh(hostname: string): boolean {
    return this.findLiveness(hostname)?.status === 'Fresh'
  }

  getLabels(hostname: string): Readonly<Record<string, string>> {
    return this.data.agents.get(hostname)?.labels ?? {}
  }

  /** In ms since the epoch, or 0. For a polled device, it is the last response. */
  getLastHeartbeat(hostname: string): number | undefined {
    this.observer?.onClock()
    const agent = this.data.agents.get(hostname)
    return agent && getLastContact(agent)
  }

  getBootTime(hostname: string): number | undefined {
    return this.data.agents.get(hostname)?.info.systemStart
  }

  listUnreadableTables(hostname: string): readonly UnreadableTable[] {
    const agent = this.data.agents.get(hostname)
    return agent ? listUnreadableTables([agent]) : []
  }

  listUnseenParts(hostname: string): readonly UnseenPart[] {
    const agent = this.data.agents.get(hostname)
    return agent?.info.unseen ? listUnseenParts(agent) : []
  }

  /** Counts the rows per table that the agent dropped at its limit. Any of them could be a failure. */
  getOmittedRows(hostname: string): Readonly<Record<string, number>> {
    return this.data.agents.get(hostname)?.info.leftOut ?? {}
  }

  /** Explains why the first unknown table of a host is unknown; undefined if all are current. */
  explainUnknown(tables: readonly Table[], hostname: string): string | undefined {
    const table = tables.find((candidate) => !this.identifyRows(candidate, hostname))
    if (!table) return undefined
    const liveness = this.getLiveness(hostname)
    if (!liveness) return `${hostname} has no agent`
    if (liveness.status !== 'Fresh') return this.describeLiveness(hostname)
    const name = getTableTitle(table.name)
    if (!this.provides([table], hostname))
      return `the ${this.isPolled(hostname) ? 'device' : 'agent'} does not provide table ${name}`
    if (this.data.tables.get(table.name)?.get(hostname) === 'oversized')
      return `table ${name} has too many rows to check`
    const unreadable = this.listUnreadableTables(hostname).find((candidate) => candidate.table === name)
    const omitted = this.getOmittedRows(hostname)[name]
    if (omitted && !unreadable)
      return `${this.isPolled(hostname) ? 'poller' : 'agent'} omitted ${pluralize(omitted, 'row')} of table ${name}`
    return `table ${name} cannot be read: ${unreadable?.reason ?? 'reason unknown'}`
  }

  /** Returns what the poller has skipped in these tables, if their other rows are in use. */
  explainIncomplete(tables: readonly Table[], hostname: string): string | undefined {
    const { device, leftOut } = this.data.agents.get(hostname)?.info ?? {}
    if (!device || !leftOut) return undefined
    const name = tables.map((table) => getTableTitle(table.name)).find((title) => leftOut[title])
    return name && `poller omitted ${pluralize(leftOut[name]!, 'row')} of table ${name}`
  }

  /** Like `explainUnknown`, for a caller that can do without the tables that a device does not provide. */
  explainStale(tables: readonly Table[], hostname: string): string | undefined {
    const provided = tables.filter((one) => this.provides([one], hostname))
    return this.explainUnknown(provided, hostname)
  }

  /** For example `agent is Rotten: no heartbeat for 5m`. The host must be a node. */
  describeLiveness(hostname: string): string {
    const { status, reason } = this.getLiveness(hostname)!
    return `${this.isPolled(hostname) ? 'device' : 'agent'} is ${status}: ${reason}`
  }

  /** Like `explainUnknown`, prefixed with the name of the peer. */
  explainUnknownPeer(tables: readonly Table[], peer: string): string | undefined {
    const reason = this.explainUnknown(tables, peer)
    return reason && `${peer}: ${reason}`
  }

  /** Resolves a name, with or without a domain, to an agent's hostname; undefined if it is ambiguous. */
  resolveHost(name: string): string | undefined {
    this.observer?.onMembership?.()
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
    if (this.peerResolver) return this.peerResolver
    // This bypasses `onRead`: a result that resolves one name does not depend on every host.
    const listAdvertisedNames = () =>
      [...(this.data.tables.get(lldpTable.name)?.values() ?? [])]
        .flatMap((pages) => (pages === 'oversized' ? [] : toStoredRows(pages)))
        .map(({ row }) => String(row.peerHostname))
    const { derived, hostnames, agents } = this.data
    derived.hosts ??= new HostResolver(hostnames, listAdvertisedNames, indexOtherNames(agents))
    this.peerResolver = new PeerResolver(this, derived.hosts)
    return this.peerResolver
  }
}

/** Returns what results depend on of a polled device's status. */
export const describeDevice = ({ device, notProvided }: AgentRecord['info']): unknown[] =>
  device ? [device.state, device.systemName, notProvided] : [...(notProvided ?? [])]

/** Indexes the nodes by former name, and by the name that a device gives itself, unless others do too. */
export function indexOtherNames(agents: SnapshotData['agents']): ReadonlyMap<string, string> {
  const names = new Map<string, string>()
  for (const { hostname, formerName } of agents.values()) if (formerName) names.set(formerName, hostname)
  for (const [name, [device, other]] of Map.groupBy(agents.values(), ({ info }) =>
    normalizeHostname(info.device?.systemName ?? ''),
  ))
    if (name !== '' && !other) names.set(name, device!.hostname)
  return names
}

const combineObservers = (outer: ReadObserver, inner: ReadObserver): ReadObserver => ({
  ignoresHosts: outer.ignoresHosts === true && inner.ignoresHosts === true,
  onRead(table, hostname) {
    outer.onRead(table, hostname)
    inner.onRead(table, hostname)
  },
  onClock() {
    outer.onClock()
    inner.onClock()
  },
  onMembership() {
    outer.onMembership?.()
    inner.onMembership?.()
  },
})
