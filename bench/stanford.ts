import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { VERSION } from '../src/base/version.ts'
import { reachabilityCheck } from '../src/checks/reachability.ts'
import { selectReachabilityRows } from '../src/network/expectations/load-rows.ts'
import { State } from '../src/network/graph/elements.ts'
import type { ForwardingGraph } from '../src/network/graph/forwarding-graph.ts'
import { findPaths } from '../src/network/graph/path-model.ts'
import { NetworkModel } from '../src/network/state/network-model.ts'
import type { BaselineRows } from '../src/protocol/checks/baseline.ts'
import type { AgentRecord, RowPage, StoreReader } from '../src/protocol/read-model.ts'
import { formatRowKey, type Row, type StoredRow } from '../src/tables/core/table.ts'
import { routeTable } from '../src/tables/l3/route.ts'
import type { Bench } from './report.ts'
import { formatAddress, type RouteUpdate, StanfordNetwork, toPhysicalPort } from './stanford-network.ts'

/** In the README of APKeep: the distinct cycles of ports, over all updates. */
const PUBLISHED_LOOPS = 20
/** The same routes as in `stanford`. The ACLs there break none of the loops. */
const DATA_SET = 'networks/stanford-noacl'

const NOW = Date.now()

const toStored = (hostname: string, row: Row): StoredRow => ({ hostname, row, agentTime: 0, serverTime: 0 })

/** The part of a store that the model reads. */
class FakeStore implements Pick<StoreReader, 'scan' | 'baseline'> {
  readonly routes: ReadonlyMap<string, Map<string, StoredRow>>
  readonly context: Parameters<NetworkModel['takeSnapshot']>[2]
  private readonly network: StanfordNetwork

  constructor(network: StanfordNetwork) {
    this.network = network
    this.routes = new Map(network.routers.map((router) => [router, new Map()]))
    const info = {
      version: VERSION,
      systemStart: 0,
      agentStart: 0,
      spooledBatches: 0,
      spooledBytes: 0,
      heartbeatMs: 30_000,
    }
    const toAgent = (hostname: string): AgentRecord => ({
      hostname,
      mark: 1,
      seen: NOW,
      skew: 0,
      initialized: 0,
      info,
    })
    this.context = {
      agents: network.routers.map(toAgent),
      health: { markerTime: NOW, writableSince: 0 },
      at: NOW,
    }
  }

  async *scan(tables: readonly string[], hostnames: readonly string[]): AsyncGenerator<RowPage> {
    for (const hostname of hostnames)
      for (const table of tables) {
        const rows =
          table === routeTable.name
            ? [...this.routes.get(hostname)!.values()]
            : (this.network.listRows(hostname)[table] ?? []).map((row) => toStored(hostname, row))
        if (rows.length > 0) yield { hostname, table, rows, keys: [] }
      }
  }

  async baseline(known?: BaselineRows): Promise<BaselineRows> {
    return known ?? new Map()
  }
}

export const stanford: Bench = {
  usage:
    '  stanford <directory>  the loops of the Stanford backbone, from a checkout of XJTU-NetVerify/apkeep',
  async run({ parts: [checkout = ''] }, report) {
    const directory = resolve(process.env.INIT_CWD ?? '.', checkout, DATA_SET)
    if (!existsSync(directory)) throw new Error(`${directory} does not exist. Name a checkout of apkeep`)
    const network = new StanfordNetwork(directory)
    const store = new FakeStore(network)
    const model = new NetworkModel()
    const reader = store as unknown as StoreReader
    const classes = listClasses(network.updates)
    const loops = new Map<string, Set<string>>()
    for (const update of network.updates) {
      const { router: hostname, isAdded, range } = update
      const startedAt = performance.now()
      for (const row of network.toRoutes(update)) {
        const key = formatRowKey(routeTable, row)
        const stored = toStored(hostname, row)
        if (isAdded) store.routes.get(hostname)!.set(key, stored)
        else store.routes.get(hostname)!.delete(key)
        model.apply(hostname, routeTable.name, key, () => (isAdded ? stored : undefined))
      }
      const small = await model.takeSnapshot(reader, reachabilityCheck.reads, store.context)
      const { graphs } = findPaths(await selectReachabilityRows(small, model.createSelector(reader)))
      // A new loop must cross the router that has changed.
      const start = graphs.nodes.getState({ hostname, vrf: 'default' }, 4)
      for (const [prefix, address] of classes) {
        if (address < range[0] || address >= range[1]) continue
        const graph = graphs.getGraph(formatAddress(address), true)
        if (!graph.listRoutedEnds(start).some(({ loop }) => loop)) continue
        for (const cycle of listCycles(graph, start))
          loops.set(cycle, (loops.get(cycle) ?? new Set()).add(prefix))
      }
      report.addQuietly('an update, with its search for loops', 'ms', performance.now() - startedAt)
    }
    for (const [cycle, prefixes] of loops) report.note(`${cycle}: ${[...prefixes].join(', ')}`)
    const looping = new Set([...loops.values()].flatMap((prefixes) => [...prefixes]))
    report.note(
      `${network.routers.length} routers, ${network.updates.length} updates, ${classes.size} classes`,
    )
    report.note(`${loops.size} loops, in ${looping.size} classes`)
    if (loops.size !== PUBLISHED_LOOPS) report.fail(`the publishers count ${PUBLISHED_LOOPS} loops`)
  },
}

/** Returns an address for each prefix that is the longest match of any. */
function listClasses(updates: readonly RouteUpdate[]): Map<string, number> {
  const toSize = ({ range: [start, end] }: RouteUpdate) => end - start
  const routes = updates.filter(({ isAdded }) => isAdded).sort((a, b) => toSize(a) - toSize(b))
  const classes = new Map<string, number>()
  for (const address of new Set(routes.flatMap(({ range }) => range))) {
    const match = routes.find(({ range: [start, end] }) => start <= address && address < end)
    if (match) classes.set(match.prefix, address)
  }
  return classes
}

/** The graph reports entangled cycles as one loop. This lists each by its egress ports, as APKeep does. */
function listCycles(graph: ForwardingGraph, state: State, path: readonly [State, string][] = []): string[] {
  const first = path.findIndex(([earlier]) => earlier === state)
  if (first >= 0) {
    const ports = path.slice(first).map(([, port]) => port)
    return ports
      .map((_, i) => [...ports.slice(i), ...ports.slice(0, i)].join(' > '))
      .sort()
      .slice(0, 1)
  }
  return graph
    .decide(state)
    .edges.flatMap(({ to, nextHop }) =>
      to instanceof State
        ? listCycles(graph, to, [
            ...path,
            [state, `${state.node.hostname} ${toPhysicalPort(nextHop!.interface)}`],
          ])
        : [],
    )
}
