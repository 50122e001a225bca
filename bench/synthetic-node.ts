import type { RowSource } from '../src/agent/pipeline-interfaces.ts'
import type { Row, Table } from '../src/tables/core/table.ts'
import { findTable } from '../src/tables/index.ts'

/** The tables of a synthetic node and how they change. */
export type NodeProfile =
  /** Every route changes in every poll, as fast as the store acknowledges. */
  | { readonly kind: 'flood'; readonly changesPerBatch: number }
  /** 200 objects in several tables; one interface changes per second. */
  | { readonly kind: 'node' }
  /** An EVPN leaf of 18,000 objects in a fabric of this many; one interface changes per second. */
  | { readonly kind: 'leaf'; readonly leaves: number }

/** The flood pauses at this many unacknowledged changes, clamped to a range of batches. */
const MAX_IN_FLIGHT_CHANGES = 10_000
const BATCHES = { min: 16, max: 256 } as const
const POLL_INTERVAL_MS = 2
/** Objects per table. */
export const OBJECTS = { link: 20, route: 100, neighbor: 40, mac: 40 } as const
export type ObjectTable = keyof typeof OBJECTS

type OnRows = (table: Table, rows: readonly Row[]) => void

export function createSyntheticSource(
  profile: NodeProfile,
  onRows: OnRows,
  countInFlight: () => number,
  buildLeaf: (leaves: number) => ReadonlyMap<string, readonly Row[]>,
): RowSource {
  if (profile.kind === 'leaf') return new NodeSource(onRows, () => buildLeaf(profile.leaves))
  return profile.kind === 'flood'
    ? new FloodSource(profile.changesPerBatch, onRows, countInFlight)
    : new NodeSource(onRows)
}

class FloodSource implements RowSource {
  private readonly size: number
  private readonly onRows: OnRows
  private readonly countInFlight: () => number
  private readonly table = findTable('route')!
  private timer: NodeJS.Timeout | undefined
  private round = 0

  constructor(size: number, onRows: OnRows, countInFlight: () => number) {
    this.size = size
    this.onRows = onRows
    this.countInFlight = countInFlight
  }

  start(): void {
    const enough = Math.max(BATCHES.min, Math.min(BATCHES.max, MAX_IN_FLIGHT_CHANGES / this.size))
    this.readAll()
    this.timer = setInterval(() => {
      while (this.countInFlight() < enough) this.readAll()
    }, POLL_INTERVAL_MS)
  }

  readAll(): void {
    this.round++
    this.onRows(
      this.table,
      Array.from({ length: this.size }, (_, i) => routeRow(i, this.round)),
    )
  }

  async stop(): Promise<void> {
    clearInterval(this.timer)
  }
}

class NodeSource implements RowSource {
  private readonly onRows: OnRows
  private readonly buildTables: (() => ReadonlyMap<string, readonly Row[]>) | undefined
  private readonly mtus = Array.from({ length: OBJECTS.link }, () => 9216)
  private timer: NodeJS.Timeout | undefined
  private round = 0

  /** @param buildTables replaces the small tables, except the links */
  constructor(onRows: OnRows, buildTables?: NodeSource['buildTables']) {
    this.onRows = onRows
    this.buildTables = buildTables
  }

  start(): void {
    this.readAll()
    // Real agents do not all change in the same millisecond.
    this.timer = setTimeout(() => {
      this.tick()
      this.timer = setInterval(() => this.tick(), 1000)
    }, Math.random() * 1000)
  }

  readAll(): void {
    const tables = this.buildTables?.()
    for (const name of Object.keys(OBJECTS) as ObjectTable[]) {
      if (tables && name !== 'link') this.onRows(findTable(name)!, tables.get(name)!)
      else this.read(name)
    }
  }

  async stop(): Promise<void> {
    clearInterval(this.timer)
  }

  private tick(): void {
    this.round++
    this.mtus[this.round % OBJECTS.link] = 1000 + (this.round % 8000)
    this.read('link')
  }

  private read(name: ObjectTable): void {
    const rows = Array.from({ length: OBJECTS[name] }, (_, i) =>
      objectRow(name, i, name === 'link' ? this.mtus[i]! : 0),
    )
    this.onRows(findTable(name)!, rows)
  }
}

/** Returns an object's row after `round` changes. For a link, `round` is the MTU. */
export function objectRow(name: ObjectTable, i: number, round: number): Row {
  const values = ROWS[name](i, round)
  return Object.fromEntries(findTable(name)!.fields.map((field) => [field, values[field] ?? null]))
}

const ROWS: Readonly<Record<ObjectTable, (i: number, round: number) => Row>> = {
  link: (i, round) => ({
    interface: `swp${i + 1}`,
    type: 'swp',
    state: 'up',
    adminState: 'up',
    vrf: 'default',
    mtu: round,
    macAddress: buildMac(i),
    members: [],
    vlans: [],
  }),
  route: routeRow,
  neighbor: (i, round) => ({
    ipAddress: `10.1.${i >> 8}.${i & 255}`,
    interface: `swp${round + 1}`,
    macAddress: buildMac(i),
    vrf: 'default',
    remote: false,
  }),
  mac: (i, round) => ({
    macAddress: buildMac(i),
    vlan: 10,
    bridge: 'bridge',
    origin: false,
    egressPort: `swp${((i + round) % 20) + 1}`,
    vtep: null,
    remote: null,
  }),
}

function routeRow(i: number, round: number): Row {
  return {
    vrf: 'default',
    prefix: `10.${i >> 16}.${(i >> 8) & 255}.${i & 255}/32`,
    type: 'unicast',
    metric: 20,
    origin: false,
    protocol: 'bgp',
    nexthops: [`192.0.2.${round & 255}: swp${(round >> 8) % 64}`, `198.51.100.${round & 255}: swp51`],
  }
}

function buildMac(i: number): string {
  return `02:00:00:00:${(i >> 8).toString(16).padStart(2, '0')}:${(i & 255).toString(16).padStart(2, '0')}`
}
