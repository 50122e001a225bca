/** What becomes of a packet whose route has no gateway, although its destination is not on the link. */

import { isLinkLocal } from '../../base/text/net/ip.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { formatPort, type PortRef } from '../cabling/ports.ts'
import type { ForwardingView } from './forwarding-view.ts'
import { getIpVersion } from './packet.ts'
import type { PathStop } from './path.ts'
import { toDrop, toUnknown, untraceableReasons } from './path-outcomes.ts'

/** The interface that asks for an address. */
type Request = PortRef & { readonly ip: string }

/** Returns undefined if anything on the link may answer for the address. */
export function explainOffLink(network: ForwardingView, asked: Request): PathStop | undefined {
  const { hostname, interface: name, ip } = asked
  const version = getIpVersion(ip)
  const gateway = network
    .recall()
    .gateways.find((one) => formatPort(one) === formatPort(asked) && getIpVersion(one.ip) === version)
  if (gateway && version === 4)
    return toUnknown(
      untraceableReasons.create('proxy-unknown', { hostname, interface: name, ip: gateway.ip }),
    )
  const members = [
    ...network.cabling.listPeersBelow(asked),
    ...listAddresses(network, asked).flatMap((own) => network.listSubnetPorts(own) ?? []),
  ].filter((port) => port.hostname !== hostname)
  // A trace loads all the nodes that it has asked for in one pass.
  const settings = members.map((port) =>
    network.findInterface(port) ? network.settings.get(port.hostname, port.interface) : {},
  )
  const owners = network.findPortsByIp(ip)
  // A node answers ARP for all its addresses, and NDP only for those of the interface.
  const mayAnswer = (port: PortRef, i: number) =>
    settings[i]!.proxyArp !== false || owners.some((owner) => owner.hostname === port.hostname)
  if (version === 4 && members.some(mayAnswer)) return undefined
  const hasRouter = settings.some((row) => row[`ipv${version}Forwarding`] === true)
  const places = [
    ...owners,
    ...network
      .recall(ip)
      .listHosts(ip)
      .flatMap(({ gateways }) => gateways),
  ]
  const onLink = new Set(members.map(formatPort))
  const isElsewhere =
    hasRouter &&
    ![...places, ...(network.listSubnetPorts(ip) ?? [])].some((port) => onLink.has(formatPort(port))) &&
    !places.some((port) => mayShareLink(network, port, asked))
  const isLost =
    places.length > 0
      ? isElsewhere
      : (hasRouter || gateway) && network.findRoute(asked, ip)?.prefix.length === 0
  return isLost ? toDrop('off-link', { hostname, interface: name, ip }) : undefined
}

/** True if an interface sends straight to the asking one, as hosts with /128 addresses and one prefix do. */
export function mayShareLink(network: ForwardingView, port: PortRef, asked: Request): boolean {
  return listAddresses(network, asked).some(
    (own) =>
      network.findRoutingBlocker(own, port.hostname) ||
      network
        .findRoute(port, own)
        ?.action.nextHops.some((hop) => hop?.interface === port.interface && hop.gateway === undefined),
  )
}

function listAddresses(network: ForwardingView, { hostname, interface: name, ip }: Request): string[] {
  return network
    .findRows(addressTable, hostname, 'interface', name)
    .map(({ address }) => String(address).split('/')[0]!)
    .filter((own) => !isLinkLocal(own) && getIpVersion(own) === getIpVersion(ip))
}
