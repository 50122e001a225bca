import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { L3Forwarder } from '../forwarding/l3-forwarding.ts'
import { getIpVersion } from '../forwarding/packet.ts'
import { appendHop, getLastHop } from '../forwarding/path.ts'
import { markDelivered } from '../forwarding/path-outcomes.ts'
import type { Underlay } from '../forwarding/vxlan-tunnel.ts'
import type { PathSolver } from './path-solver.ts'

/** No underlay has this many hops, so a tunnel with such a TTL needs no hop count. */
const AMPLE_TTL = 16

/**
 * Routes the outer packets of all tunnels to a VTEP once, instead of once per frame and ECMP path.
 * @param getSolver returns the solver whose sources are the VTEPs of an IP version
 */
export function createTunnelUnderlay(
  network: ForwardingView,
  getSolver: (version: 4 | 6) => PathSolver,
): Underlay {
  const tracer = new L3Forwarder(network)
  return function* route(vrf, packet, path, ttl = AMPLE_TTL) {
    const { source = '', destination, udpPort } = packet
    if (packet.transport?.protocol === 'any') return yield* tracer.route(vrf, packet, path)
    const solver = getSolver(getIpVersion(source))
    const index = solver.findSource(getLastHop(path).hostname, source)
    if (index === undefined || packet.transport || ttl < AMPLE_TTL || solver.isBusy)
      return yield* tracer.route(vrf, packet, path)
    for (const [{ hostname, stop }, sources] of solver.solve(destination, undefined, udpPort).ends) {
      if (!sources.has(index)) continue
      const ended = appendHop(path, { hostname, inPort: null, inVlan: null })
      yield stop ? { ...ended, end: stop } : markDelivered(ended, 'lo')
    }
  }
}
