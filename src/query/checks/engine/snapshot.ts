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
export interface LostLinks {
  /** When each was lost, by its interface, the first time first; ms since the epoch. */
  readonly lost: ReadonlyMap<string, readonly number[]>
  /** Why that may have been more often than is known. */
  readonly why?: string
}

/** What the query of a test has found. */
export interface Selected {
  /** Those that it reads. */
  readonly tables: readonly Table[]
  /** Each as one text, by their hosts. */
  readonly rows: ReadonlyMap<string, readonly string[]>
  /** Why there may be more. */
  readonly why: string | undefined
}

interface Known {
  readonly agents: ReadonlyMap<string, AgentRecord>
  /** By table and host. */
  readonly rows: ReadonlyMap<string, ReadonlyMap<string, readonly StoredRow[]>>
  /** Hosts with more rows than there is room for. */
  readonly large: ReadonlySet<string>
  readonly health: StoreHealth
  readonly at: number
  readonly fits: (stored: StoredRow) => boolean
  readonly onRead?: (table: Table, hostname: string) => void
  readonly servers?: ClusterView
  readonly flaps?: ReadonlyMap<string, LostLinks>
  readonly selected?: ReadonlyMap<string, Selected>
}

/**
 * Rows of a table that are judged of one host, at most: many are compared with others, and any host may push
 * 250,000. Of routes and of addresses that were learned a host has more, and they are only looked up.
 */
const JUDGED = 10_000
const LOOKED_UP: ReadonlySet<string> = new Set([routeTable.name, neighborTable.name, macTable.name])

/**
 * What is known of the network now, for checks: rows of hosts that are heard and can read the table. What is
 * from before is no evidence, however right it looks.
 */
export class Evidence {
  private readonly known: Known
  /** Rows by the value of a field, "<table> <host> <field>" -> value -> rows. */
  private readonly found = new Map<string, ReadonlyMap<FieldValue | undefined, readonly StoredRow[]>>()
  /** What `rows` has answered, by host: it is asked some ten times for each cable in each test. */
  private readonly current = new Map<Table, Map<string, readonly StoredRow[] | undefined>>()

  private constructor(known: Known) {
    this.known = known
  }

  /**
   * Reads these tables of all hosts: what is at the far end of a cable may be any of them.
   * @param fits which rows are asked about, such as those of one VRF
   */
  static async read(
    tables: readonly Table[],
    store: StoreReader,
    agents: readonly AgentRecord[],
    health: StoreHealth,
    at: number,
    fits: (stored: StoredRow) => boolean = () => true,
  ): Promise<Evidence> {
    const agentsByName = new Map(agents.map((agent) => [agent.hostname, agent]))
    const none = new Evidence({ agents: agentsByName, rows: new Map(), large: new Set(), health, at, fits })
    return none.and(tables, none.hostnames, store)
  }

  /**
   * The same, with these tables of these hosts, which are read now.
   * @param isWanted which of their rows, by their keys
   */
  async and(
    tables: readonly Table[],
    hostnames: readonly string[],
    store: StoreReader,
    isWanted?: (key: string) => boolean,
  ): Promise<Evidence> {
    const { fits } = this.known
    const names = [...new Set(tables.map(({ name }) => name))]
    const large = new Set(this.known.large)
    const onMissing: MissingRowsCallback = (hostname, why) => {
      if (why === 'no-room') large.add(hostname)
    }
    const all = await store.rows(names, hostnames, onMissing, isWanted)
    const rows = new Map(this.known.rows)
    for (const [i, name] of names.entries()) {
      const read = Map.groupBy(all[i]!.filter(fits), ({ hostname }) => hostname)
      rows.set(name, new Map([...(rows.get(name) ?? []), ...read]))
    }
    return new Evidence({ ...this.known, rows, large })
  }

  /** The same, with the rows as they were before these changes, the last of which comes first. */
  before(changes: readonly ParsedChange[]): Evidence {
    const rows = new Map(this.known.rows)
    for (const { hostname, table, before, after } of changes) {
      const hosts = new Map(rows.get(table.name))
      const key = formatRowKey(table, (before ?? after)!.row)
      const others = (hosts.get(hostname) ?? []).filter(({ row }) => formatRowKey(table, row) !== key)
      hosts.set(hostname, before && this.known.fits(before) ? [...others, before] : others)
      rows.set(table.name, hosts)
    }
    return new Evidence({ ...this.known, rows })
  }

  /** The same, which tells of whose rows it is asked for. */
  telling(onRead: NonNullable<Known['onRead']>): Evidence {
    return new Evidence({ ...this.known, onRead })
  }

