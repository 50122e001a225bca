import { isManagementPort } from '../../base/text/net/management-port.ts'
import type { PortRef } from '../cabling/ports.ts'
import type { ForwardingView } from './forwarding-view.ts'
import { appendHop, type PartialPath } from './path.ts'
import { addPathWarning, pathWarnings } from './path-outcomes.ts'

/**
 * Resumes a routed frame at its next hop, if the LLDP neighbor in between is a switch without an agent.
 * @param peer the name that the neighbor of `port` advertises
 */
export function crossSwitch(
  network: ForwardingView,
  port: PortRef,
  peer: string,
  { ip, mac, isGuess }: { readonly ip?: string; readonly mac: string; readonly isGuess?: boolean },
  path: PartialPath,
): (PartialPath & { readonly interface: string }) | undefined {
  if (ip === undefined || isManagementPort(port.interface) || network.resolveHost(peer)) return undefined
  const [owner, other] = network
    .findPortsByIp(ip)
    .filter((one) => network.findInterface(one)?.macAddress === mac)
  if (!owner || other || owner.hostname === port.hostname || !mayReceive(network, owner)) return undefined
  // The way through a bridge must not depend on an FDB entry, which ages out.
  const isBridged = isGuess !== undefined
  if (isBridged && !network.cabling.listPeersBelow(owner).some(({ hostname }) => hostname === peer))
    return undefined
  const crossed = addPathWarning(path, pathWarnings.create('switch-crossed', { ...port, peer }))
  const entered = appendHop(crossed, { hostname: peer, inPort: null, inVlan: null })
  const hop = { hostname: owner.hostname, inPort: owner.interface, inVlan: null }
  return { ...appendHop(entered, hop), interface: owner.interface }
}

/** False for an interface that is down, has joined a bridge, or is cabled straight to another node's. */
function mayReceive(network: ForwardingView, owner: PortRef): boolean {
  const { isUp, master } = network.findInterface(owner)!
  if (!isUp || network.links(owner.hostname).get(master ?? '')?.type === 'bridge') return false
  const peers = network.cabling.listPeersBelow(owner)
  return peers.length === 0 || peers.some((peer) => network.findInterface(peer)?.master !== null)
}
