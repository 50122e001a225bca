import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { isLinkLocal } from '../../base/text/net/ip.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { linkTable } from '../../tables/link/link.ts'
import type { ForwardingView } from './forwarding-view.ts'
import { getIpVersion } from './packet.ts'
import { type UntraceableReason, untraceableReasons } from './path-outcomes.ts'

/**
 * Selects the address that a hostname stands for as a destination: a loopback, else one on a port that is
 * cabled to a monitored node, which rules out most management ports.
 * @param vrf preferred if the host has addresses in it; a server in a tenant's VRF does not know of it
 * @param version the source's IP version, if it has one
 */
export function selectTargetAddress(
  network: ForwardingView,
  name: string,
  vrf = 'default',
  version?: 4 | 6,
): string | UntraceableReason {
  const hostname = network.resolveHost(name)
  if (hostname === undefined) return untraceableReasons.create('no-agent', { hostname: name })
  const blocker = network.findBlocker(hostname, linkTable, addressTable)
  if (blocker) return blocker
  const isMonitored = (port: string) =>
    network.cabling
      .listPeersBelow({ hostname, interface: port })
      .some((peer) => network.resolveHost(peer.hostname) !== undefined)
  const candidates = network.rows(addressTable, hostname).flatMap((row) => {
    const [ip = ''] = String(row.address).split('/')
    const port = String(row.interface)
    if (isLinkLocal(ip) || getIpVersion(ip) !== (version ?? getIpVersion(ip))) return []
    if (row.vrf !== vrf && row.vrf !== 'default') return []
    const isPort = !network.isLoopback(hostname, port)
    const drawbacks = [row.vrf !== vrf, isPort, isPort && !isMonitored(port), ip.includes(':')]
    return { ip, rank: drawbacks.map(Number).join('') }
  })
  const [best] = candidates.sort((a, b) => a.rank.localeCompare(b.rank) || naturalCompare(a.ip, b.ip))
  return best?.ip ?? untraceableReasons.create('no-target', { hostname, vrf })
}
