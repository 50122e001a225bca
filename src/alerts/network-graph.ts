import { isPointToPointSubnet } from '../base/text/net/ip.ts'
import { IdentityCache } from '../network/memo/identity-cache.ts'
import type { AlertCondition } from '../protocol/alerts/condition.ts'
import type { TrafficLoss, Wiring } from '../protocol/alerts/diagnosis.ts'
import { getDiagnosis } from './tracked-condition.ts'

export interface LinkEnd {
  readonly peer: string
  readonly peerInterface: string
}

export const formatEdge = (a: string, b: string): string => (a < b ? `edge ${a} ${b}` : `edge ${b} ${a}`)

/** Returns a node and all that it leads to. */
export function collectNodes(start: string, listNext: (node: string) => readonly string[]): Set<string> {
  const nodes = new Set([start])
  for (const node of nodes) for (const next of listNext(node)) nodes.add(next)
  return nodes
}

/** An index of the wiring that netqd has described. */
export class NetworkGraph {
  readonly wiring: Wiring
  readonly routers: ReadonlySet<string>
  readonly endHosts: ReadonlySet<string>
  readonly transitRouters: ReadonlySet<string>
  private readonly hostPorts: ReadonlySet<string>
  private readonly quietPorts: ReadonlySet<string>
  private readonly ports = new Map<string, Map<string, LinkEnd>>()
  private readonly located = new IdentityCache<AlertCondition, AlertCondition>()
  private readonly dependents = new Map<string, ReadonlySet<string>>()

  constructor(wiring: Wiring) {
    this.wiring = wiring
    this.routers = new Set(wiring.routers)
    this.endHosts = new Set(wiring.endHosts)
    this.hostPorts = new Set(wiring.hostPorts)
    this.quietPorts = new Set(wiring.quietPorts)
    this.transitRouters = new Set(wiring.transitRouters)
    const add = (hostname: string, port: string, end: LinkEnd) =>
      this.ports.set(hostname, (this.ports.get(hostname) ?? new Map()).set(port, end))
    for (const [hostname, port, peer, peerInterface] of wiring.links) {
      add(hostname, port, { peer, peerInterface })
      add(peer, peerInterface, { peer: hostname, peerInterface: port })
    }
  }

  get nodeCount(): number {
    return this.ports.size
  }

  getPorts(hostname: string): ReadonlyMap<string, LinkEnd> {
    return this.ports.get(hostname) ?? new Map()
  }

  listNeighbors(hostname: string): string[] {
    return [...this.getPorts(hostname).values()].map(({ peer }) => peer)
  }

  /** Returns a node and, for an end host, the nodes through which it is attached. */
  listAttachments(hostname: string): string[] {
    if (!this.endHosts.has(hostname)) return [hostname]
    const listRouters = (subnet: string) =>
      this.listNeighbors(subnet).filter((name) => !this.endHosts.has(name))
    return [
      hostname,
      ...this.listNeighbors(hostname).flatMap((name) => (isSubnet(name) ? listRouters(name) : name)),
    ]
  }

  /** Returns 0 for the same node, 1 for one that it is attached to, 2 for a neighbor of those, or else 3. */
  rankDistance(hostname: string, other: string): number {
    const attachments = this.listAttachments(hostname)
    if (attachments.includes(other)) return other === hostname ? 0 : 1
    return attachments.some((node) => this.listNeighbors(node).includes(other)) ? 2 : 3
  }

  /** Returns the largest set of nodes that stay connected without these. */
  findMainComponent(removed: ReadonlySet<string>): ReadonlySet<string> {
    const seen = new Set(removed)
    let largest = new Set<string>()
    for (const start of this.ports.keys()) {
      if (seen.has(start)) continue
      const component = collectNodes(start, (node) =>
        this.listNeighbors(node).filter((peer) => !seen.has(peer)),
      )
      for (const node of component) seen.add(node)
      if (component.size > largest.size) largest = component
    }
    return largest
  }

