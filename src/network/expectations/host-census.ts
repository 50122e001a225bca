import { isInSubnet, isLinkLocal } from '../../base/text/net/ip.ts'
import { isManagementPort } from '../../base/text/net/management-port.ts'
import type { Row } from '../../tables/core/table.ts'
import { neighborTable } from '../../tables/l3/neighbor.ts'
import { isPodBridge } from '../../tables/link/host-bridges.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { listInterfaceSubnets } from '../graph/endpoints.ts'
import { viewLoadedNetwork } from '../graph/loaded-network.ts'
import type { RowSelector } from '../state/network-model.ts'
import type { NetworkState } from '../state/network-state.ts'

import { addBaseline } from './baseline.ts'

/** Each host may need a graph with a decision of each node, so a larger network remembers fewer. */
const MAX_HOST_DECISIONS = 200_000
const MAX_HOST_SLOTS = 2000
const MIN_HOST_SLOTS = 250
/** An update reads about this many rows, and leaves the other nodes to the next one. */
const MAX_ROWS_PER_UPDATE = 50_000

/** Returns how many hosts without an agent are remembered at most. */
export const countHostSlots = (nodeCount: number): number =>
  Math.max(MIN_HOST_SLOTS, Math.min(MAX_HOST_SLOTS, Math.floor(MAX_HOST_DECISIONS / nodeCount)))

interface Sighting {
  readonly ip: string
  readonly hostname: string
  /** Its position among the new hosts on its interface. */
  readonly turn: number
}

/** Finds new hosts without an agent in the neighbor tables, which are too large to hold. */
export class HostCensus {
  /** The node that has seen each address that is not remembered yet. */
  private readonly candidates = new Map<string, string>()
  /** The nodes that the current pass has yet to read. */
  private queue: string[] = []
  /** Sightings become candidates once per pass, because each change of those makes the model read rows. */
  private sightings: Sighting[] = []

  get addresses(): readonly string[] {
    return [...this.candidates.keys()]
  }

  get isBusy(): boolean {
    return this.queue.length > 0
  }

  /** True if no further host is found. An address that is never remembered keeps its slot too. */
  isFull({ edges, hostCount }: NetworkState): boolean {
    const waiting = this.addresses.filter((ip) => edges.listHosts(ip).length === 0)
    return edges.hosts.length + waiting.length >= countHostSlots(hostCount)
  }

  /** @returns false if the addresses are the same */
  async update(small: NetworkState, selector: RowSelector, maxRows = MAX_ROWS_PER_UPDATE): Promise<boolean> {
    const { candidates } = this
    const before = new Set(candidates.keys())
    const network = viewLoadedNetwork(addBaseline(small, await selector.readBaseline()))
    const memory = network.recall()
    const gateways = new Set(memory.gateways.map(({ ip }) => ip))
    const isRemembered = (ip: string) => memory.listHosts(ip).length > 0 || gateways.has(ip)
    for (const [ip, hostname] of candidates)
      if (isRemembered(ip) || !small.hasAgent(hostname)) candidates.delete(ip)
    const slots = countHostSlots(small.hostCount) - memory.hosts.length
    if (!this.isBusy && slots > 0)
      this.queue = selector
        .listUnscanned(neighborTable, small.hostnames)
        .filter((name) => small.isFresh(name))
    let rowCount = 0
    const isWantedText = (json: string) => ++rowCount > 0 && !json.includes('"remote":true')
    while (this.isBusy && rowCount < maxRows) {
      const hostname = this.queue.shift()!
      const seen = new Map<string, string>()
      for await (const { rows } of selector.scanRows(neighborTable, hostname, { isWantedText }))
        for (const { row } of rows)
          if (isHostEntry(small, network, hostname, row))
            seen.set(String(row.ipAddress), String(row.interface))
      for (const [ip, node] of candidates) if (node === hostname && !seen.has(ip)) candidates.delete(ip)
      const fresh = seen.keys().filter((ip) => !candidates.has(ip) && !isRemembered(ip))
      for (const ips of Map.groupBy(fresh, (ip) => seen.get(ip)).values())
        this.sightings.push(...ips.slice(0, slots).map((ip, turn) => ({ ip, hostname, turn })))
    }
    // Every interface gets its first host before any gets a second.
    const sorted = this.sightings.sort((a, b) => a.turn - b.turn)
    this.sightings = [...new Map(sorted.map((one) => [one.ip, one])).values()].slice(
      0,
      Math.max(0, slots - candidates.size),
    )
    if (!this.isBusy) for (const { ip, hostname } of this.sightings.splice(0)) candidates.set(ip, hostname)
    return before.symmetricDifference(candidates).size > 0
  }
}

function isHostEntry(small: NetworkState, network: ForwardingView, hostname: string, row: Row): boolean {
  const ip = String(row.ipAddress)
  const name = String(row.interface)
  if (row.remote === true || isLinkLocal(ip) || isManagementPort(name) || network.mayOwnAddress(ip))
    return false
  if (isPodBridge(name)) return false
  // A virtual gateway may have a /32 address on top of its SVI.
  const { type, parent } = small.findLink(hostname, name) ?? {}
  return [name, ...(type === 'macvlan' ? [String(parent)] : [])]
    .flatMap((one) => listInterfaceSubnets(small, hostname, one))
    .some((subnet) => isInSubnet(subnet, ip))
}
