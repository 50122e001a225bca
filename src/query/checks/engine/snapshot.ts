import type { ClusterView } from '../../../model/protocol/local-api.ts'
import type {
  AgentRecord,
  MissingRowsCallback,
  StoreHealth,
  StoreReader,
} from '../../../model/queries/store-reader.ts'
import { type FieldValue, formatRowKey, type StoredRow, type Table } from '../../../tables/core/table.ts'
import { getTableTitle } from '../../../tables/index.ts'
import { macTable } from '../../../tables/l2/mac.ts'
import { neighborTable } from '../../../tables/l3/neighbor.ts'
import { routeTable } from '../../../tables/l3/route.ts'
import { pluralize } from '../../../text/format/plural.ts'
import { normalizeHostname } from '../../../text/net/hostname.ts'
import type { ParsedChange } from '../../changes/range.ts'
import { type AgentLiveness, evaluateLiveness } from '../../core/agent-liveness.ts'
import { isTableCurrent, listUnreadableTables, type UnreadableTable } from '../../core/collection-warnings.ts'

/** What the past says of the links of a host. */
export interface LinkFlaps {
  /** When each was lost, by its interface, the first time first; ms since the epoch. */
  readonly downTimes: ReadonlyMap<string, readonly number[]>
  /** Why that may have been more often than is known. */
  readonly unknownReason?: string
}

/** What the query of a test has found. */
export interface TestQueryResult {
  /** Those that it reads. */
  readonly tables: readonly Table[]
  /** Each as one text, by their hosts. */
  readonly rows: ReadonlyMap<string, readonly string[]>
  /** Why there may be more. */
  readonly unknownReason: string | undefined
}

interface SnapshotData {
  readonly agents: ReadonlyMap<string, AgentRecord>
  /** By table and host. */
  readonly rows: ReadonlyMap<string, ReadonlyMap<string, readonly StoredRow[]>>
  /** Hosts with more rows than there is room for. */
  readonly oversizedHosts: ReadonlySet<string>
  readonly health: StoreHealth
  readonly at: number
  readonly matches: (stored: StoredRow) => boolean
  readonly onRead?: (table: Table, hostname: string) => void
  readonly servers?: ClusterView
  readonly flaps?: ReadonlyMap<string, LinkFlaps>
  readonly queryResults?: ReadonlyMap<string, TestQueryResult>
}

/**
 * Rows of a table that are judged of one host, at most: many are compared with others, and any host may push
 * 250,000. Of routes and of addresses that were learned a host has more, and they are only looked up.
 */
const MAX_ROWS_PER_HOST = 10_000
const UNLIMITED_TABLES: ReadonlySet<string> = new Set([routeTable.name, neighborTable.name, macTable.name])

/**
 * What is known of the network now, for checks: rows of hosts that are heard and can read the table. What is
 * from before is no evidence, however right it looks.
 */
export class CheckSnapshot {
  private readonly data: SnapshotData
  /** Rows by the value of a field, "<table> <host> <field>" -> value -> rows. */
  private readonly indexes = new Map<string, ReadonlyMap<FieldValue | undefined, readonly StoredRow[]>>()
  /** What `rows` has answered, by host: it is asked some ten times for each cable in each test. */
  private readonly rowCache = new Map<Table, Map<string, readonly StoredRow[] | undefined>>()

  private constructor(data: SnapshotData) {
    this.data = data
  }

  /**
   * Reads these tables of all hosts: what is at the far end of a cable may be any of them.
   * @param matches which rows are asked about, such as those of one VRF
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
    const empty = new CheckSnapshot({
      agents: agentsByName,
      rows: new Map(),
      oversizedHosts: new Set(),
      health,
      at,
      matches,
    })
    return empty.loadMore(tables, empty.hostnames, store)
  }

  /**
   * The same, with these tables of these hosts, which are read now.
   * @param isWanted which of their rows, by their keys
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
    const onMissing: MissingRowsCallback = (hostname, why) => {
      if (why === 'no-room') oversizedHosts.add(hostname)
    }
    const loaded = await store.rows(names, hostnames, onMissing, isWanted)
    const rows = new Map(this.data.rows)
    for (const [i, name] of names.entries()) {
      const byHost = Map.groupBy(loaded[i]!.filter(matches), ({ hostname }) => hostname)
      rows.set(name, new Map([...(rows.get(name) ?? []), ...byHost]))
    }
    return new CheckSnapshot({ ...this.data, rows, oversizedHosts })
  }

  /** The same, with the rows as they were before these changes, the last of which comes first. */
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

