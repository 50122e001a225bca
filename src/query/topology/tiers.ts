import { isManagementPort } from '../../base/text/net/management-port.ts'
import { buildNeighborMap } from '../../base/text/net/neighbor-map.ts'
import type { CableBundle, TopologyGraph } from './graph.ts'

/** Port names typical of servers (Linux and hypervisors), or a MAC address. */
const HOST_PORT = /^(eth\d|en[opsx]|em\d|ib|vmnic|[\da-f]{2}(:[\da-f]{2}){5}$)/
const HOST_NAME = /^(h|host|server|srv|client|pc)[-_]?\d/
const LEAF_NAME = /leaf|(^|[^a-z])tor([^a-z]|$)/

/** By tier. NetBox's roles are slugs such as `tor-switch`. */
const ROLE_PATTERNS = [
  /^(server|host)s?$/,
  /^((border[-_]?)?(leafs?|leaves)|border|exit|tor)$/,
  /^spines?$/,
  /^super[-_]?spines?$/,
]

/** Returns the tier that a `role` label names, if it is a common one. */
export function findTierOfRole(role: string | undefined): number | undefined {
  const name = role?.toLowerCase().replace(/[-_]switch$/, '') ?? ''
  const tier = ROLE_PATTERNS.findIndex((pattern) => pattern.test(name))
  return tier < 0 ? undefined : tier
}

/**
 * Infers each node's tier from its distance to the servers: servers are 0, leaves 1, spines 2, and so on.
 * Unconnected nodes and management switches have no tier.
 * @param isBridge true for a LAN of a lab, which adds no tier between its servers and its routers
 */
export function inferTiers(
  { nodes, bundles }: TopologyGraph,
  isBridge: (name: string) => boolean = () => false,
): ReadonlyMap<string, number | undefined> {
  const ports = mapPorts(bundles)
  const isHost = (name: string) => [...(ports.get(name) ?? [])].every((port) => HOST_PORT.test(port))
  const managementSwitches = new Set(
    bundles.flatMap(({ cables }) =>
      cables.flatMap(({ ends: [peer, other] }) =>
        [[peer, other] as const, [other, peer] as const].flatMap(([local, remote]) =>
          isManagementPort(local.port) && !isHost(local.hostname) ? remote.hostname : [],
        ),
      ),
    ),
  )
  const neighbors = buildNeighborMap(
    bundles.filter(({ hosts }) => !hosts.some((peer) => managementSwitches.has(peer))),
  )
  const connected = [...nodes.keys()].filter((name) => neighbors.has(name))
  const byPorts = new Set(connected.filter((name) => isBridge(name) || isHost(name)))
  // In a lab of containers, most routers' ports are named like those of servers.
  const isLab =
    2 * bundles.filter(({ hosts }) => hosts.every((name) => byPorts.has(name))).length > bundles.length
  const isLabHost = (name: string) => neighbors.get(name)!.size === 1 || HOST_NAME.test(name)
  const hosts = [...byPorts].filter((name) => !isBridge(name) && (!isLab || isLabHost(name)))
  const adjacent = isLab ? joinAcrossBridges(neighbors, connected.filter(isBridge)) : neighbors
  const tiers =
    hosts.length > 0
      ? measureDistances(adjacent, hosts, 0)
      : measureDistances(adjacent, guessLeaves(neighbors), 1)
  // Treat switches that no server can reach as leaves.
  for (const name of connected) if (!tiers.has(name)) tiers.set(name, 1)
  return lowerBorderLeaves(tiers, neighbors)
}

function mapPorts(bundles: readonly CableBundle[]): ReadonlyMap<string, ReadonlySet<string>> {
  const ports = new Map<string, Set<string>>()
  for (const { hostname, port } of bundles.flatMap(({ cables }) => cables.flatMap(({ ends }) => ends))) {
    const set = ports.get(hostname) ?? new Set()
    ports.set(hostname, set.add(port))
  }
  return ports
}

type Neighbors = ReadonlyMap<string, ReadonlySet<string>>

function joinAcrossBridges(neighbors: Neighbors, bridges: readonly string[]): Neighbors {
  const joined = new Map(neighbors)
  for (const members of bridges.map((name) => neighbors.get(name)!))
    for (const name of members) joined.set(name, new Set([...joined.get(name)!, ...members]))
  return joined
}

function measureDistances(
  neighbors: Neighbors,
  origins: readonly string[],
  start: number,
): Map<string, number> {
  const found = new Map(origins.map((name) => [name, start]))
  // Breadth-first search: iterating a Map also visits the entries added during the loop.
  for (const [name, distance] of found)
    for (const next of neighbors.get(name) ?? []) if (!found.has(next)) found.set(next, distance + 1)
  return found
}

/**
 * Guesses the leaves when no servers are visible. Names come first, because two spines and two leaves are
 * symmetric. Next, a node connected to half of all nodes is a spine. In a multi-pod fabric, leaves are the
 * largest group with the same degree; a leaf that has lost links connects only to spines of such a leaf.
 */
function guessLeaves(neighbors: Neighbors): string[] {
  const named = [...neighbors.keys()].filter((name) => LEAF_NAME.test(name))
  if (named.length > 0) return named
  const [hubNeighbors = new Set<string>()] = [...neighbors.values()].sort((a, b) => b.size - a.size)
  if (2 * hubNeighbors.size >= neighbors.size) return [...hubNeighbors]
  const listPeers = (name: string) => [...neighbors.get(name)!]
  const byDegree = Map.groupBy(neighbors.keys(), (name) => neighbors.get(name)!.size)
  const [commonest] = [...byDegree].sort(
    ([degreeA, a], [degreeB, b]) => b.length - a.length || degreeA - degreeB,
  )
  const typicalLeaves = new Set(commonest?.[1])
  return [...neighbors.keys()].filter((name) => {
    const spines = listPeers(name).filter((peer) => !typicalLeaves.has(peer))
    const isAlike = (leaf: string) =>
      typicalLeaves.has(leaf) && spines.every((peer) => neighbors.get(leaf)!.has(peer))
    // A leaf may have one typical leaf as its MLAG peer; a spine connects to several.
    const isBelow = spines.length > 0 && listPeers(name).length - spines.length < 2
    return typicalLeaves.has(name) || (isBelow && listPeers(spines[0]!).some(isAlike))
  })
}

/**
 * A leaf without servers, such as a border leaf, is as far from the servers as a superspine. If it is cabled
 * like another leaf, move it to that leaf's tier.
 */
function lowerBorderLeaves(tiers: ReadonlyMap<string, number>, neighbors: Neighbors): Map<string, number> {
  const listPeersAt = (name: string, tier: number) =>
    [...neighbors.get(name)!].filter((peer) => tiers.get(peer) === tier)
  return new Map(
    [...tiers].map(([name, tier]) => {
      const spines = tier > 2 ? listPeersAt(name, tier - 1) : []
      const leaves = spines[0] === undefined ? [] : listPeersAt(spines[0], tier - 2)
      const isLeaf = leaves.some((leaf) => spines.every((spine) => neighbors.get(leaf)!.has(spine)))
      return [name, isLeaf ? tier - 2 : tier]
    }),
  )
}
