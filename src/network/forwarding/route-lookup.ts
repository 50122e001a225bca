import type { Row, StoredRow } from '../../tables/core/table.ts'
import { toListItems } from '../../tables/core/table.ts'
import { type Nexthop, parseNexthop } from '../../tables/l3/route.ts'
import { type IpPrefix, parsePrefix, toNetworkAddress } from '../../text/net/ip.ts'

/** The agent reports the tables `local` and `main` as the default VRF. Rules tell them apart. */
export const [LOCAL_TABLE, MAIN_TABLE] = ['table-local', 'default']

/** What a route does with a packet. The routes of a node that do the same share one object. */
export interface RouteAction {
  /** `local`, `unicast`, or a discard type such as `blackhole`. */
  readonly type: string
  /** The usable next hops. An entry is undefined if the agent did not report it in full. */
  readonly nextHops: readonly (Nexthop | undefined)[]
}

export interface RoutePrefix extends IpPrefix {
  readonly id: number
  readonly text: string
  /** True for a /32 or /128. */
  readonly isHost: boolean
}

/** The route that the kernel selects for an address. */
export interface ResolvedRoute {
  readonly prefix: RoutePrefix
  readonly action: RouteAction
}

/** Numbers the prefixes of all nodes, which mostly have the same ones. */
export class PrefixRegistry {
  private readonly byText = new Map<string, RoutePrefix | undefined>()
  /** One prefix of each IP version and length, with all such prefixes by network address. */
  private readonly byLength = new Map<string, { sample: IpPrefix; networks: Map<bigint, RoutePrefix> }>()
  private readonly covering = new Map<string, readonly RoutePrefix[]>()
  /** All nodes are asked for the same address in a row. */
  private last: { readonly ip: string; readonly prefixes: readonly RoutePrefix[] } | undefined

  get size(): number {
    return this.byText.size
  }

  /** Returns undefined for text that is not a prefix, such as that of a source-specific route. */
  register(text: string): RoutePrefix | undefined {
    const known = this.byText.get(text)
    if (known || this.byText.has(text)) return known
    const parsed = parsePrefix(text)
    const isHost = parsed?.length === (parsed?.version === 4 ? 32 : 128)
    const prefix = parsed && this.add({ ...parsed, id: this.byText.size, text, isHost })
    this.byText.set(text, prefix)
    return prefix
  }

  private add(prefix: RoutePrefix): RoutePrefix {
    const key = `${prefix.version}/${prefix.length}`
    const group = this.byLength.get(key) ?? { sample: prefix, networks: new Map<bigint, RoutePrefix>() }
    const network = toNetworkAddress(prefix)
    if (!group.networks.has(network)) group.networks.set(network, prefix)
    this.byLength.set(key, group)
    this.covering.clear()
    this.last = undefined
    return group.networks.get(network)!
  }

  /** Lists the prefixes that contain an address, longest first; none if it is not an address. */
  listCovering(ip: string): readonly RoutePrefix[] {
    if (this.last?.ip !== ip) this.last = { ip, prefixes: this.covering.get(ip) ?? this.findCovering(ip) }
    return this.last.prefixes
  }

  private findCovering(ip: string): readonly RoutePrefix[] {
    const address = parsePrefix(ip)
    const found = [...this.byLength.values()].flatMap(({ sample: { version, length }, networks }) =>
      address?.version === version ? (networks.get(toNetworkAddress({ ...address, length })) ?? []) : [],
    )
    found.sort((a, b) => b.length - a.length)
    this.covering.set(ip, found)
    return found
  }
}

/** Maps a prefix ID to the position of its action. */
type ActionIndex = Uint32Array | ReadonlyMap<number, number>

const findPosition = (index: ActionIndex, { id }: RoutePrefix): number =>
  (index instanceof Uint32Array ? index[id] : index.get(id)) ?? 0

/** `ip` is the first address that was found to take the route. */
export type RouteConverter<T> = (action: RouteAction, isHostRoute: boolean, ip: string) => T | undefined

