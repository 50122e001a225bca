import type { TraceInterface } from '../cabling/ports.ts'
import type { ForwardingView } from './forwarding-view.ts'
import type { PathStop } from './path.ts'
import { toDrop } from './path-outcomes.ts'

/** Returns why a bridge port passes no frames in either direction, if so. */
export function findPortStateDrop(
  network: ForwardingView,
  hostname: string,
  name: string,
): PathStop | undefined {
  if (network.isBlocked(hostname, name)) return toDrop('blocked', { hostname, interface: name })
  const { portState: state } = network.settings.get(hostname, name)
  if (typeof state !== 'string' || state === 'forwarding') return undefined
  return toDrop('port-state', { hostname, interface: name, state })
}

/** Returns why a bridge does not send a frame from one of its ports to another, if so. */
export function findEgressDrop(
  network: ForwardingView,
  hostname: string,
  { name, isUp }: TraceInterface,
  from: string | undefined,
): PathStop | undefined {
  if (!isUp) return toDrop('interface-down', { hostname, interface: name })
  const isIsolated = (port: string) => network.settings.get(hostname, port).isolated === true
  if (from !== undefined && isIsolated(name) && isIsolated(from))
    return toDrop('ports-isolated', { hostname, ports: [from, name].sort().join(' and ') })
  return findPortStateDrop(network, hostname, name)
}

/**
 * Returns a drop if a port can never get a frame for an unknown MAC address. Without unicast flooding alone,
 * an ARP broadcast still gets through, and the reply makes the address known.
 */
export function findFloodingDrop(
  network: ForwardingView,
  hostname: string,
  { name, type }: TraceInterface,
): PathStop | undefined {
  const { flood, broadcastFlood, portLearning } = network.settings.get(hostname, name)
  // EVPN learns the addresses behind a tunnel.
  const canLearn = broadcastFlood !== false && (portLearning !== false || type === 'vxlan')
  return flood === false && !canLearn ? toDrop('flooding-off', { hostname, interface: name }) : undefined
}
