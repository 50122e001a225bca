import { hash } from 'node:crypto'
import {
  type AssignedPair,
  MAX_ASSIGNED_PAIRS,
  MAX_ASSIGNED_SOURCES,
  toPairKey,
} from '../../protocol/agent/probe-assignment.ts'
import type { Endpoint } from './endpoints.ts'
import { forEachInSlices } from './time-slices.ts'

/** The pairs that a node answers, and those that it answers or sends. They bound its replies too. */
const MAX_INBOUND_PAIRS = 32
const MAX_TOTAL_PAIRS = 42
/** How far a source looks along a ring for targets with spare capacity. */
const MAX_RING_STEPS = 64

/**
 * Pairs the endpoints. Those of one VRF, IP version and role form a ring, ordered by a hash of the hostname,
 * and each source takes the next targets after itself. So every endpoint is covered, the pairs cross racks,
 * and a node that joins or leaves changes only its neighbors' pairs. A small network gets the full mesh.
 * @param endpoints by hostname, best first
 * @param probers the hosts whose agents can probe
 * @returns the pairs of each prober, most important first
 */
export async function pairEndpoints(
  endpoints: ReadonlyMap<string, readonly Endpoint[]>,
  probers: ReadonlySet<string>,
): Promise<Map<string, AssignedPair[]>> {
  const hostnames = [...endpoints.keys()]
    .map((hostname) => ({ hostname, digest: hash('sha1', hostname) }))
    .sort((a, b) => (a.digest < b.digest ? -1 : 1))
    .map(({ hostname }) => hostname)
  const rings = new Map<string, Endpoint[]>()
  const getRing = (name: string) => rings.get(name) ?? rings.set(name, []).get(name)!
  const walks: { source: Endpoint; targets: Iterator<Endpoint, undefined> }[] = []
  await forEachInSlices(hostnames, (hostname) => {
    const own = endpoints.get(hostname)!
    for (const endpoint of own) for (const name of listHomeRings(endpoint)) getRing(name).push(endpoint)
    if (!probers.has(hostname)) return
    for (const source of selectSources(own))
      for (const ring of listTargetRings(source).map(getRing))
        walks.push({ source, targets: walkRing(ring, ring.length) })
  })
  const pairs = new Map([...probers].map((hostname) => [hostname, new Map<string, AssignedPair>()]))
  const inbound = new Map<string, number>()
  const countPairs = (hostname: string) => (pairs.get(hostname)?.size ?? 0) + (inbound.get(hostname) ?? 0)
  const addNextPair = ({ source, targets }: (typeof walks)[number]): boolean => {
    const own = pairs.get(source.hostname)!
    if (own.size >= MAX_ASSIGNED_PAIRS || countPairs(source.hostname) >= MAX_TOTAL_PAIRS) return false
    for (let target = targets.next().value; target; target = targets.next().value) {
      const { hostname: targetHostname, address, kind } = target
      const answered = inbound.get(targetHostname) ?? 0
      const isFull = answered >= MAX_INBOUND_PAIRS || countPairs(targetHostname) >= MAX_TOTAL_PAIRS
      if (isFull || targetHostname === source.hostname) continue
      const pair = { vrf: source.vrf, source: source.address, target: address, targetHostname, kind }
      if (own.has(toPairKey(pair))) continue
      own.set(toPairKey(pair), pair)
      inbound.set(targetHostname, answered + 1)
      return true
    }
    return false
  }
  // One pair per walk and round, so that all sources are served before any gets more. Routers go first,
  // because many hosts could use up the capacity of a few loopbacks.
  for (const isHost of [false, true]) {
    let active = walks.filter(({ source }) => (source.kind === 'host') === isHost)
    while (active.length > 0) {
      const round = active
      active = []
      await forEachInSlices(round, (walk) => addNextPair(walk) && active.push(walk))
    }
  }
  return new Map([...pairs].map(([hostname, own]) => [hostname, [...own.values()]]))
}

/** Reads the ring only when iterated, by which time it is complete. */
function* walkRing(ring: readonly Endpoint[], start: number): Generator<Endpoint, undefined> {
  for (let i = 0; i < Math.min(ring.length, MAX_RING_STEPS); i++) yield ring[(start + i) % ring.length]!
}

const toRingName = ({ vrf, version }: Endpoint, role: string): string => `${vrf} ${version} ${role}`

function listHomeRings(endpoint: Endpoint): string[] {
  const roles = endpoint.kind === 'host' ? [endpoint.subnet, 'host'] : [endpoint.kind]
  return roles.map((role) => toRingName(endpoint, role))
}

function listTargetRings(source: Endpoint): string[] {
  const roles = [...(source.kind === 'host' ? [source.subnet, 'host'] : []), 'vtep', 'loopback']
  return roles.map((role) => toRingName(source, role))
}

/** A node probes from each of its subnets, and from one VTEP or loopback address per VRF and IP version. */
function selectSources(endpoints: readonly Endpoint[]): Endpoint[] {
  const groups = Map.groupBy(endpoints, (one) => toRingName(one, one.kind === 'host' ? one.subnet : ''))
  return [...groups.values()].map(([first]) => first!).slice(0, MAX_ASSIGNED_SOURCES)
}

/**
 * Returns an agent's next assignment. Pairs that it already probes have priority over new ones.
 * @param kept pairs of the previous assignment that must stay although they are no longer wanted
 */
export function mergePairs(
  wanted: readonly AssignedPair[],
  previous: readonly AssignedPair[],
  kept: readonly AssignedPair[],
  maxPairs = MAX_ASSIGNED_PAIRS,
): AssignedPair[] {
  const previousKeys = new Set(previous.map(toPairKey))
  const isOld = (pair: AssignedPair) => previousKeys.has(toPairKey(pair))
  const sources = new Set<string>()
  return [...kept, ...wanted.filter(isOld), ...wanted.filter((pair) => !isOld(pair))]
    .filter(({ vrf, source }) => {
      if (sources.size < MAX_ASSIGNED_SOURCES) sources.add(`${vrf} ${source}`)
      return sources.has(`${vrf} ${source}`)
    })
    .slice(0, maxPairs)
    .sort((a, b) => (toPairKey(a) < toPairKey(b) ? -1 : 1))
}
