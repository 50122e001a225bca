import type { PortRef } from '../cabling/ports.ts'
import type { NetworkPaths } from '../graph/path-model.ts'
import type { Failure } from './failure.ts'
import type { Port, PortMap } from './port-map.ts'

/** Stands for all devices without current data. They may all be connected. No hostname has a space. */
const OUTSIDE = 'the outside'

/** These send nothing but over the node's ports. Any other kind, such as a modem, may lead anywhere. */
const CABLED_TYPES: ReadonlySet<string> = new Set([
  ...['eth', 'swp', 'bond', 'bridge', 'vlan', 'macvlan', 'vrf', 'loopback', 'dummy'],
  ...['vxlan', 'wireguard', 'gre', 'ipip'],
])

/** Returns the nodes that cables join to a node, including itself. */
export type IslandFinder = (hostname: string) => ReadonlySet<string>

/** Finds the nodes that cables would still join. A cable that may exist counts. */
export class CablingIslands {
  private readonly links = new Map<string, { readonly port: Port | undefined; readonly to: string }[]>()

  constructor({ network, endpoints }: NetworkPaths, ports: PortMap, hostnames: readonly string[]) {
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

  split(failure: Failure): IslandFinder {
    const islands = new Map<string, ReadonlySet<string>>()
    return (hostname) => {
      const known = islands.get(hostname)
      if (known) return known
      const island = new Set([hostname])
      for (const node of island) {
        islands.set(node, island)
        for (const { port, to } of failure.nodes.has(node) ? [] : (this.links.get(node) ?? []))
          if (!failure.nodes.has(to) && !(port && failure.ports.has(port))) island.add(to)
      }
      return island
    }
  }

  private join(a: string, b: string, port?: Port): void {
    const add = (from: string, to: string) =>
      (this.links.get(from) ?? this.links.set(from, []).get(from)!).push({ port, to })
    add(a, b)
    if (b === OUTSIDE) add(b, a)
  }
}
