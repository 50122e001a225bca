import { isDeepStrictEqual } from 'node:util'
import { toListItems } from '../../tables/core/table.ts'
import { isBondType, linkTable } from '../../tables/link/link.ts'
import { CableGraph } from '../cabling/cable-graph.ts'
import { describeNode } from '../cabling/data-ports.ts'
import { formatPort, type PortRef } from '../cabling/ports.ts'
import type { NetworkState } from '../state/network-state.ts'
import { trackByHost } from '../state/result-cache.ts'

interface PortFacts extends PortRef {
  /** Its bond, or the port itself. */
  readonly bundle: string
  /** False for a member of a bond that carries no traffic. */
  readonly isActive: boolean
  readonly isBridged: boolean
  readonly isManagement: boolean
  /** False if nothing is configured on it. */
  readonly isUsed: boolean
}

/** A physical port that is up. */
export interface Port extends PortFacts {
  /** Set only if one cable joins the two, so that each loses its carrier with the other. */
  peer?: Port | undefined
  /** The node at the far end of its cable, even if its ports are not known. */
  neighbor?: string | undefined
}

export const isPhysicalType = (type: unknown): boolean => type === 'eth' || type === 'swp'

export { formatPort }

const trackPorts = trackByHost((snapshot, hostname): readonly PortFacts[] => {
  const { ports } = describeNode(snapshot, hostname)
  return (snapshot.rows(linkTable, hostname) ?? []).flatMap(({ row }) => {
    if (!isPhysicalType(row.type) || row.state !== 'up') return []
    const name = String(row.interface)
    const master = snapshot.findLink(hostname, row.master)
    const top = master && isBondType(master.type) ? master : row
    const stack = [
      top,
      ...snapshot.findRows(linkTable, hostname, 'parent', top.interface).map((sub) => sub.row),
    ]
    return {
      hostname,
      interface: name,
      bundle: String(top.interface),
      isActive: top === row || toListItems(top.active).includes(name),
      isBridged: stack.some(
        (link) => link.master && snapshot.findLink(hostname, link.master)?.type !== 'vrf',
      ),
      isManagement: !ports.has(name),
      isUsed: ports.get(name)?.isUsed ?? true,
    }
  })
})

class LastPortMap {
  inputs: readonly unknown[] = []
  map: PortMap | undefined
}

/** The cable graph's physical ports that are up, on the nodes with current data, with their bonds. */
export class PortMap {
  readonly all: readonly Port[]
  private readonly byHost: ReadonlyMap<string, readonly Port[]>
  private readonly byName: ReadonlyMap<string, Port>
  private readonly byBundle: ReadonlyMap<string, readonly Port[]>

  private constructor(facts: readonly PortFacts[], cables: CableGraph) {
    this.all = facts.map((port) => ({ ...port, peer: undefined, neighbor: undefined }))
    this.byHost = Map.groupBy(this.all, ({ hostname }) => hostname)
    this.byName = new Map(this.all.map((port) => [formatPort(port), port]))
    this.byBundle = Map.groupBy(this.all, ({ hostname, bundle }) => `${hostname} ${bundle}`)
    for (const port of this.all) {
      const end = port.peer ? undefined : cables.findPeer(port)
      const peer = end && this.byName.get(formatPort(end))
      if (peer) [port.peer, peer.peer] = [peer, port]
      port.neighbor = (port.peer ?? end)?.hostname
    }
  }

  /** Returns the same object for as long as the ports are the same. */
  static of(snapshot: NetworkState): PortMap {
    const last = snapshot.keep(LastPortMap)
    const facts = snapshot.hostnames.map(trackPorts(snapshot))
    const cables = new CableGraph(snapshot)
    const inputs = [facts, cables.identify()]
    if (!last.map || !isDeepStrictEqual(inputs, last.inputs)) last.map = new PortMap(facts.flat(), cables)
    last.inputs = inputs
    return last.map
  }

  list(hostname: string): readonly Port[] {
    return this.byHost.get(hostname) ?? []
  }

  /** Returns a port, or the members of a bond. */
  find(name: PortRef): readonly Port[] {
    const port = this.byName.get(formatPort(name))
    return port ? [port] : (this.byBundle.get(formatPort(name)) ?? [])
  }

  /** Returns the ports that share the traffic of this one, including itself if it is active. */
  listBundle({ hostname, bundle }: Port): readonly Port[] {
    return this.byBundle.get(`${hostname} ${bundle}`)!.filter(({ isActive }) => isActive)
  }
}

/** False for a cable that has a management port, or nothing configured, at one end. */
export const carriesData = ({ isManagement, isUsed, peer }: Port): boolean =>
  !isManagement && isUsed && peer?.isUsed !== false && !peer?.isManagement
