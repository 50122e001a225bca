import type { Row } from '../../tables/core/table.ts'
import type { ForwardingView } from './forwarding-view.ts'
import { getIpVersion } from './packet.ts'
import { isOwnPacket, type TracePath } from './path.ts'
import { markDropped } from './path-outcomes.ts'

/** Returns the TTL that an interface gives the node's own packets, from its row in the `forwarding` table. */
export function readTtl(settings: Row, version: 4 | 6): number | undefined {
  const ttl = version === 4 ? settings.ipv4Ttl : settings.ipv6HopLimit
  return typeof ttl === 'number' ? ttl : undefined
}

/**
 * Drops a delivered path that has too many routers. Each takes one from the TTL that the sender has given.
 */
export function checkTtl(network: ForwardingView, path: TracePath): TracePath {
  const { hostname, outRouterIf, outTunnel } = path.hops[0]!
  if (path.end.verdict !== 'delivered' || !isOwnPacket(path) || outRouterIf === null) return path
  const version = getIpVersion(path.packet?.destination ?? '')
  const ttl = readTtl(network.settings.get(hostname, outRouterIf), version)
  // A router without an agent is no routed hop. If the path ends at one of our own, it may be the target.
  const countWarnings = (wanted: string) => path.warnings.filter(({ code }) => code === wanted).length
  let routers = countWarnings(path.exit ? 'target-outside' : 'gap-crossed')
  let isInTunnel = outTunnel !== null
  for (const hop of path.hops.slice(1)) {
    isInTunnel &&= hop.inTunnel === null
    if (hop.outRouterIf !== null && !isInTunnel) routers++
    isInTunnel ||= hop.outTunnel !== null
  }
  if (ttl === undefined || ttl > routers) return path
  return markDropped(path, 'ttl-expired', { hostname, interface: outRouterIf, ttl })
}
