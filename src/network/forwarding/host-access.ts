/** The way from a remembered host's port to its gateway, which may fail while the way back works. */

import { macTable } from '../../tables/l2/mac.ts'
import { linkTable } from '../../tables/link/link.ts'
import { formatPort, type PortRef } from '../cabling/ports.ts'
import { findIngressPoints } from './agentless-source.ts'
import type { ForwardingView } from './forwarding-view.ts'
import type { L2Stream } from './l2-forwarding.ts'
import type { NextHopSender } from './next-hop.ts'
import { startPath } from './path.ts'
import { markDropped, markUntraceable } from './path-outcomes.ts'
import { findAnsweringMac } from './polled-switch.ts'
import { findRenumberedGateway } from './renumbered-gateway.ts'

/** Follows a frame of a host without an agent. It yields nothing if the host may no longer be at the port. */
export function* sendToGateway(
  network: ForwardingView,
  sender: NextHopSender,
  port: PortRef,
  ip: string,
): L2Stream {
  const { hostname } = port
  const hosts = network.recall(ip).listHosts(ip)
  const host = hosts.find(({ ports }) => ports.some((one) => formatPort(one) === formatPort(port)))
  const renumbered = host && findRenumberedGateway(network, host)
  if (renumbered) return yield markUntraceable(startPath(hostname), renumbered)
  const link = network.findInterface(port)
  if (!host?.mac || !link?.master || network.findBridgingBlocker(host.mac, hostname)) return
  const entries = network.findRows(macTable, hostname, 'macAddress', host.mac)
  // On a port that has always been locked, the entry ends with the host's session.
  const isNewlyLocked = host.isLocked === false && network.settings.get(hostname, link.name).locked === true
  if (isNewlyLocked && entries.length === 0 && !findIngressPoints(network, ip).some(({ edge }) => edge))
    return yield markDropped(startPath(hostname), 'port-locked', { ...port, mac: host.mac })
  const entry = entries.find(({ egressPort }) => egressPort === link.name)
  if (!entry || host.gateways.some((gateway) => gateway.hostname === hostname)) return
  const tag = typeof entry.vlan === 'number' && entry.vlan !== link.pvid ? entry.vlan : null
  for (const mac of new Set(host.gateways.flatMap((gateway) => listGatewayMacs(network, gateway))))
    yield* sender.inject(link, tag, { mac, source: host.mac }, startPath(hostname))
}

/** A host may send to the interface itself, or to a virtual gateway on top of it. */
export function listGatewayMacs(network: ForwardingView, gateway: PortRef): string[] {
  const virtual = network
    .findRows(linkTable, gateway.hostname, 'parent', gateway.interface)
    .filter(({ type }) => type === 'macvlan')
    .map((row) => ({ ...gateway, interface: String(row.interface) }))
  return [gateway, ...virtual].flatMap((port) => findAnsweringMac(network, port) ?? [])
}
