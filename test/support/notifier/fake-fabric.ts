import { BGP_STATE_SHUT_DOWN } from '../../../src/tables/routing/bgp.ts'
import { FakeNetwork, linkLocal } from '../query/fake-network.ts'

const SPINES = ['spine01', 'spine02']
export const LEAVES = ['leaf01', 'leaf02', 'leaf03', 'leaf04']
export const NODES = [...SPINES, ...LEAVES]

export const getLoopback = (node: string) => `10.0.0.${NODES.indexOf(node) + 1}`
const getPort = (node: string, peer: string) => `swp${SPINES.includes(node) ? '' : 5}${peer.at(-1)}`
export const listPeers = (node: string) => (SPINES.includes(node) ? LEAVES : SPINES)

/**
 * - `cut`, `shut` and `session` take the cable, the node's port or its BGP session to `other` down.
 * - `blackhole` discards the loopback of `other`, and `filter` rejects the route for it.
 * - `withdraw` stops announcing the node's own loopback.
 * - `ignore` rejects the routes that `other` passes on, and with `drain` the node passes on none.
 */
export interface FabricFault {
  readonly kind:
    | 'cut'
    | 'shut'
    | 'session'
    | 'dead'
    | 'blackhole'
    | 'filter'
    | 'withdraw'
    | 'ignore'
    | 'drain'
  readonly node: string
  readonly other?: string
}

/** A fake leaf-spine network whose routes follow from its faults, as with eBGP and one AS for the spines. */
export class FakeFabric {
  readonly faults: readonly FabricFault[]

  constructor(faults: readonly FabricFault[]) {
    this.faults = faults
  }

  has(kind: FabricFault['kind'], node: string, other?: string): boolean {
    return this.faults.some((fault) => fault.kind === kind && fault.node === node && fault.other === other)
  }

  isLinkUp(a: string, b: string): boolean {
    const isIntact = (x: string, y: string) =>
      !this.has('dead', x) && !this.has('cut', x, y) && !this.has('shut', x, y)
    return isIntact(a, b) && isIntact(b, a)
  }

  isSessionUp(a: string, b: string): boolean {
    return this.isLinkUp(a, b) && !this.has('session', a, b) && !this.has('session', b, a)
  }

  listNextHops(node: string, target: string): string[] {
    if (node === target || this.has('withdraw', target) || this.has('filter', node, target)) return []
    const offers = (peer: string) =>
      peer === target ||
      (LEAVES.includes(node) &&
        !this.has('ignore', node, peer) &&
        !this.has('drain', peer) &&
        this.listNextHops(peer, target).length > 0)
    return listPeers(node).filter((peer) => this.isSessionUp(node, peer) && offers(peer))
  }

  /** The oracle: true if every path delivers. */
  reaches(node: string, target: string): boolean {
    if (node === target) return true
    const hops = this.has('blackhole', node, target) ? [] : this.listNextHops(node, target)
    return hops.length > 0 && hops.every((hop) => this.reaches(hop, target))
  }

  /** Builds the rows that the agents would report. */
  toNetwork(): FakeNetwork {
    const network = new FakeNetwork()
    for (const node of NODES) network.node(node, getLoopback(node))
    for (const leaf of LEAVES) {
      network.link(leaf, 'bridge', { type: 'bridge' })
      for (const spine of SPINES) network.routed(leaf, getPort(leaf, spine), spine, getPort(spine, leaf))
    }
    network.drop('lldp', ({ hostname, row }) => !this.isLinkUp(hostname, String(row.peerHostname)))
    for (const node of NODES) {
      for (const peer of listPeers(node)) {
        const port = getPort(node, peer)
        const isUp = this.isSessionUp(node, peer)
        const adminState = this.has('shut', node, peer) ? 'down' : 'up'
        if (!this.isLinkUp(node, peer)) network.change(node, port, { state: 'down', adminState })
        const state = isUp ? 'established' : this.has('session', node, peer) ? BGP_STATE_SHUT_DOWN : 'failed'
        network.put('bgp', node, { vrf: 'default', peerName: port, peerHostname: isUp ? peer : null, state })
      }
      for (const target of NODES) {
        const prefix = `${getLoopback(target)}/32`
        const hops = this.listNextHops(node, target).map(
          (hop) => `${linkLocal(hop, getPort(hop, node))}: ${getPort(node, hop)}`,
        )
        if (hops.length > 0) network.route(node, prefix, hops, { metric: 20 })
        if (this.has('blackhole', node, target))
          network.route(node, prefix, [], { type: 'blackhole', protocol: 'boot' })
      }
    }
    return network
  }
}
