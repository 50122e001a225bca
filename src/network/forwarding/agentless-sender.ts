/** Starts the trace of a packet whose sender has no agent. */

import { isInSubnet, isPrivate, parsePrefix } from '../../base/text/net/ip.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { neighborTable } from '../../tables/l3/neighbor.ts'
import type { PortRef } from '../cabling/ports.ts'
import { filterGatewayResolution } from './address-resolution.ts'
import type { IngressPoint } from './agentless-source.ts'
import type { ForwardingView } from './forwarding-view.ts'
import { isInside, listExitsTo, MAX_REENTRIES, mayTake, selectBranches } from './gaps.ts'
import type { L3Forwarder } from './l3-forwarding.ts'
import type { Packet } from './packet.ts'
import { type PartialPath, type PathStream, startPath, type TracePath, updateLastHop } from './path.ts'
import {
  addPathWarning,
  markDropped,
  markUntraceable,
  pathWarnings,
  untraceableReasons,
} from './path-outcomes.ts'
import { findRenumberedGateway } from './renumbered-gateway.ts'

/** @param path starts at the node of the ingress */
export function* sendFromHost(
  network: ForwardingView,
  forwarder: L3Forwarder,
  ingress: IngressPoint,
  packet: Packet,
  path: PartialPath,
): PathStream {
  const { edge, gateways } = ingress
  const { source = '', destination: ip } = packet
  const owners = network.findPortsByIp(ip)
  const addresses = (gateways ?? [ingress]).flatMap((gateway) =>
    network
      .findRows(addressTable, gateway.hostname, 'interface', gateway.interface)
      .map(({ address }) => ({ ...gateway, subnet: String(address), ip: String(address).split('/')[0]! }))
      .filter(({ subnet }) => isInSubnet(subnet, source)),
  )
  const subnets = addresses.map(({ subnet }) => subnet)
  // A host keeps its subnet when its gateway loses that address.
  const hosts = network.recall(source).listHosts(source)
  const remembered = hosts.flatMap(({ subnet }) => subnet ?? [])
  const isLocal = [...subnets, ...remembered].some((subnet) => isInSubnet(subnet, ip))
  if (!isLocal && subnets.length === 0 && remembered.length > 0) {
    const facts = { hostname: ingress.hostname, interface: ingress.interface, ip: source }
    return yield markUntraceable(path, untraceableReasons.create('gateway-gone', facts))
  }
  const host = hosts.find(({ vrf }) => vrf === ingress.vrf)
  const renumbered = !isLocal && host && findRenumberedGateway(network, host)
  if (renumbered) return yield markUntraceable(path, renumbered)
  const resolveGateway = () =>
    addresses.reduce((known, gateway) => filterGatewayResolution(network, gateway, source, known), path)
  if (!gateways && (!isLocal || owners.some(({ hostname }) => hostname === ingress.hostname))) {
    if (ingress.isGateway || isLocal)
      return yield* forwarder.route(ingress.vrf, packet, resolveGateway(), ingress.interface)
    return yield* (yield* sendFromBeyond(network, forwarder, packet)) ?? [markUnseen(source)]
  }
  const link = network.findInterface(ingress)
  if (link?.type === 'bridge' && !link.isUp)
    return yield markDropped(path, 'interface-down', { hostname: ingress.hostname, interface: link.name })
  // On a segment without a monitored switch, no node but the destination sees the frame.
  if (!edge && owners.length === 1) return yield* receive(network, forwarder, owners[0]!, packet)
  if (!edge) {
    const facts = { hostname: ingress.hostname, interface: ingress.interface, ip }
    return yield markUntraceable(startPath(source), untraceableReasons.create('unseen-segment', facts))
  }
  const received = updateLastHop(isLocal ? path : resolveGateway(), {
    inPort: edge.port.name,
    inVlan: edge.tag,
  })
  const macs = isLocal ? listMacs(network, ip) : gateways!.map(({ mac }) => mac)
  if (macs.length === 0)
    yield markUntraceable(
      received,
      untraceableReasons.create('no-neighbor', {
        hostname: ingress.hostname,
        interface: ingress.interface,
        ip,
      }),
    )
  for (const mac of new Set(macs))
    yield* forwarder.followAll(
      forwarder.sender.inject(
        edge.port,
        edge.tag,
        { mac, source: ingress.mac ?? null },
        received,
        isLocal ? ip : undefined,
      ),
      packet,
    )
}

const markUnseen = (ip: string) =>
  markUntraceable(startPath(ip), untraceableReasons.create('no-source', { ip }))

function listMacs(network: ForwardingView, ip: string): string[] {
  const owned = network.findPortsByIp(ip).flatMap((port) => network.findInterface(port)?.macAddress ?? [])
  if (owned.length > 0) return owned
  return (network.searchRows(neighborTable, 'ipAddress', ip) ?? []).map(({ row }) => String(row.macAddress))
}

function receive(
  network: ForwardingView,
  forwarder: L3Forwarder,
  port: PortRef,
  packet: Packet,
  path = startPath(port.hostname),
): PathStream {
  const vrf = network.findInterface(port)?.vrf ?? 'default'
  return forwarder.route(
    vrf,
    packet,
    updateLastHop(path, { inRouterIf: port.interface, inVrf: vrf }),
    port.interface,
  )
}

/** Traces a packet that a gateway hands in. Only a public source is certain to get there. */
export function sendFromOutside(
  network: ForwardingView,
  forwarder: L3Forwarder,
  { hostname, interface: name, ip }: PortRef & { readonly ip: string },
  packet: Packet,
): PathStream {
  const port = { hostname, interface: name }
  const warning = isPrivate(packet.source!)
    ? pathWarnings.create('gap-crossed', { ...port, ip })
    : pathWarnings.create('source-without-agent', { ...port, ip: packet.source! })
  return receive(network, forwarder, port, packet, addPathWarning(startPath(hostname), warning))
}

/** Traces a packet from behind a router without an agent; undefined if no such router leads to its source. */
export function* sendFromBeyond(
  network: ForwardingView,
  forwarder: L3Forwarder,
  packet: Packet,
): Generator<undefined, TracePath[] | undefined> {
  const { source = '', destination } = packet
  const { gateways } = network.recall()
  if (!parsePrefix(source) || gateways.length > MAX_REENTRIES || network.mayOwnAddress(source))
    return undefined
  const all = [...listExitsTo(network, source), ...gateways.filter(({ ip }) => ip === source)]
  const entries = all.filter((entry) => mayTake(network, entry, destination, gateways))
  const paths = yield* selectBranches(
    entries.map((entry) => sendFromOutside(network, forwarder, entry, packet)),
  )
  // The packet may reach a destination that is behind such a router too without entering.
  const mayStayOutside =
    (entries.length < all.length || isPrivate(destination)) && !isInside(network, destination)
  return mayStayOutside && paths?.some(({ end }) => end.verdict === 'dropped') ? undefined : paths
}
