import { linkTable } from '../../tables/link/link.ts'
import type { NetworkState } from '../state/network-state.ts'

/** Remembers which interfaces have been up, because a row does not tell a cut cable from an empty socket. */
export class LinkMemory {
  static readonly outlivesGaps = true
  private readonly byHost = new Map<string, { readonly rows: unknown; readonly ports: Set<unknown> }>()

  /** Returns the model's memory, brought up to date. The snapshot must have the link table. */
  static of(observed: NetworkState): LinkMemory {
    const memory = observed.keep(LinkMemory)
    const snapshot = observed.unobserved
    for (const hostname of memory.byHost.keys())
      if (!snapshot.hasAgent(hostname)) memory.byHost.delete(hostname)
    for (const hostname of snapshot.hostnames) {
      const before = memory.byHost.get(hostname)
      const rows = snapshot.identifyHeldRows(linkTable, hostname)
      if (before?.rows === rows) continue
      const links = snapshot
        .getLastKnownRows(linkTable, hostname)
        .filter(({ row }) => row.state === 'up' || before?.ports.has(row.interface))
      memory.byHost.set(hostname, { rows, ports: new Set(links.map(({ row }) => row.interface)) })
    }
    return memory
  }

  hasBeenUp(hostname: string, port: string): boolean {
    return this.byHost.get(hostname)?.ports.has(port) === true
  }
}
