import type { CableBundle, TopologyGraph } from './graph.ts'

/** Ports that only servers have, by the names that Linux and hypervisors give; or a MAC address. */
const HOST_PORT = /^(eth\d|en[opsx]|em\d|ib|vmnic|[\da-f]{2}(:[\da-f]{2}){5}$)/
/** By which a switch is managed. */
const MANAGEMENT_PORT = /^(eth0|mgmt\d*|ma\d|me0|fxp0|Management\d.*)$/
const LEAF_NAME = /leaf|(^|[^a-z])tor([^a-z]|$)/

/**
 * How far each node is from the servers, found from the wiring: servers are 0, leaves 1, spines 2, and
 * so on. Undefined: it is wired to nobody, or is the network by which switches are managed.
 */
export function inferTiers({ nodes, bundles }: TopologyGraph): ReadonlyMap<string, number | undefined> {
  const ports = mapPorts(bundles)
  const isHost = (name: string) => [...(ports.get(name) ?? [])].every((port) => HOST_PORT.test(port))
  const managing = new Set(
    bundles.flatMap(({ cables }) =>
      cables.flatMap(({ ends: [one, other] }) =>
        [[one, other] as const, [other, one] as const].flatMap(([here, there]) =>
          MANAGEMENT_PORT.test(here.port) && !isHost(here.hostname) ? there.hostname : [],
        ),
      ),
    ),
  )
  const neighbours = mapNeighbors(bundles.filter(({ hosts }) => !hosts.some((one) => managing.has(one))))
  const wired = [...nodes.keys()].filter((name) => neighbours.has(name))
  const hosts = wired.filter(isHost)
  const levels =
    hosts.length > 0
      ? measureDistances(neighbours, hosts, 0)
      : measureDistances(neighbours, guessLeaves(neighbours), 1)
  // Switches that no server can reach.
  for (const name of wired) if (!levels.has(name)) levels.set(name, 1)
  return lowerBorderLeaves(levels, neighbours)
}

/** The nodes to which each one is wired. */
export function mapNeighbors(bundles: readonly CableBundle[]): ReadonlyMap<string, ReadonlySet<string>> {
  const neighbours = new Map<string, Set<string>>()
  for (const { hosts } of bundles)
    for (const [one, other] of [hosts, hosts.toReversed() as [string, string]]) {
      const own = neighbours.get(one) ?? new Set()
      neighbours.set(one, own.add(other))
    }
  return neighbours
}

function mapPorts(bundles: readonly CableBundle[]): ReadonlyMap<string, ReadonlySet<string>> {
  const ports = new Map<string, Set<string>>()
  for (const { hostname, port } of bundles.flatMap(({ cables }) => cables.flatMap(({ ends }) => ends))) {
    const own = ports.get(hostname) ?? new Set()
    ports.set(hostname, own.add(port))
  }
  return ports
}

type Neighbors = ReadonlyMap<string, ReadonlySet<string>>

function measureDistances(
  neighbours: Neighbors,
  from: readonly string[],
  least: number,
): Map<string, number> {
  const found = new Map(from.map((name) => [name, least]))
  // A map goes on with what is added to it meanwhile.
  for (const [name, distance] of found)
    for (const next of neighbours.get(name) ?? []) if (!found.has(next)) found.set(next, distance + 1)
  return found
}

/**
 * Where no server tells of itself. Two spines and two leaves look the same upside down, so names come first.
 * Then: who is wired to half of all is a spine. In pods there are more leaves than anything else, with as
 * many neighbours each; one that has lost some is wired to no spine that such a leaf lacks.
 */
function guessLeaves(neighbours: Neighbors): string[] {
  const named = [...neighbours.keys()].filter((name) => LEAF_NAME.test(name))
  if (named.length > 0) return named
  const [ofHub = new Set<string>()] = [...neighbours.values()].sort((a, b) => b.size - a.size)
  if (2 * ofHub.size >= neighbours.size) return [...ofHub]
  const of = (name: string) => [...neighbours.get(name)!]
  const byCount = Map.groupBy(neighbours.keys(), (name) => neighbours.get(name)!.size)
  const [most] = [...byCount].sort(([few, a], [many, b]) => b.length - a.length || few - many)
  const usual = new Set(most?.[1])
  return [...neighbours.keys()].filter((name) => {
    const spines = of(name).filter((one) => !usual.has(one))
    const isAlike = (leaf: string) => usual.has(leaf) && spines.every((one) => neighbours.get(leaf)!.has(one))
    // One of the usual ones may be its peer; a spine has more of them.
    const isBelow = spines.length > 0 && of(name).length - spines.length < 2
    return usual.has(name) || (isBelow && of(spines[0]!).some(isAlike))
  })
}

/**
 * A leaf without servers, as one that leads out of the fabric, is as far from them as what is above the
 * spines. But it is wired like another leaf, and belongs beside it.
 */
function lowerBorderLeaves(levels: ReadonlyMap<string, number>, neighbours: Neighbors): Map<string, number> {
  const at = (name: string, level: number) =>
    [...neighbours.get(name)!].filter((one) => levels.get(one) === level)
  return new Map(
    [...levels].map(([name, level]) => {
      const spines = level > 2 ? at(name, level - 1) : []
      const leaves = spines[0] === undefined ? [] : at(spines[0], level - 2)
      const isLeaf = leaves.some((leaf) => spines.every((spine) => neighbours.get(leaf)!.has(spine)))
      return [name, isLeaf ? level - 2 : level]
    }),
  )
}
