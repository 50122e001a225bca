import { L3Forwarder } from '../forwarding/l3-forwarding.ts'
import { getIpVersion, type Packet } from '../forwarding/packet.ts'
import { appendHop, getLastHop, type PartialPath, type PathStream } from '../forwarding/path.ts'
import { markDelivered } from '../forwarding/path-outcomes.ts'
import type { NetworkSnapshot } from '../forwarding/snapshot.ts'
import type { FlowEndpoint } from './endpoints.ts'
import { type FlowOutcome, FlowSolver } from './flow-solver.ts'
import { HopCache } from './hop-cache.ts'

/** No underlay has this many hops, so a tunnel with such a TTL needs no hop count. */
const AMPLE_TTL = 16

/** Routes the outer packets of all tunnels to a VTEP once, instead of once per frame and ECMP path. */
export class TunnelUnderlay {
  readonly hops: HopCache
  private readonly tracer: L3Forwarder
  private readonly solvers: Readonly<Record<4 | 6, FlowSolver>>
  /** The number of each `<hostname> <ip>` among its solver's sources. */
  private readonly indexes = new Map<string, number>()
  private readonly outcomes = new Map<string, FlowOutcome>()

  constructor(network: NetworkSnapshot, vteps: readonly FlowEndpoint[]) {
    this.hops = new HopCache(network, (vrf, packet, path, ttl) => this.route(vrf, packet, path, ttl))
    this.tracer = new L3Forwarder(network)
    const createSolver = (version: 4 | 6) => {
      const sources = vteps.filter(({ ip }) => getIpVersion(ip) === version)
      for (const [i, { hostname, ip }] of sources.entries()) this.indexes.set(`${hostname} ${ip}`, i)
      return new FlowSolver(network, this.hops, sources, version)
    }
    this.solvers = { 4: createSolver(4), 6: createSolver(6) }
  }

  private *route(vrf: string, packet: Packet, path: PartialPath, ttl = AMPLE_TTL): PathStream {
    const { source = '', destination, udpPort } = packet
    const index = this.indexes.get(`${getLastHop(path).hostname} ${source}`)
    const solver = this.solvers[getIpVersion(source)]
    if (index === undefined || ttl < AMPLE_TTL || solver.isBusy)
      return yield* this.tracer.route(vrf, packet, path)
    const key = `${getIpVersion(source)} ${destination} ${udpPort}`
    const outcome = this.outcomes.get(key) ?? solver.solve(destination, undefined, udpPort)
    this.outcomes.set(key, outcome)
    for (const [{ hostname, stop }, sources] of outcome.ends) {
      if (!sources.has(index)) continue
      const ended = appendHop(path, { hostname, inPort: null, inVlan: null })
      yield stop ? { ...ended, end: stop } : markDelivered(ended, 'lo')
    }
  }
}
