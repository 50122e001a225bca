import { containsSubnet } from '../../base/text/net/ip.ts'
import type { Row, StoredRow } from '../../tables/core/table.ts'
import type { RouteAction, RoutePrefix, RouteRegistry } from './route-registry.ts'

/** The agent reports the tables `local` and `main` as the default VRF. Rules tell them apart. */
export const LOCAL_TABLE = 'table-local'
export const MAIN_TABLE = 'default'

/** The route that the kernel selects for an address. */
export interface ResolvedRoute {
  readonly prefix: RoutePrefix
  readonly action: RouteAction
  /** A shorter local prefix, which wins instead if the node has ever had another policy rule. */
  readonly localPrefix?: string
}

/** Maps a prefix ID to the number of its action. An entry of `sparse` overrides `dense`. */
interface ActionIndex {
  readonly dense: Uint16Array | Uint32Array
  readonly sparse: ReadonlyMap<number, number> | undefined
}

const EMPTY_INDEX: ActionIndex = { dense: new Uint16Array(), sparse: undefined }

const findNumber = ({ dense, sparse }: ActionIndex, id: number): number =>
  sparse?.get(id) ?? (id < dense.length ? dense[id]! : 0)

export type RouteFinder = (prefix: RoutePrefix) => RouteAction | undefined

/** A table with at least this share of all prefixes is stored as an array, at 2 or 4 bytes per prefix. */
const MIN_ARRAY_DENSITY = 1 / 8

/** The routing tables of one node, compact enough to hold those of a thousand. */
export class RoutingTables {
  readonly registry: RouteRegistry
  private readonly tables: ReadonlyMap<string, ActionIndex>
  private gatewayActions: readonly RouteAction[] | undefined
  private isLearner: boolean | undefined
  private gatewayInterfaces: ReadonlySet<string | undefined> | undefined

  private constructor(registry: RouteRegistry, tables: ReadonlyMap<string, ActionIndex>) {
    this.registry = registry
    this.tables = tables
  }

  static parse(registry: RouteRegistry, rows: readonly StoredRow[]): RoutingTables {
    return new RoutingTables(registry, indexRoutes(registry, rows))
  }

  /** Returns a copy in which these prefixes have no other routes than `rows`. */
  replace(prefixes: readonly RoutePrefix[], rows: readonly StoredRow[]): RoutingTables {
    const best = indexRoutes(this.registry, rows)
    const tables = new Map(this.tables)
    for (const name of new Set([...tables.keys(), ...best.keys()])) {
      const index = tables.get(name) ?? EMPTY_INDEX
      const changed = prefixes
        .map(({ id }) => [id, findNumber(best.get(name) ?? EMPTY_INDEX, id)] as const)
        .filter(([id, action]) => action !== findNumber(index, id))
      if (changed.length > 0)
        tables.set(name, { dense: index.dense, sparse: new Map([...(index.sparse ?? []), ...changed]) })
    }
    return new RoutingTables(this.registry, tables)
  }

  /** Calls back for each route that differs from that in other tables of the same registry, or in none. */
  forEachDifference(
    other: RoutingTables | undefined,
    onRoute: (table: string, prefix: RoutePrefix, action: RouteAction | undefined) => void,
  ): void {
    const { prefixes, actions } = this.registry
    for (const name of new Set([...this.tables.keys(), ...(other?.tables.keys() ?? [])])) {
      const own = this.tables.get(name) ?? EMPTY_INDEX
      const theirs = other?.tables.get(name) ?? EMPTY_INDEX
      if (own === theirs) continue
      const compare = (id: number) => {
        const action = findNumber(own, id)
        if (action !== findNumber(theirs, id)) onRoute(name, prefixes[id]!, actions[action])
      }
      const end = own.dense === theirs.dense ? 0 : Math.max(own.dense.length, theirs.dense.length)
      for (let id = 0; id < end; id++) compare(id)
      for (const id of new Set([...(own.sparse?.keys() ?? []), ...(theirs.sparse?.keys() ?? [])]))
        if (id >= end) compare(id)
    }
  }

  /** Returns the action of the route for exactly this prefix. */
  find(table: string, { id }: RoutePrefix): RouteAction | undefined {
    return this.registry.actions[findNumber(this.tables.get(table) ?? EMPTY_INDEX, id)]
  }

  /** Like `find`, for the first of these tables that has the prefix, and for many prefixes. */
  createFinder(tables: readonly string[]): RouteFinder {
    const indexes = tables.flatMap((table) => this.tables.get(table) ?? [])
    return ({ id }) => {
      for (const index of indexes)
        if (findNumber(index, id) !== 0) return this.registry.actions[findNumber(index, id)]
      return undefined
    }
  }

  /** True if the table forwards some smaller part of the prefix. It visits every route. */
  hasRouteWithin(table: string, outer: RoutePrefix): boolean {
    return !this.listRoutesWithin(table, outer).next().done
  }

  *listRoutesWithin(table: string, outer: RoutePrefix): Generator<RoutePrefix> {
    if (outer.isHost) return
    const { dense, sparse } = this.tables.get(table) ?? EMPTY_INDEX
    for (const id of [...dense.keys(), ...(sparse?.keys() ?? [])]) {
      const prefix = this.registry.prefixes[id]!
      const isLonger = prefix.length > outer.length && this.find(table, prefix)?.type === 'unicast'
      if (isLonger && containsSubnet(outer, prefix)) yield prefix
    }
  }

