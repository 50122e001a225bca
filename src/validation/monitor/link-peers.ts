import type { CheckSnapshot } from '../../network/state/snapshot.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { bgpTable } from '../../tables/routing/bgp.ts'
import { containsSubnet, parsePrefix } from '../../text/net/ip.ts'
import type { CheckFinding } from '../engine/evaluate.ts'

/** Bounds the memory for a host whose ports come and go, such as one that runs containers. */
const MAX_PORTS_PER_HOST = 1024

/** Remembers the node at the other end of each port, because LLDP forgets it when the link goes down. */
export class LinkPeerMemory {
  private readonly byHost = new Map<string, Map<string, string>>()
  /** The LLDP tables that have been learned, by the identity of their rows. */
  private readonly learned = new WeakSet<object>()

  learn(snapshot: CheckSnapshot): void {
    for (const hostname of this.byHost.keys()) if (!snapshot.hasAgent(hostname)) this.byHost.delete(hostname)
    for (const hostname of snapshot.hostnames) {
      const neighbors = snapshot.getLastKnownRows(lldpTable, hostname)
      if (neighbors.length === 0 || this.learned.has(neighbors[0]!)) continue
      this.learned.add(neighbors[0]!)
      for (const { row } of neighbors) {
        const peer = snapshot.peers.resolveHost(row)
        this.remember(hostname, String(row.interface), peer ?? String(row.peerHostname))
        // After a failover, the last rows of a dead switch are the only record of its cables.
        if (peer !== undefined && !this.byHost.get(peer)?.has(String(row.peerInterface)))
          this.remember(peer, String(row.peerInterface), hostname)
      }
    }
  }

  /** Returns the interface that a finding concerns and the node behind it, as far as they are known. */
  locate(finding: CheckFinding, snapshot: CheckSnapshot): { interface?: string; peer?: string } {
    const { hostname, about } = finding
    const remote = about.peerName ?? about.peer
    const port =
      omitBlank(about.interface) ??
      finding.pathStop?.interface ??
      (remote === undefined ? undefined : findPortFacing(snapshot, hostname, remote))
    const named = omitBlank(about.peerHostname)
    const cabled = port === undefined ? undefined : this.findPeer(snapshot, hostname, port)
    const peer =
      (named && snapshot.resolveHost(named)) ??
      (remote === undefined ? undefined : snapshot.resolveHost(remote)) ??
      named ??
      // The peer's agent may have joined after the cable was learned.
      (cabled && (snapshot.resolveHost(cabled) ?? cabled))
    return { ...(port !== undefined && { interface: port }), ...(peer !== undefined && { peer }) }
  }

  private findPeer(snapshot: CheckSnapshot, hostname: string, port: string): string | undefined {
    const known = this.byHost.get(hostname)
    if (known?.has(port)) return known.get(port)
    const parent = snapshot.findLink(hostname, port)?.parent
    const members = snapshot.findRows(linkTable, hostname, 'master', parent ?? port)
    const ports = [parent, ...members.map(({ row }) => row.interface)]
    const peers = new Set(ports.flatMap((name) => known?.get(String(name)) ?? []))
    // An MLAG bond or a bridge leads to several nodes.
    if (peers.size > 0) return peers.size === 1 ? [...peers][0] : undefined
    const name = snapshot.findRows(bgpTable, hostname, 'peerName', port)[0]?.row.peerHostname
    return typeof name === 'string' ? snapshot.resolveHost(name) : undefined
  }

  private remember(hostname: string, port: string, peer: string): void {
    const ports = this.byHost.get(hostname) ?? new Map<string, string>()
    this.byHost.set(hostname, ports)
    ports.delete(port)
    ports.set(port, peer)
    if (ports.size > MAX_PORTS_PER_HOST) ports.delete(ports.keys().next().value!)
  }
}

const omitBlank = (value: string | undefined) => (value === '-' ? undefined : value)

/** Returns the interface of a session whose peer is an interface name or a directly connected address. */
function findPortFacing(snapshot: CheckSnapshot, hostname: string, remote: string): string | undefined {
  const address = parsePrefix(remote)
  if (!address) return snapshot.findLink(hostname, remote) && remote
  const connected = (snapshot.rows(addressTable, hostname) ?? []).filter(({ row }) => {
    const subnet = parsePrefix(String(row.address))
    return subnet !== undefined && containsSubnet(subnet, address)
  })
  return connected.length === 1 ? String(connected[0]!.row.interface) : undefined
}
