import { addressTable } from '../../tables/l3/address.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { bgpRangesTable } from '../../tables/routing/bgp.ts'
import { memoizeByIdentity } from '../memo/identity-cache.ts'
import { preferAccepted } from '../state/address-claims.ts'
import type { NetworkState } from '../state/network-state.ts'
import { type Baseline, NO_SOURCES } from './baseline.ts'
import { type DestinationKey, toAdjacencyKey } from './baseline-keys.ts'
import type { Observations } from './baseline-learner.ts'
import {
  type AdjacencySource,
  dynamicBgpAdjacencies,
  isisAdjacencies,
  ospfAdjacencies,
  type RoutingPort,
  ripAdjacencies,
  toBareAddress,
} from './routing-ports.ts'

const ADJACENCY_SOURCES = [dynamicBgpAdjacencies, ospfAdjacencies, isisAdjacencies, ripAdjacencies]

/** The tables that locate an adjacency, besides that of its protocol. */
export const ADJACENCY_TABLES = [linkTable, addressTable, lldpTable, bgpRangesTable]

/** An adjacency in the baseline. */
export interface ExpectedAdjacency extends DestinationKey<'adjacency'> {
  readonly key: DestinationKey
  /** The neighbor's hostname, if it has had an agent. */
  readonly peer: string | undefined
}

const groupExpected = memoizeByIdentity((baseline: Baseline) => {
  const all = baseline.list('adjacency').map(([key, { origins }]) => ({ ...key, key, peer: origins[0] }))
  return Map.groupBy(all, (adjacency) => adjacency.hostname)
})

export const listExpectedAdjacencies = (baseline: Baseline, hostname: string): readonly ExpectedAdjacency[] =>
  groupExpected(baseline).get(hostname) ?? []

/** `undecided` is neither a failure nor removed: the link is down, or the node's tables are unknown. */
type AdjacencyState = 'up' | 'lost' | 'undecided' | 'removed'

function evaluateAdjacency(
  snapshot: NetworkState,
  { protocol, hostname, interface: name, id, peer }: ExpectedAdjacency,
  ports: readonly RoutingPort[],
): AdjacencyState {
  const link = snapshot.findLink(hostname, name)
  if (!link) return 'removed'
  if (link.state !== 'up') return 'undecided'
  const matching = ports.filter((port) => port.protocol === protocol && port.interface === name)
  const neighbors = matching.flatMap((port) => port.neighbors)
  if (neighbors.some((neighbor) => neighbor.id === id)) return 'up'
  if (!matching.some((port) => port.expects?.(id) ?? true)) return 'removed'
  if (peer === undefined) return 'lost'
  if (!snapshot.hasAgent(peer)) return 'undecided'
  const addresses = new Set(snapshot.rows(addressTable, peer)?.map(({ row }) => toBareAddress(row)))
  const isRenumbered = neighbors.some(({ address }) => addresses.has(address))
  return isRenumbered ? 'removed' : 'lost'
}

function evaluateHost(snapshot: NetworkState, baseline: Baseline, source: AdjacencySource, hostname: string) {
  const expected = listExpectedAdjacencies(baseline, hostname).filter(({ protocol }) =>
    source.protocols.includes(protocol),
  )
  if (expected.length === 0) return []
  const needs = [
    source.table,
    linkTable,
    addressTable,
    ...(source === dynamicBgpAdjacencies ? [bgpRangesTable] : []),
  ]
  const ports = needs.every((table) => snapshot.identifyRows(table, hostname))
    ? source.listPorts(snapshot, hostname)
    : undefined
  return expected.map((adjacency) => ({
    adjacency,
    state: ports ? evaluateAdjacency(snapshot, adjacency, ports) : 'undecided',
  }))
}

/** Lists the adjacencies of a node that were up, and are gone from a live link that still waits for them. */
export function listLostAdjacencies(
  snapshot: NetworkState,
  baseline: Baseline,
  source: AdjacencySource,
  hostname: string,
): ExpectedAdjacency[] {
  return evaluateHost(snapshot, baseline, source, hostname).flatMap(({ adjacency, state }) =>
    state === 'lost' ? adjacency : [],
  )
}

/** Adds the adjacencies that are up, and those to keep expecting. The learner removes all others. */
export function observeAdjacencies(
  snapshot: NetworkState,
  baseline: Baseline,
  observations: Observations,
): void {
  let owners: Map<string, { readonly hostname: string }[]> | undefined
  const findOwner = (address: string, local: string) => {
    owners ??= Map.groupBy(snapshot.allRows(addressTable), ({ row }) => toBareAddress(row))
    const others = owners.get(address)?.filter(({ hostname }) => hostname !== local) ?? []
    const names = new Set(preferAccepted(others, snapshot).map(({ hostname }) => hostname))
    return names.size === 1 ? [...names] : []
  }
  for (const hostname of snapshot.hostnames)
    for (const source of ADJACENCY_SOURCES) {
      for (const { adjacency, state } of evaluateHost(snapshot, baseline, source, hostname))
        if (state !== 'removed')
          observations.set(adjacency.key, { working: NO_SOURCES, findOrigins: () => [] })
      const ports = source.listPorts(snapshot, hostname)
      if (ports.length === 0) continue
      const working = new Set([hostname])
      for (const { protocol, interface: name, neighbors } of ports) {
        if (snapshot.findLink(hostname, name)?.state !== 'up') continue
        for (const { id, address } of neighbors) {
          const key = toAdjacencyKey(protocol, hostname, name, id)
          // The addresses of a peer whose agent is silent are unknown, but it is still the same peer.
          const findOrigins = () => {
            const found = findOwner(address, hostname)
            const known = baseline.expectations.get(key)?.origins ?? []
            return found.length > 0 ? found : known.filter((peer) => snapshot.hasAgent(peer))
          }
          observations.set(key, { working, findOrigins })
        }
      }
    }
}
