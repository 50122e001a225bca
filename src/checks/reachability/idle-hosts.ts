import type { ForwardingView } from '../../network/forwarding/forwarding-view.ts'
import type { PathStop } from '../../network/forwarding/path.ts'
import { getTraits } from '../../network/forwarding/stop-traits.ts'
import { macTable } from '../../tables/l2/mac.ts'
import { vxlanTable } from '../../tables/l2/vxlan.ts'
import { neighborTable } from '../../tables/l3/neighbor.ts'
import { isMissingRoute } from './stop-diagnosis.ts'

/**
 * True if a packet for a host without an agent stops only because its entries have aged out. EVPN then
 * withdraws its host route, or falls back on an earlier place, until the host sends again.
 */
export function isIdleStop(network: ForwardingView, ip: string, stop: PathStop): boolean {
  const isRouted = isMissingRoute(stop)
  if (!isRouted && !getTraits(stop).lacksMacEntry) return false
  const isIdleOn = (hostname: string, mac = '') => {
    if (!network.findRows(vxlanTable, hostname, 'protocol', 'EVPN').length) return false
    const entries = network.findRows(macTable, hostname, 'macAddress', mac)
    if (!isRouted) return entries.some(({ remote }) => remote)
    // FRR announces the neighbors of an SVI, and not those of a virtual gateway on top of it.
    const isAnnounced = network
      .findRows(neighborTable, hostname, 'ipAddress', ip)
      .some((row) => !row.remote && network.links(hostname).get(String(row.interface))?.type !== 'macvlan')
    return !isAnnounced || entries.every(({ remote }) => remote)
  }
  return network
    .recall(ip)
    .listHosts(ip)
    .some(({ mac, ports }) => ports.length > 0 && ports.every(({ hostname }) => isIdleOn(hostname, mac)))
}
