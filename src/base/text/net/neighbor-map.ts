/** Two nodes that are connected. */
export interface HostPair {
  readonly hosts: readonly [string, string]
}

export function buildNeighborMap(pairs: readonly HostPair[]): ReadonlyMap<string, ReadonlySet<string>> {
  const neighbors = new Map<string, Set<string>>()
  for (const { hosts } of pairs)
    for (const [peer, other] of [hosts, hosts.toReversed() as [string, string]]) {
      const set = neighbors.get(peer) ?? new Set()
      neighbors.set(peer, set.add(other))
    }
  return neighbors
}
