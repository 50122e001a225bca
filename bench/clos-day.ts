import type { Row } from '../src/tables/core/table.ts'
import type { Clos, NodeTables } from './clos.ts'
import { HistorySeeder, type SeededChange } from './synthetic-history.ts'

export const DAY_MS = 86_400_000
const UPLINK_FLAPS = 200
/** Every so many flaps, the uplink is one of the first or last leaf. */
const FLAPS_PER_PATH_FLAP = 50
const FLAP_MS = 40_000
const PER_LEAF = { accessFlaps: 10, agedEntries: 200 }
const AGENT_RESTARTS = 20
const BLACKHOLES = 3
const BLACKHOLE_MS = 2000

/** The intervals between the first and the last leaf, besides those in which the path works. */
export const EXPECTED_INTERVALS = { dropped: BLACKHOLES, changed: UPLINK_FLAPS / FLAPS_PER_PATH_FLAP }

/** Writes the history of a busy day in a Clos network, and returns the number of changes. */
export function writeDay(path: string, clos: Clos, end: number): number {
  const begin = end - DAY_MS
  const seeder = new HistorySeeder(path, begin)
  const bystanders = clos.leaves.slice(1, 1 + AGENT_RESTARTS).map(({ name }) => name)
  let count = 0
  for (const [host, tables] of clos.generateTables()) {
    const day = new NodeDay(clos, host, tables, begin)
    for (let n = 0; n < UPLINK_FLAPS; n++) day.addUplinkFlap(n)
    if (host.startsWith('leaf')) day.addEdgeChurn()
    if (host === clos.leaves[0]!.name) day.addBlackholes()
    seeder.addHost(host, tables)
    seeder.addChanges(host, day.changes, end)
    if (bystanders.includes(host))
      seeder.addRestart(host, day.spread(bystanders.indexOf(host), AGENT_RESTARTS))
    count += day.changes.length
  }
  seeder.finish(end)
  return count
}

/** The changes of one node. */
class NodeDay {
  readonly changes: SeededChange[] = []
  private readonly clos: Clos
  private readonly host: string
  private readonly tables: ReadonlyMap<string, readonly Row[]>
  private readonly routes: ReadonlyMap<unknown, Row>
  private readonly begin: number
  /** Nodes do not react in the same millisecond. */
  private readonly lagMs = Math.floor(100 * Math.random())

  constructor(clos: Clos, host: string, tables: NodeTables, begin: number) {
    this.clos = clos
    this.host = host
    this.tables = new Map(tables)
    this.routes = new Map(this.tables.get('route')!.map((row) => [row.prefix, row]))
    this.begin = begin
  }

  /** Returns the time of one of `count` events that are spread over the day. */
  spread(index: number, count: number): number {
    return Math.round(this.begin + ((index + 0.37) / count) * DAY_MS) + this.lagMs
  }

  /** A leaf loses its first uplink. All its routes change, and most nodes' route to it. */
  addUplinkFlap(n: number): void {
    const { clos, host } = this
    const last = clos.leaves.length - 1
    const leaf =
      n % FLAPS_PER_PATH_FLAP === 0 ? last * ((n / FLAPS_PER_PATH_FLAP) % 2) : 1 + ((n * 61) % (last - 1))
    const { loopback, spines } = clos.describeLeaf(leaf)
    const [spine, spinePort] = spines[0]!
    const isOwner = host === clos.leaves[leaf]!.name
    const at = this.spread(n, UPLINK_FLAPS)
    if (isOwner || host === spine)
      for (const table of ['link', 'lldp', 'neighbor']) {
        const row = this.tables.get(table)!.find((one) => one.interface === (isOwner ? 'swp51' : spinePort))!
        this.alter(table, row, table === 'link' ? { state: 'down' } : undefined, at, FLAP_MS)
      }
    const route = this.routes.get(`${loopback}/32`)!
    // BGP needs a moment once the link is back.
    const withdrawnMs = FLAP_MS + 2000
    if (/^(spine\d+-1|super([1-9]|10))$/.test(host))
      this.alter('route', route, undefined, at + 50, withdrawnMs)
    if (!host.startsWith('leaf')) return
    for (const row of isOwner ? this.routes.values() : [route]) {
      const nexthops = (row.nexthops as string[]).filter((hop) => !hop.endsWith(' swp51'))
      if (nexthops.length < (row.nexthops as string[]).length)
        this.alter('route', row, nexthops.length > 0 ? { nexthops } : undefined, at + 50, withdrawnMs)
    }
  }

  /** Servers reboot, and their MAC and ARP entries expire. */
  addEdgeChurn(): void {
    const pickTime = () => this.begin + 1 + Math.floor(Math.random() * (DAY_MS - FLAP_MS))
    const ports = this.tables.get('link')!.filter(({ type, master }) => type === 'swp' && master)
    for (const row of ports.slice(0, PER_LEAF.accessFlaps))
      this.alter('link', row, { state: 'down' }, pickTime(), FLAP_MS)
    for (const table of ['mac', 'neighbor'])
      for (const row of this.tables.get(table)!.slice(-PER_LEAF.agedEntries))
        this.alter(table, row, undefined, pickTime(), FLAP_MS)
  }

  addBlackholes(): void {
    const route = this.routes.get(`${this.clos.describeLeaf(this.clos.leaves.length - 1).loopback}/32`)!
    const row = { ...route, type: 'blackhole', metric: 0, protocol: 'static', nexthops: [] }
    for (let n = 0; n < BLACKHOLES; n++) {
      const at = this.spread(n, BLACKHOLES) + 100_000
      this.changes.push(
        { at, table: 'route', row },
        { at: at + BLACKHOLE_MS, table: 'route', row, isDeleted: true },
      )
    }
  }

  /** Changes a row for a while, or without `fields` deletes it. */
  private alter(table: string, row: Row, fields: Row | undefined, at: number, ms: number): void {
    this.changes.push(
      { at, table, row: { ...row, ...fields }, isDeleted: !fields },
      { at: at + ms, table, row },
    )
  }
}