  /** Lists the actions of the routes that have a gateway. */
  listGatewayActions(): readonly RouteAction[] {
    if (!this.gatewayActions) {
      const actions = new Set<RouteAction | undefined>()
      this.forEachDifference(undefined, (_, __, action) => actions.add(action))
      this.gatewayActions = [...actions].flatMap((action) =>
        action?.nextHops.some((hop) => hop?.gateway) ? action : [],
      )
    }
    return this.gatewayActions
  }

  /** True if a routing protocol has installed a route through a gateway. */
  hasLearnedRoute(): boolean {
    this.isLearner ??= this.listGatewayActions().some(({ isLearned }) => isLearned)
    return this.isLearner
  }

  hasGatewayOn(name: string): boolean {
    this.gatewayInterfaces ??= new Set(
      this.listGatewayActions().flatMap(({ nextHops }) => nextHops.map((hop) => hop?.interface)),
    )
    return this.gatewayInterfaces.has(name)
  }

  /** Calls back for each route that has one of these actions. */
  forEachRoute(
    actions: ReadonlySet<RouteAction>,
    onRoute: (table: string, prefix: RoutePrefix, action: RouteAction) => void,
  ): void {
    if (actions.size === 0) return
    this.forEachDifference(undefined, (table, prefix, action) => {
      if (action && actions.has(action)) onRoute(table, prefix, action)
    })
  }

  /** Finds the longest matching prefix in a table. A `throw` route ends the lookup without a match. */
  lookUp(table: string, ip: string, maxLength = Infinity): ResolvedRoute | undefined {
    const index = this.tables.get(table)
    if (!index) return undefined
    for (const prefix of this.registry.listCovering(ip)) {
      const action = this.registry.actions[findNumber(index, prefix.id)]
      if (action && prefix.length <= maxLength)
        return action.type === 'throw' ? undefined : { prefix, action }
    }
    return undefined
  }

  /**
   * Returns a function that looks in these tables in order, and finds the first route, even a `throw`. So
   * that a million lookups allocate nothing, it returns four times the number of the action, plus 1 for a
   * host route and 2 for a default route.
   */
  createLookup(tables: readonly string[]): (ip: string, maxLength?: number) => number {
    const { registry } = this
    const indexes = tables.map((table) => this.tables.get(table)).filter((index) => index !== undefined)
    return (ip, maxLength = Infinity) => {
      const prefixes = registry.listCovering(ip)
      for (const index of indexes)
        for (const prefix of prefixes) {
          const action = findNumber(index, prefix.id)
          if (action !== 0 && prefix.length <= maxLength)
            return 4 * action + (prefix.length === 0 ? 2 : Number(prefix.isHost))
        }
      return 0
    }
  }
}

/** The usable routes of one table, as parallel lists. */
interface RouteList {
  readonly rows: StoredRow[]
  readonly ids: number[]
  readonly actions: number[]
}

function indexRoutes(registry: RouteRegistry, rows: readonly StoredRow[]): Map<string, ActionIndex> {
  const lists = new Map<string, RouteList>()
  for (const stored of rows) {
    const { row } = stored
    const prefix = registry.register(String(row.prefix))
    const action = prefix ? registry.registerAction(row) : 0
    if (!prefix || action === 0) continue
    const name = row.vrf === MAIN_TABLE && row.type === 'local' ? LOCAL_TABLE : String(row.vrf)
    const list = lists.get(name) ?? lists.set(name, { rows: [], ids: [], actions: [] }).get(name)!
    list.rows.push(stored)
    list.ids.push(prefix.id)
    list.actions.push(action)
  }
  return new Map([...lists].map(([name, list]) => [name, buildIndex(list)]))
}

/** Among routes for one prefix, a local address wins, and then the lowest metric. */
const rankRoute = ({ type, metric }: Row) => (type === 'local' ? -1 : Number(metric))

/** The kernel puts the route of a new address behind an equal one, such as an aggregate's discard route. */
const isAppended = ({ row, agentTime }: StoredRow, rival: StoredRow) =>
  row.protocol === 'kernel' && rival.row.protocol !== 'kernel' && agentTime > rival.agentTime

/** The agent does not report the order of equal routes, and that of the rows must not decide. */
function isPreferred(one: StoredRow, rival: StoredRow): boolean {
  if (rankRoute(one.row) !== rankRoute(rival.row)) return rankRoute(one.row) < rankRoute(rival.row)
  return isAppended(rival, one) || (!isAppended(one, rival) && String(one.row.type) > String(rival.row.type))
}

/** Keeps, for each prefix, the action that the kernel uses. */
function buildIndex({ rows, ids, actions }: RouteList): ActionIndex {
  const findMax = (numbers: readonly number[]) => numbers.reduce((max, one) => Math.max(max, one), 0)
  const size = findMax(ids) + 1
  const isDense = ids.length >= size * MIN_ARRAY_DENSITY
  // At first, both hold the position of the best route in the lists, plus one.
  const dense = isDense ? new Uint32Array(size) : EMPTY_INDEX.dense
  const index = { dense, sparse: isDense ? undefined : new Map<number, number>() }
  for (let i = 0; i < ids.length; i++) {
    const rival = findNumber(index, ids[i]!)
    if (rival > 0 && !isPreferred(rows[i]!, rows[rival - 1]!)) continue
    if (index.sparse) index.sparse.set(ids[i]!, i + 1)
    else dense[ids[i]!] = i + 1
  }
  for (const [id, position] of index.sparse ?? []) index.sparse!.set(id, actions[position - 1]!)
  for (let id = 0; id < dense.length; id++) if (dense[id]! > 0) dense[id] = actions[dense[id]! - 1]!
  return isDense && findMax(actions) < 2 ** 16 ? { ...index, dense: new Uint16Array(dense) } : index
}
