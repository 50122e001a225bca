import { isInSubnet } from '../../base/text/net/ip.ts'
import { addressTable } from '../../tables/l3/address.ts'
import type { Attachment } from '../state/edge-memory.ts'
import type { ForwardingView } from './forwarding-view.ts'
import { type UntraceableReason, untraceableReasons } from './path-outcomes.ts'

/** Lists the addresses that the gateways of a host have in its subnet now. */
export function listGatewayIps(
  network: ForwardingView,
  { gateways, subnet = '' }: Pick<Attachment, 'gateways' | 'subnet'>,
): string[] {
  const ips = gateways
    .flatMap((port) => network.findRows(addressTable, port.hostname, 'interface', port.interface))
    .map(({ address }) => String(address).split('/')[0]!)
    .filter((ip) => isInSubnet(subnet, ip))
  return [...new Set(ips)].sort()
}

/**
 * Notices that a host without an agent may send to a gateway address that no longer exists.
 *
 * Example: swp11 changes from 10.20.0.1/28 to 10.20.0.9/28. Its routes and neighbors stay the same, but its
 * hosts still ask for 10.20.0.1 unless they were changed too, which netq cannot see.
 */
export function findRenumberedGateway(
  network: ForwardingView,
  host: Attachment,
): UntraceableReason | undefined {
  const { gatewayIps = [], gateways } = host
  if (gatewayIps.length === 0 || gatewayIps.some((ip) => network.mayOwnAddress(ip))) return undefined
  // Without any address there, the gateway has lost the subnet's route, which is a certain loss.
  if (listGatewayIps(network, host).length === 0) return undefined
  return untraceableReasons.create('gateway-renumbered', { ...gateways[0]!, ip: gatewayIps[0]! })
}
