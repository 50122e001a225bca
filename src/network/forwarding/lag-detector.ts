import {
  containsSubnet,
  type IpPrefix,
  isLinkLocal,
  parsePrefix,
  toNetworkAddress,
} from '../../base/text/net/ip.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { routeTable } from '../../tables/l3/route.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import type { Cabling } from '../cabling/cabling.ts'
import { memoizeByHost } from '../state/host-memo.ts'
import type { NetworkState } from '../state/network-state.ts'
import { mayLagBehind, SAMPLING_LAG_MS } from '../state/sampling.ts'
import type { NetworkTables } from './network-tables.ts'
import type { PathStop } from './path.ts'
import { toUnknown, untraceableReasons } from './path-outcomes.ts'
import type { RoutingTables } from './route-lookup.ts'
import { getTraits } from './stop-traits.ts'

interface CabledNetwork extends NetworkTables {
  readonly cabling: Cabling
  getRoutes(hostname: string): RoutingTables | undefined
}

/** The routes of a node that can be recent, however soon after the last of them the snapshot is. */
const listNewestRoutes = memoizeByHost([routeTable], (snapshot, hostname) => {
  const routes = snapshot.rows(routeTable, hostname) ?? []
  const newest = routes.reduce((most, { agentTime }) => Math.max(most, agentTime), 0)
  return routes.flatMap(({ row, agentTime }) =>
    newest - agentTime < SAMPLING_LAG_MS ? { text: String(row.prefix), agentTime } : [],
  )
})

/**
 * Tells a drop from the mix of old and new state that follows a change: the agents have reported it, and a
 * polled device has not been read since. The sign is a neighbor of the device whose route to the destination
 * has just changed, or a port that has just gone down.
 */
export class LagDetector {
  private readonly snapshot: NetworkState
  private readonly network: CabledNetwork
  private cables: ReadonlyMap<string, ReadonlySet<string>> | undefined
  /** By device: the prefixes that have just changed on its neighbors. */
  private readonly changedPrefixes = new Map<string, readonly IpPrefix[]>()

  constructor(snapshot: NetworkState, network: CabledNetwork) {
    this.snapshot = snapshot
    this.network = network
  }

  /** Returns an unknown end in place of a drop at a node that may rest on outdated rows. */
  doubt(hostname: string, stop: PathStop, destination: string | undefined): PathStop {
    if (stop.verdict !== 'dropped' || this.snapshot.polledHostnames.length === 0) return stop
    const { code, facts, sentence } = stop.reason
    // Inside a tunnel, the address without a route is that of a VTEP.
    const { ip, hostname: named = hostname, interface: port } = facts as Record<string, string | undefined>
    const ips = [destination, ip].filter((one) => one !== undefined)
    const senders = getTraits(stop).mayBeMisrouted ? this.listPolledSenders(hostname, ips) : []
    const [link] =
      code === 'interface-down' ? this.snapshot.findRows(linkTable, named, 'interface', port) : []
    const device = [hostname, named, ...senders].find(
      (name) =>
        this.snapshot.isPolled(name) &&
        ((name === hostname && link && mayLagBehind(this.snapshot, name, link.agentTime)) ||
          ips.some((one) => this.isRerouted(name, one))),
    )
    return device === undefined
      ? stop
      : toUnknown(untraceableReasons.create('not-sampled', { hostname: device, drop: sentence }))
  }

  private isRerouted(device: string, ip: string): boolean {
    if (!this.changedPrefixes.has(device)) {
      const texts = [...this.findNeighbors(device)].flatMap((neighbor) =>
        listNewestRoutes(this.snapshot, neighbor).flatMap(({ text, agentTime }) =>
          mayLagBehind(this.snapshot, device, agentTime) ? text : [],
        ),
      )
      this.changedPrefixes.set(
        device,
        [...new Set(texts)].flatMap((text) => parsePrefix(text) ?? []),
      )
    }
    const address = parsePrefix(ip)
    return (
      address !== undefined &&
      this.changedPrefixes.get(device)!.some((prefix) => containsSubnet(prefix, address))
    )
  }

  /** Lists the polled routers that send one of these addresses to a node. */
  private listPolledSenders(hostname: string, ips: readonly string[]): string[] {
    const { network } = this
    const sendsThere = (device: string, ip: string) =>
      network
        .getRoutes(device)
        ?.lookUp('default', ip)
        ?.action.nextHops.some((hop) => {
          if (!hop?.gateway) return false
          const ends = isLinkLocal(hop.gateway)
            ? network.cabling.listPeersBelow({ hostname: device, interface: hop.interface })
            : network.findPortsByIp(hop.gateway)
          return ends.some((end) => end.hostname === hostname)
        })
    return this.snapshot.polledHostnames.filter(
      (device) => this.findNeighbors(device).has(hostname) && ips.some((ip) => sendsThere(device, ip)),
    )
  }

  /** By LLDP on either end, since the device's own table lags too. Without any, by shared subnets. */
  private findNeighbors(device: string): ReadonlySet<string> {
    this.cables ??= this.indexNeighbors()
    return this.cables.get(device)!
  }

  private indexNeighbors(): ReadonlyMap<string, ReadonlySet<string>> {
    const snapshot = this.snapshot.unobserved
    const index = new Map(snapshot.polledHostnames.map((device) => [device, new Set<string>()]))
    for (const { hostname, row } of snapshot.allRows(lldpTable)) {
      const peer = snapshot.peers.resolveHost(row)
      if (peer === undefined) continue
      index.get(hostname)?.add(peer)
      index.get(peer)?.add(hostname)
    }
    const toSubnet = (address: unknown) => {
      const prefix = isLinkLocal(String(address)) ? undefined : parsePrefix(String(address))
      return prefix && `${prefix.version} ${toNetworkAddress(prefix)}/${prefix.length}`
    }
    const unheard = new Set(index.keys().filter((device) => index.get(device)!.size === 0))
    const addresses = unheard.size > 0 ? snapshot.allRows(addressTable) : []
    for (const [subnet, members] of Map.groupBy(addresses, ({ row }) => toSubnet(row.address)))
      for (const { hostname: device } of subnet
        ? members.filter(({ hostname }) => unheard.has(hostname))
        : [])
        for (const { hostname } of members) if (hostname !== device) index.get(device)!.add(hostname)
    return index
  }
}
