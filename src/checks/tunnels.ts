import { naturalCompare } from '../base/text/format/natural-sort.ts'
import { formatShortList } from '../base/text/format/short-list.ts'
import { containsSubnet, isLinkLocal, parsePrefix } from '../base/text/net/ip.ts'
import { createTracedTunnels } from '../network/evaluate/trace-steps.ts'
import { selectReachabilityRows } from '../network/expectations/load-rows.ts'
import type { IpTunnels } from '../network/forwarding/ip-tunnel.ts'
import type { L2Stream } from '../network/forwarding/l2-forwarding.ts'
import { startPath } from '../network/forwarding/path.ts'
import { getTraits } from '../network/forwarding/stop-traits.ts'
import { findPaths } from '../network/graph/path-model.ts'
import type { PartialTableLoader } from '../network/state/network-model.ts'
import type { NetworkState } from '../network/state/network-state.ts'
import { checkSpecs } from '../protocol/query/check-specs.ts'
import { type Row, toListItems } from '../tables/core/table.ts'
import { parseNexthop, routeTable } from '../tables/l3/route.ts'
import { tunnelTable } from '../tables/l3/tunnel.ts'
import {
  formatEndpoint,
  isSingleHostPeer,
  listAllowedPrefixes,
  wireguardTable,
} from '../tables/l3/wireguard.ts'
import { linkTable } from '../tables/link/link.ts'
import {
  createIndexedRowTest,
  evaluateRows,
  type RowProblem,
  toFinding,
  toLimitProblem,
} from './engine/row-tests.ts'
import { type CheckDefinition, type CheckTest, NODE_SUMMARY_COUNTERS } from './engine/types.ts'
import { reachabilityCheck } from './reachability.ts'

/** A node can report an underlay with paths without bound. */
const MAX_STEPS_PER_TUNNEL = 20_000

const toSubject = (row: Row) => ({ interface: `${row.interface}`, peer: `${row.peer ?? row.remote ?? '-'}` })

const isEnabled = (row: Row, snapshot: NetworkState, hostname: string) =>
  snapshot.findLink(hostname, row.interface)?.adminState === 'up'

/** Selects the peers that ought to answer: monitored nodes, and those with a network behind them. */
function createPeerFilter(snapshot: NetworkState): (row: Row) => boolean {
  const monitored = new Set(snapshot.allRows(wireguardTable).map(({ row }) => row.keyId))
  return (row) => row.peer !== null && (monitored.has(row.peer) || !isSingleHostPeer(row))
}

/** A network without tunnels does not pay for its routes. */
const selectRows: PartialTableLoader = async (snapshot, selector) =>
  [wireguardTable, tunnelTable].some((table) => snapshot.allRows(table).length > 0)
    ? selectReachabilityRows(snapshot, selector)
    : snapshot

const handshakeTest = createIndexedRowTest(
  'Handshakes',
  { table: wireguardTable, extraTables: [linkTable], toSubject, where: isEnabled },
  (snapshot) => {
    const isExpected = createPeerFilter(snapshot)
    return (row) =>
      row.state === 'down' && isExpected(row)
        ? `WireGuard peer does not answer at ${formatEndpoint(row)}`
        : undefined
  },
)