  /** The same, which tells of whose rows it is asked for. */
  withReadListener(onRead: NonNullable<SnapshotData['onRead']>): CheckSnapshot {
    return new CheckSnapshot({ ...this.data, onRead })
  }

  /** The same, with what is in no table: what the telemetry servers know of each other, and what has been. */
  with(extra: Pick<SnapshotData, 'servers' | 'flaps' | 'queryResults'>): CheckSnapshot {
    return new CheckSnapshot({ ...this.data, ...extra })
  }

  get servers(): ClusterView | undefined {
    return this.data.servers
  }

  /** What the past says of links, of the hosts where some changed lately. */
  get flaps(): ReadonlyMap<string, LinkFlaps> | undefined {
    return this.data.flaps
  }

  /** By the texts of the queries. */
  get queryResults(): ReadonlyMap<string, TestQueryResult> | undefined {
    return this.data.queryResults
  }

  /** The moment that is judged, ms since the epoch. */
  get at(): number {
    return this.data.at
  }

  /** Whether there is an agent, or a telemetry server, of this name. */
  hasHost(name: string): boolean {
    return this.data.agents.has(name) || this.servers?.servers.some(({ server }) => server === name) === true
  }

  /** All hosts that have an agent. */
  get hostnames(): readonly string[] {
    return [...this.data.agents.keys()]
  }

  /** The rows of a host as they are now; undefined: that is not known (`whyUnknown`). */
  rows(table: Table, hostname: string): readonly StoredRow[] | undefined {
    this.data.onRead?.(table, hostname)
    const byHost = this.rowCache.get(table) ?? new Map()
    this.rowCache.set(table, byHost)
    if (!byHost.has(hostname)) byHost.set(hostname, this.findCurrentRows(table, hostname))
    return byHost.get(hostname)
  }

  private findCurrentRows(table: Table, hostname: string): readonly StoredRow[] | undefined {
    const { agents, rows, health, at } = this.data
    const agent = agents.get(hostname)
    if (!agent || !isTableCurrent(agent, getTableTitle(table.name), health, at)) return undefined
    if (health.past?.gap || this.getOmittedRows(hostname)[getTableTitle(table.name)]) return undefined
    return this.isOversized(table, hostname) ? undefined : (rows.get(table.name)?.get(hostname) ?? [])
  }

  /**
   * Those of them in which a field has this value: to look through all of them for each of as many others has
   * no end.
   */
  findRows(
    table: Table,
    hostname: string,
    field: string,
    value: FieldValue | undefined,
  ): readonly StoredRow[] {
    const rows = this.rows(table, hostname) ?? []
    const key = `${table.name} ${hostname} ${field}`
    const index = this.indexes.get(key) ?? Map.groupBy(rows, ({ row }) => row[field])
    this.indexes.set(key, index)
    return index.get(value) ?? []
  }

  private isOversized({ name }: Table, hostname: string): boolean {
    const rows = this.data.rows.get(name)?.get(hostname)?.length ?? 0
    return this.data.oversizedHosts.has(hostname) || (rows > MAX_ROWS_PER_HOST && !UNLIMITED_TABLES.has(name))
  }

  /** How an agent is heard; undefined: there is none of this name. */
  getLiveness(hostname: string): AgentLiveness | undefined {
    const { agents, health, at } = this.data
    const agent = agents.get(hostname)
    if (agent && health.past?.gap) return { status: 'Waiting', reason: 'no history for that time' }
    return agent && evaluateLiveness(agent, health, at)
  }

  /** When an agent was last heard, ms since the epoch. */
  getLastHeartbeat(hostname: string): number | undefined {
    return this.data.agents.get(hostname)?.seen
  }

  /** The tables that the agent of a host cannot read. */
  listUnreadableTables(hostname: string): readonly UnreadableTable[] {
    const agent = this.data.agents.get(hostname)
    return agent ? listUnreadableTables([agent]) : []
  }

  /** How many rows of each table the agent of a host has no room for: any of them may be the wrong one. */
  getOmittedRows(hostname: string): Readonly<Record<string, number>> {
    return this.data.agents.get(hostname)?.info.leftOut ?? {}
  }

  /** Why the rows of a host are not known to be so now, in a few words. */
  explainUnknown(table: Table, hostname: string): string {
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

  /**
   * The host that a neighbour calls so: LLDP has names as hosts give them, with a domain or without.
   * undefined: no agent has that name.
   */
  resolveHost(name: string): string | undefined {
    const full = normalizeHostname(name)
    return [full, full.split('.')[0]!].find((candidate) => this.data.agents.has(candidate))
  }
}
