import { neighborTable } from '../../tables/l3/neighbor.ts'
import { isInSubnet, isLinkLocal } from '../../text/net/ip.ts'
import { isManagementPort } from '../cabling/ports.ts'
import { listInterfaceSubnets } from '../graph/endpoints.ts'
import { viewLoadedNetwork } from '../graph/loaded-network.ts'
import type { RowSelector } from '../state/network-model.ts'
import type { NetworkState } from '../state/network-state.ts'

import { addBaseline } from './baseline.ts'

/** Each host may need a graph with a decision of each node, so a larger network remembers fewer. */
const HOST_LIMITS = { max: 2000, min: 250, decisions: 200_000 }
/** An update reads about this many rows, and leaves the other nodes to the next one. */
const MAX_ROWS_PER_UPDATE = 50_000

/** Returns how many hosts without an agent are remembered at most. */
export const countHostSlots = (nodeCount: number): number =>
  Math.max(HOST_LIMITS.min, Math.min(HOST_LIMITS.max, Math.floor(HOST_LIMITS.decisions / nodeCount)))

/** Finds new hosts without an agent in the neighbor tables, which are too large to hold. */
export class HostCensus {
  /** The node that has seen each address that is not remembered yet. */
  private readonly candidates = new Map<string, string>()
  private lastScanned = ''

  get addresses(): readonly string[] {
    return [...this.candidates.keys()]
  }

  /** @returns false if the addresses are the same */
  async update(small: NetworkState, selector: RowSelector, maxRows = MAX_ROWS_PER_UPDATE): Promise<boolean> {
    const { candidates } = this
    const before = new Set(candidates.keys())
    const network = viewLoadedNetwork(addBaseline(small, await selector.readBaseline()))
    const memory = network.recall()
    for (const [ip, hostname] of candidates)
      if (memory.listHosts(ip).length > 0 || !small.hasAgent(hostname)) candidates.delete(ip)
    const countFree = () => countHostSlots(small.hostCount) - memory.hosts.length - candidates.size
    if (countFree() + candidates.size <= 0) return false
    const all = selector
      .listUnscanned(neighborTable, small.hostnames)
      .filter((name) => small.isFresh(name))
      .sort()
    // Nodes whose tables keep changing must not starve the others.
    const due = [
      ...all.filter((name) => name > this.lastScanned),
      ...all.filter((name) => name <= this.lastScanned),
    ]
    const byInterface: (readonly [ip: string, hostname: string])[][] = []
    let [rowCount, nodeCount] = [0, 0]
    for (const hostname of due.values().filter(() => rowCount < maxRows)) {
      const seen = new Map<string, string>()
      const isWantedText = (json: string) => ++rowCount > 0 && !json.includes('"remote":true')
      for await (const { rows } of selector.scanRows(neighborTable, hostname, { isWantedText }))
        for (const { row } of rows) {
          const [ip, name] = [String(row.ipAddress), String(row.interface)]
          if (row.remote === true || isLinkLocal(ip) || isManagementPort(name) || network.mayOwnAddress(ip))
            continue
          if (listInterfaceSubnets(small, hostname, name).some((subnet) => isInSubnet(subnet, ip)))
            seen.set(ip, name)
        }
      for (const [ip, node] of candidates) if (node === hostname && !seen.has(ip)) candidates.delete(ip)
      const fresh = seen.keys().filter((ip) => !candidates.has(ip) && memory.listHosts(ip).length === 0)
      for (const ips of Map.groupBy(fresh, (ip) => seen.get(ip)).values())
        byInterface.push(ips.map((ip) => [ip, hostname]))
      this.lastScanned = hostname
      nodeCount++
    }
    // Every subnet gets its first host before any gets a second.
    const turns = byInterface.flatMap((hosts) => hosts.map((host, turn) => ({ host, turn })))
    const size = candidates.size + Math.ceil((countFree() * nodeCount) / due.length)
    for (const { host } of turns.sort((a, b) => a.turn - b.turn))
      if (candidates.size < size) candidates.set(...host)
    return before.symmetricDifference(candidates).size > 0
  }
}