/** Sends a packet into each tunnel, and expects the far end to take it out. */
const endpointTest: CheckTest = {
  name: 'Endpoints',
  needs: [wireguardTable, tunnelTable, linkTable],
  selectRows,
  createEvaluator(snapshot) {
    const isExpected = createPeerFilter(snapshot)
    let tunnels: IpTunnels | undefined
    const findProblem = (hostname: string, row: Row): RowProblem => {
      const { network } = findPaths(snapshot)
      tunnels ??= createTracedTunnels(network)
      if ('peer' in row) return findDrop(tunnels.sendToPeer(row, startPath(hostname)))
      // The standby of a failover pair has the tunnel, but not its address.
      const owners = network.findPortsByIp(String(row.local))
      if (owners.length > 0 && owners.every((owner) => owner.hostname !== hostname)) return undefined
      return findDrop(tunnels.sendToRemote(row, String(row.remote), startPath(hostname)))
    }
    return (hostname) => {
      const rows = [
        ...snapshot.rows(wireguardTable, hostname)!.filter(({ row }) => isExpected(row)),
        ...snapshot.rows(tunnelTable, hostname)!.filter(({ row }) => typeof row.remote === 'string'),
      ].filter(({ row }) => isEnabled(row, snapshot, hostname))
      return evaluateRows(rows, toSubject, ({ row }) => findProblem(hostname, row))
    }
  },
}

function findDrop(results: L2Stream): RowProblem {
  const steps = [...results.take(MAX_STEPS_PER_TUNNEL + 1)]
  const stops = steps.flatMap((result) =>
    result && 'end' in result && result.end.verdict !== 'delivered' ? result.end : [],
  )
  // A peer that does not answer is the subject of another test. One without an endpoint may never be meant
  // to.
  const [drop] = stops
    .filter((stop) => stop.verdict === 'dropped' && !getTraits(stop).isPeerAbsent)
    .map(({ reason }) => reason.sentence)
    .sort(naturalCompare)
  if (!drop && steps.length > MAX_STEPS_PER_TUNNEL) return toLimitProblem('the underlay has too many paths')
  const stale = stops.find(({ reason }) => reason.code === 'not-current')
  return drop ?? (stale && { unknown: stale.reason.sentence })
}

/** Finds the routes into a WireGuard interface of which no peer takes any part. */
const allowedAddressTest: CheckTest = {
  name: 'Allowed Addresses',
  needs: [wireguardTable, linkTable],
  selectRows,
  createEvaluator: (snapshot) => (hostname) => {
    const rows = snapshot.rows(wireguardTable, hostname)!.map(({ row }) => row)
    const byInterface = Map.groupBy(
      rows.filter((row) => row.peer !== null),
      (row) => String(row.interface),
    )
    if (byInterface.size === 0) return { checked: 0, findings: [] }
    const routes = snapshot.rows(routeTable, hostname)
    const routesByInterface = Map.groupBy(
      (routes ?? []).flatMap(({ row }) =>
        toListItems(row.nexthops).map((text) => ({ row, name: parseNexthop(text)?.interface })),
      ),
      ({ name }) => name,
    )
    const findings = [...byInterface].flatMap(([name, peers]) => {
      const about = { interface: name, peer: '-' }
      if (!routes) return toFinding({ unknown: 'the routes are not known' }, about)
      const refused = (routesByInterface.get(name) ?? []).flatMap(({ row }) =>
        isRefused(row, peers) ? String(row.prefix) : [],
      )
      const list = formatShortList([...new Set(refused)].sort(naturalCompare))
      return refused.length === 0
        ? []
        : toFinding(`no WireGuard peer allows ${list}, which is routed here`, about)
    })
    return { checked: byInterface.size, findings }
  },
}

/** A connected subnet may be there only for the interface's own address. */
function isRefused(route: Row, peers: readonly Row[]): boolean {
  if (route.type !== 'unicast' || route.origin === true) return false
  const prefix = parsePrefix(String(route.prefix))
  if (!prefix || isLinkLocal(String(route.prefix))) return false
  return !peers.some((peer) =>
    listAllowedPrefixes(peer).some((one) => containsSubnet(one, prefix) || containsSubnet(prefix, one)),
  )
}

export const tunnelsCheck: CheckDefinition = {
  line: checkSpecs.tunnels,
  reads: reachabilityCheck.reads,
  columns: { interface: 'Interface', peer: 'Peer' },
  summary: NODE_SUMMARY_COUNTERS,
  tests: [handshakeTest, endpointTest, allowedAddressTest],
}