  /** Returns a node, the end hosts that are attached to it, and those that reach the rest only through it. */
  findDependents(hostname: string): ReadonlySet<string> {
    if (!this.dependents.has(hostname)) {
      const connected = collectNodes(hostname, (node) => this.listNeighbors(node))
      const main = this.findMainComponent(new Set([hostname]))
      const hasRest = !connected.isDisjointFrom(main)
      const isDependent = (node: string) =>
        (hasRest && !main.has(node)) || this.listAttachments(node).includes(hostname)
      this.dependents.set(hostname, new Set(connected.values().filter(isDependent)))
    }
    return this.dependents.get(hostname)!
  }

  /** Returns what is lost while the cable of a condition is down, if an end host has no other. */
  findHostLoss(condition: AlertCondition): TrafficLoss | undefined {
    const ends = [
      [condition.hostname, condition.interface],
      [condition.peer, getDiagnosis(condition).peerInterface],
    ]
    const isOnlyPort = (node: string, port: string | undefined) =>
      this.getPorts(node)
        .keys()
        .every((name) => name === port)
    const host = ends.find(([node = '', port]) => this.endHosts.has(node) && isOnlyPort(node, port))?.[0]
    if (host === undefined) return undefined
    const others = [...this.ports.keys()].filter((node) => node !== host && !isSubnet(node))
    return { from: others, to: [host], victims: [host] }
  }

  /** Adds the far end of a condition's port, if its source did not know it. The result keeps its identity. */
  locate(condition: AlertCondition): AlertCondition {
    return this.located.get(condition, () => this.withFarEnd(condition))
  }

  private withFarEnd(condition: AlertCondition): AlertCondition {
    const diagnosis = getDiagnosis(condition)
    if (condition.scope === 'local' || diagnosis.peerInterface !== undefined) return condition
    const end = this.ports.get(condition.hostname)?.get(condition.interface ?? '')
    if (!end || isSubnet(end.peer) || (condition.peer ?? end.peer) !== end.peer) return condition
    return { ...condition, peer: end.peer, diagnosis: { ...diagnosis, peerInterface: end.peerInterface } }
  }

  /** Returns the node at the other end of the edge that a condition takes out of the graph, if any. */
  findCutPeer(condition: AlertCondition): string | undefined {
    const { hostname, interface: port, peer } = condition
    const { kind, isSpare, isSevered, peerInterface } = getDiagnosis(condition)
    if (isSevered) return peer
    if (isSpare || (kind !== 'link-down' && kind !== 'session-down')) return undefined
    const outside = `${hostname}:${port ?? ''}`
    const wired = this.getPorts(hostname).get(port ?? '')?.peer
    if (kind === 'link-down') return wired && isSubnet(wired) ? wired : (peer ?? wired ?? outside)
    if (peer === undefined || (!this.routers.has(peer) && peerInterface === undefined)) return outside
    // A session across other nodes, or across a LAN, is no edge.
    return peerInterface !== undefined || this.listNeighbors(hostname).includes(peer) ? peer : undefined
  }

  /** True if a port has lost its carrier, and leads to only one host, which has no agent. */
  hasLostHost(condition: AlertCondition): boolean {
    return this.isEdgePortAmong(this.hostPorts, condition) && !getDiagnosis(condition).shutPort
  }

  isQuietPort(condition: AlertCondition): boolean {
    return this.isEdgePortAmong(this.quietPorts, condition)
  }

  private isEdgePortAmong(ports: ReadonlySet<string>, condition: AlertCondition): boolean {
    const { hostname, interface: port, peer = '' } = condition
    return ports.has(`${hostname} ${port}`) && !this.routers.has(peer) && !this.endHosts.has(peer)
  }

  /** True if only a spine's own packets, or the subnet of a link between routers, are lost. */
  isIncidental({ from, to, prefix }: TrafficLoss): boolean {
    const areTransit = (nodes: readonly string[]) =>
      nodes.length > 0 && nodes.every((node) => this.transitRouters.has(node))
    if (areTransit(from)) return true
    if (prefix === undefined) return areTransit(to)
    return to.length === 2 && (isPointToPointSubnet(prefix) || (prefix.endsWith('/64') && areTransit(to)))
  }
}

export const isSubnet = (node: string): boolean => node.includes('/')
