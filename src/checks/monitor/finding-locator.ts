import { containsSubnet, parsePrefix } from '../../base/text/net/ip.ts'
import { NeighborMemory } from '../../network/cabling/neighbor-memory.ts'
import { toBareAddress } from '../../network/expectations/routing-ports.ts'
import { preferAccepted } from '../../network/state/address-claims.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import type { Diagnosis, PortName } from '../../protocol/alerts/diagnosis.ts'
import type { StoredRow } from '../../tables/core/table.ts'
import { vxlanTable } from '../../tables/l2/vxlan.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { linkTable } from '../../tables/link/link.ts'
import { bgpTable } from '../../tables/routing/bgp.ts'
import type { CheckFinding } from '../engine/evaluate.ts'
import { VXLAN_STATE_TEST } from '../vxlan.ts'
import { diagnosePort } from './finding-diagnosis.ts'

/** Finds the link that a finding concerns, also after it has failed. */
export class FindingLocator {
  private readonly neighbors: NeighborMemory
  private owners: ReadonlyMap<string, readonly StoredRow[]> | undefined

  constructor(snapshot: NetworkState) {
    this.neighbors = NeighborMemory.of(snapshot)
  }

  /** Returns the interface that a finding concerns and the node behind it, as far as they are known. */
  locate(
    finding: CheckFinding,
    partInterface: string | undefined,
    snapshot: NetworkState,
  ): { interface?: string; peer?: string; facts?: Partial<Diagnosis> } {
    const { hostname, about } = finding
    const remote = about.peerName ?? about.peer
    const port =
      omitBlank(about.interface) ??
      partInterface ??
      findDownVxlanPort(finding, snapshot) ??
      (remote === undefined ? undefined : findPortFacing(snapshot, hostname, remote))
    const named = omitBlank(about.peerHostname) ?? finding.peer
    const cabled = port === undefined ? undefined : this.findPeer(snapshot, hostname, port)
    const peer =
      (named && snapshot.resolveHost(named)) ??
      (remote === undefined
        ? undefined
        : (snapshot.resolveHost(remote) ?? this.findOwner(snapshot.unobserved, remote))) ??
      named ??
      // The peer's agent may have joined after the cable was learned.
      (cabled && (snapshot.resolveHost(cabled) ?? cabled))
    const node = peer === undefined ? {} : { peer }
    if (port === undefined) return node
    const facts = diagnosePort({ hostname, interface: port }, snapshot, this.neighbors)
    return { ...node, interface: port, facts }
  }

  /** Returns the nodes that were last behind these ports, or none if that is unknown for any port. */
  listFarNodes(ports: readonly PortName[], snapshot: NetworkState): string[] {
    const peers = ports.map((port) => this.findPeer(snapshot, port.hostname, port.interface))
    const nodes = peers.flatMap((peer) => (peer && snapshot.resolveHost(peer)) || [])
    return nodes.length === ports.length ? [...new Set(nodes)] : []
  }

  /** BIRD does not name its peers, and across a LAN no cable does. */
  private findOwner(snapshot: NetworkState, ip: string): string | undefined {
    if (!parsePrefix(ip)) return undefined
    this.owners ??= Map.groupBy(
      snapshot.hostnames.flatMap((hostname) => snapshot.getLastKnownRows(addressTable, hostname)),
      ({ row }) => toBareAddress(row),
    )
    const [owner, other] = new Set(
      preferAccepted(this.owners.get(ip) ?? [], snapshot).map(({ hostname }) => hostname),
    )
    return other === undefined ? owner : undefined
  }

  private findPeer(snapshot: NetworkState, hostname: string, port: string): string | undefined {
    const known = this.neighbors.getNeighbors(hostname)
    if (known.has(port)) return known.get(port)!.peerHostname
    const parent = snapshot.findLink(hostname, port)?.parent
    const members = snapshot.findRows(linkTable, hostname, 'master', parent ?? port)
    const ports = [parent, ...members.map(({ row }) => row.interface)]
    const peers = new Set(ports.flatMap((name) => known.get(String(name))?.peerHostname ?? []))
    // An MLAG bond or a bridge leads to several nodes.
    if (peers.size > 0) return peers.size === 1 ? [...peers][0] : undefined
    const name = snapshot.findRows(bgpTable, hostname, 'peerName', port)[0]?.row.peerHostname
    return typeof name === 'string' ? snapshot.resolveHost(name) : undefined
  }
}

function findDownVxlanPort(
  { hostname, test, about }: CheckFinding,
  snapshot: NetworkState,
): string | undefined {
  const [device] =
    test === VXLAN_STATE_TEST ? snapshot.findRows(vxlanTable, hostname, 'vni', Number(about.vni)) : []
  return device && String(device.row.interface)
}

const omitBlank = (value: string | undefined) => (value === '-' ? undefined : value)

/** Returns the interface of a session whose peer is an interface name or a directly connected address. */
function findPortFacing(snapshot: NetworkState, hostname: string, remote: string): string | undefined {
  const address = parsePrefix(remote)
  if (!address) return snapshot.findLink(hostname, remote) && remote
  const connected = (snapshot.rows(addressTable, hostname) ?? []).filter(({ row }) => {
    const subnet = parsePrefix(String(row.address))
    return subnet !== undefined && containsSubnet(subnet, address)
  })
  return connected.length === 1 ? String(connected[0]!.row.interface) : undefined
}