/** A table with at least this share of all prefixes is stored as an array, at 4 bytes per prefix. */
const MIN_ARRAY_DENSITY = 1 / 8

/** The routing tables of one node, compact enough to hold those of a thousand. */
export class RoutingTables {
  private readonly registry: PrefixRegistry
  /** Position 0 means no route. */
  private readonly actions: (RouteAction | undefined)[] = [undefined]
  private readonly tables = new Map<string, ActionIndex>()

  constructor(registry: PrefixRegistry, rows: readonly StoredRow[]) {
    this.registry = registry
    const findAction = this.createActionPool()
    const best = new Map<string, Map<number, Row>>()
    for (const { row } of rows) {
      const prefix = registry.register(String(row.prefix))
      if (!prefix || findAction(row) === 0) continue
      const name = row.vrf === MAIN_TABLE && row.type === 'local' ? LOCAL_TABLE : String(row.vrf)
      const table = best.get(name) ?? best.set(name, new Map()).get(name)!
      const rival = table.get(prefix.id)
      if (!rival || rankRoute(row) < rankRoute(rival)) table.set(prefix.id, row)
    }
    for (const [name, table] of best) this.tables.set(name, buildIndex(table, findAction))
  }

  /** Finds the longest matching prefix in a table. A `throw` route ends the lookup without a match. */
  lookUp(table: string, ip: string): ResolvedRoute | undefined {
    const index = this.tables.get(table)
    if (!index) return undefined
    for (const prefix of this.registry.listCovering(ip)) {
      const action = this.actions[findPosition(index, prefix)]
      if (action) return action.type === 'throw' ? undefined : { prefix, action }
    }
    return undefined
  }

  /**
   * Returns a function that looks in these tables in order, and converts the first route, even a `throw`.
   * Each result of `convert` is reused, so that a million lookups allocate nothing.
   */
  createLookup<T>(tables: readonly string[], convert: RouteConverter<T>): (ip: string) => T | undefined {
    const { registry, actions } = this
    const indexes = tables.map((table) => this.tables.get(table)).filter((index) => index !== undefined)
    const converted: (T | undefined)[] = []
    return (ip) => {
      const prefixes = registry.listCovering(ip)
      for (const index of indexes)
        for (const prefix of prefixes) {
          const position = findPosition(index, prefix)
          if (position === 0) continue
          const slot = 2 * position + Number(prefix.isHost)
          converted[slot] ??= convert(actions[position]!, prefix.isHost, ip)
          return converted[slot]
        }
      return undefined
    }
  }

  /** Returns a function from a row to the position of its action, or to 0 if the kernel skips the route. */
  private createActionPool(): (row: Row) => number {
    const byText = new Map<string, number>()
    // Packed rows share their lists, which saves building the text for most.
    const unicastByList = new Map<unknown, number>()
    return ({ type, nexthops }) => {
      let position = type === 'unicast' ? unicastByList.get(nexthops) : undefined
      if (position !== undefined) return position
      const texts = toListItems(nexthops)
      const key = `${type} ${texts}`
      position = byText.get(key)
      if (position === undefined) {
        const nextHops = texts.map(parseNexthop).filter((hop) => !hop?.isDead && !hop?.isForTos)
        const isSkipped = texts.length > 0 && nextHops.length === 0
        position = isSkipped ? 0 : this.actions.push({ type: String(type), nextHops }) - 1
        byText.set(key, position)
      }
      if (type === 'unicast') unicastByList.set(nexthops, position)
      return position
    }
  }
}

/** Among routes for one prefix, a local address wins, and then the lowest metric. */
const rankRoute = ({ type, metric }: Row) => (type === 'local' ? -1 : Number(metric))

function buildIndex(rows: ReadonlyMap<number, Row>, findAction: (row: Row) => number): ActionIndex {
  let size = 0
  for (const id of rows.keys()) size = Math.max(size, id + 1)
  if (rows.size < size * MIN_ARRAY_DENSITY)
    return new Map([...rows].map(([id, row]) => [id, findAction(row)]))
  const index = new Uint32Array(size)
  for (const [id, row] of rows) index[id] = findAction(row)
  return index
}
