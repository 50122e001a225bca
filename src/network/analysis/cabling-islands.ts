import type { PortRef } from '../cabling/ports.ts'
import type { Failure } from './failure.ts'
import type { Port } from './port-map.ts'
import { type CablingContext, isEndHost, listRoutingPorts } from './port-roles.ts'

/** Stands for all devices without current data. They may all be connected. No hostname has a space. */
export const OUTSIDE = 'the outside'

/** These send nothing but over the node's ports. Any other kind, such as a modem, may lead anywhere. */
const CABLED_TYPES: ReadonlySet<string> = new Set([
  ...['eth', 'swp', 'bond', 'bridge', 'vlan', 'macvlan', 'vrf', 'loopback', 'dummy'],
  ...['vxlan', 'wireguard', 'gre', 'ipip'],
])

/** Returns the nodes that cables join to a node, including itself. */
export type IslandFinder = (hostname: string) => ReadonlySet<string>

/** Returns false if no reaction of the network could join two nodes again. */
export type RerouteTest = (from: string, to: string) => boolean

interface Link {
  readonly port: Port | undefined
  readonly to: string
}

const isLive = ({ nodes, ports }: Failure, from: string, { port, to }: Link) =>
  !nodes.has(from) && !nodes.has(to) && !(port && ports.has(port))

/** Finds the nodes that cables would still join. A cable that may exist counts. */
export class CablingIslands {
  private readonly links = new Map<string, Link[]>()
  private readonly routers: ReadonlySet<string>
  private readonly endHosts: ReadonlySet<string>
  /** The ports at which paths only begin and end. */
  private readonly accessPorts: ReadonlySet<Port | undefined>

  constructor(context: CablingContext) {
    const { network, endpoints, ports } = context
    const { hostnames } = context.snapshot
    this.endHosts = new Set(
      hostnames.filter((name) => !network.findRoutingBlocker('', name) && isEndHost(context, name)),
    )
    this.routers = endpoints.routerNames.difference(this.endHosts)
    const routing = new Set([...this.routers].flatMap((name) => listRoutingPorts(context, name)))
    const isAccess = (port: Port) =>
      this.routers.has(port.hostname) && !routing.has(port) && !this.routers.has(port.peer?.hostname ?? '')
    this.accessPorts = new Set(ports.all.filter(isAccess).flatMap((port) => [port, port.peer ?? port]))
    const hasGateway = (port: PortRef) =>
      network.findInterface(port)?.vrf !== 'mgmt' &&
      network.getRoutes(port.hostname)?.hasGatewayOn(port.interface) !== false
    // A management port is a way out only if a bridge or the node's ordinary routes use it.
    const mayCarry = (port: Port) =>
      (port.isManagement ? port.isBridged : port.isUsed || endpoints.routerNames.has(port.hostname)) ||
      hasGateway(port)
    for (const port of ports.all)
      if (mayCarry(port) && (!port.peer || mayCarry(port.peer)))
        this.join(port.hostname, port.peer?.hostname ?? OUTSIDE, port)
    for (const hostname of hostnames) {
      const hasOtherExit =
        network.findRoutingBlocker('', hostname) ||
        network
          .links(hostname)
          .values()
          .some(({ name, type }) => !CABLED_TYPES.has(type) && hasGateway({ hostname, interface: name }))
      if (hasOtherExit) this.join(hostname, OUTSIDE)
    }
  }

  split(failure: Failure, isUsable = (_from: string, _link: Link) => true): IslandFinder {
    const islands = new Map<string, ReadonlySet<string>>()
    return (hostname) => {
      const known = islands.get(hostname)
      if (known) return known
      const island = new Set([hostname])
      for (const node of island) {
        islands.set(node, island)
        for (const link of this.links.get(node) ?? [])
          if (isLive(failure, node, link) && isUsable(node, link)) island.add(link.to)
      }
      return island
    }
  }

  /** Nodes that seem apart even without the failure are joined in a way that is not modeled. */
  createRerouteTest(failure: Failure): RerouteTest {
    const before = this.createPathTest({ nodes: new Set<string>(), ports: new Set<Port>() })
    const after = this.createPathTest(failure)
    return (from, to) => after(from, to) || !before(from, to)
  }

  /** A new path leads from a host to its routers, among routers, and to a host. It crosses no other host. */
  private createPathTest(failure: Failure): RerouteTest {
    const { routers, endHosts, accessPorts } = this
    const findCore = this.split(
      failure,
      (from, { port, to }) => !accessPorts.has(port) && !endHosts.has(from) && !endHosts.has(to),
    )
    const known = new Map<string, ReadonlySet<ReadonlySet<string>>>()
    const listCores = (hostname: string) => {
      if (known.has(hostname)) return known.get(hostname)!
      const nodes = new Set([hostname])
      for (const node of nodes) {
        if (routers.has(node) || (node !== hostname && endHosts.has(node))) continue
        for (const link of this.links.get(node) ?? []) if (isLive(failure, node, link)) nodes.add(link.to)
      }
      return known.set(hostname, new Set(nodes.values().map(findCore))).get(hostname)!
    }
    return (from, to) =>
      to === OUTSIDE ? listCores(from).has(findCore(to)) : !listCores(from).isDisjointFrom(listCores(to))
  }

  private join(a: string, b: string, port?: Port): void {
    const add = (from: string, to: string) =>
      (this.links.get(from) ?? this.links.set(from, []).get(from)!).push({ port, to })
    add(a, b)
    if (b === OUTSIDE) add(b, a)
  }
}
