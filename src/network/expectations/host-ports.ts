import { formatPort, type PortRef } from '../cabling/ports.ts'
import type { EdgeMemory } from '../state/edge-memory.ts'
import type { NetworkState } from '../state/network-state.ts'

/**
 * The ports behind which one host without an agent was last seen. Such a host may be switched off before the
 * baseline has it, and stays off after the baseline has forgotten it.
 */
export class HostPortMemory {
  private readonly ports = new Map<string, PortRef>()

  /** As `<hostname> <port>`. */
  list(): string[] {
    return [...this.ports.keys()]
  }

  update(snapshot: NetworkState, seen: EdgeMemory): void {
    const single = new Set(seen.listSingleHostPorts())
    for (const port of seen.hosts.flatMap(({ ports }) => ports))
      if (single.has(formatPort(port))) this.ports.set(formatPort(port), port)
      else this.ports.delete(formatPort(port))
    for (const [name, { hostname, interface: port }] of this.ports)
      if (!snapshot.hasAgent(hostname) || (snapshot.isFresh(hostname) && !snapshot.findLink(hostname, port)))
        this.ports.delete(name)
  }
}