  /** The same, with what is in no table: what the telemetry servers know of each other, and what has been. */
  with(besides: Pick<Known, 'servers' | 'flaps' | 'selected'>): Evidence {
    return new Evidence({ ...this.known, ...besides })
  }

  get servers(): ClusterView | undefined {
    return this.known.servers
  }

  /** What the past says of links, of the hosts where some changed lately. */
  get flaps(): ReadonlyMap<string, LostLinks> | undefined {
    return this.known.flaps
  }

  /** By the texts of the queries. */
  get selected(): ReadonlyMap<string, Selected> | undefined {
    return this.known.selected
  }

  /** The moment that is judged, ms since the epoch. */
  get at(): number {
    return this.known.at
  }

  /** Whether there is an agent, or a telemetry server, of this name. */
  knows(name: string): boolean {
    return this.known.agents.has(name) || this.servers?.servers.some(({ server }) => server === name) === true
  }

  /** All hosts that have an agent. */
  get hostnames(): readonly string[] {
    return [...this.known.agents.keys()]
  }

  /** The rows of a host as they are now; undefined: that is not known (`whyUnknown`). */
  rows(table: Table, hostname: string): readonly StoredRow[] | undefined {
    this.known.onRead?.(table, hostname)
    const ofTable = this.current.get(table) ?? new Map()
    this.current.set(table, ofTable)
    if (!ofTable.has(hostname)) ofTable.set(hostname, this.currentRows(table, hostname))
    return ofTable.get(hostname)
  }

  private currentRows(table: Table, hostname: string): readonly StoredRow[] | undefined {
    const { agents, rows, health, at } = this.known
    const agent = agents.get(hostname)
    if (!agent || !isTableCurrent(agent, getTableTitle(table.name), health, at)) return undefined
    if (health.past?.gap || this.leftOut(hostname)[getTableTitle(table.name)]) return undefined
    return this.isTooMany(table, hostname) ? undefined : (rows.get(table.name)?.get(hostname) ?? [])
  }

  /**
   * Those of them in which a field has this value: to look through all of them for each of as many others has
   * no end.
   */
  rowsWith(
    table: Table,
    hostname: string,
    field: string,
    value: FieldValue | undefined,
  ): readonly StoredRow[] {
    const rows = this.rows(table, hostname) ?? []
    const key = `${table.name} ${hostname} ${field}`
    const found = this.found.get(key) ?? Map.groupBy(rows, ({ row }) => row[field])
    this.found.set(key, found)
    return found.get(value) ?? []
  }

  private isTooMany({ name }: Table, hostname: string): boolean {
    const rows = this.known.rows.get(name)?.get(hostname)?.length ?? 0
    return this.known.large.has(hostname) || (rows > JUDGED && !LOOKED_UP.has(name))
  }

  /** How an agent is heard; undefined: there is none of this name. */
  heard(hostname: string): AgentLiveness | undefined {
    const { agents, health, at } = this.known
    const agent = agents.get(hostname)
    if (agent && health.past?.gap) return { status: 'Waiting', reason: 'nothing is known of that time' }
    return agent && evaluateLiveness(agent, health, at)
  }

  /** When an agent was last heard, ms since the epoch. */
  lastHeard(hostname: string): number | undefined {
    return this.known.agents.get(hostname)?.seen
  }

  /** The tables that the agent of a host cannot read. */
  unreadable(hostname: string): readonly UnreadableTable[] {
    const agent = this.known.agents.get(hostname)
    return agent ? listUnreadableTables([agent]) : []
  }

  /** How many rows of each table the agent of a host has no room for: any of them may be the wrong one. */
  leftOut(hostname: string): Readonly<Record<string, number>> {
    return this.known.agents.get(hostname)?.info.leftOut ?? {}
  }

  /** Why the rows of a host are not known to be so now, in a few words. */
  whyUnknown(table: Table, hostname: string): string {
    const heard = this.heard(hostname)
    if (!heard) return `${hostname} has no agent`
    if (heard.status !== 'Fresh') return `its agent is ${heard.status}: ${heard.reason}`
    const name = getTableTitle(table.name)
    if (this.isTooMany(table, hostname)) return `it has more rows of ${name} than are looked through`
    const unread = this.unreadable(hostname).find((one) => one.table === name)
    const more = this.leftOut(hostname)[name]
    if (more && !unread) return `its agent leaves out ${pluralize(more, 'row')} of ${name}`
    return `its ${name} cannot be read: ${unread?.why ?? 'it is not known why'}`
  }

  /**
   * The host that a neighbour calls so: LLDP has names as hosts give them, with a domain or without.
   * undefined: no agent has that name.
   */
  hostCalled(name: string): string | undefined {
    const full = normalizeHostname(name)
    return [full, full.split('.')[0]!].find((one) => this.known.agents.has(one))
  }
}
