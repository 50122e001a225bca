import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { formatShortList } from '../../base/text/format/short-list.ts'
import { isLinkLocal } from '../../base/text/net/ip.ts'
import { toListItems } from '../../tables/core/table.ts'
import { clagTable } from '../../tables/l2/clag.ts'
import { vxlanTable } from '../../tables/l2/vxlan.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { tunnelTable } from '../../tables/l3/tunnel.ts'
import { wireguardTable } from '../../tables/l3/wireguard.ts'
import { vrrpTable } from '../../tables/routing/vrrp.ts'
import type { PortRef, TraceInterface } from '../cabling/ports.ts'
import { toBareAddress } from '../expectations/routing-ports.ts'
import type { ImpactFinding } from './failure.ts'
import type { ImpactContext } from './impact-context.ts'
import { carriesData, formatPort, type Port } from './port-map.ts'
import { getKnownLinks, isBelow, isEndHost } from './port-roles.ts'

/** Assesses what depends on the failed ports and nodes, and has no route or agent to show it. */
export function assessAttachments(context: ImpactContext): ImpactFinding[] {
  const { failure, findIsland } = context
  const byHost = Map.groupBy(failure.ports, ({ hostname }) => hostname)
  const findings = [...failure.nodes.union(byHost)].flatMap((hostname): ImpactFinding[] => {
    const ports = byHost.get(hostname) ?? []
    if (!failure.nodes.has(hostname) && ports.some(carriesData) && findIsland(hostname).size === 1)
      return [{ result: 'cut', code: 'no-cabling', nodes: [hostname], reason: 'no cabling is left' }]
    return [
      ...assessUnmonitored(context, hostname, ports),
      ...ports.flatMap((port) => assessBridging(context, port)),
      ...assessMlag(context, hostname),
      ...assessTunnelHub(context, hostname),
      ...assessVrrp(context, hostname),
      ...assessGateways(context, hostname),
    ]
  })
  const nodes = context.hostGroups.flatMap(({ names, isDetached }) => (isDetached ? names : []))
  if (nodes.length > 0)
    findings.push({ result: 'cut', code: 'no-cabling', nodes, reason: 'no cabling is left' })
  return findings
}

const keepsBundle = ({ ports, failure }: ImpactContext, port: Port) =>
  ports.listBundle(port).some((member) => !failure.ports.has(member))

function assessUnmonitored(
  context: ImpactContext,
  hostname: string,
  ports: readonly Port[],
): ImpactFinding[] {
  const isFailed = context.failure.nodes.has(hostname)
  if (isFailed && isEndHost(context, hostname)) return []
  const isBlind = (port: Port) => carriesData(port) && !port.peer && !keepsBundle(context, port)
  const isManaged = ({ isManagement }: Port) => isManagement && !isFailed
  const report = (found: readonly Port[], describe: (names: string) => string): ImpactFinding[] => {
    const names = formatShortList(found.map((port) => port.interface).sort(naturalCompare))
    return found.length > 0
      ? [{ result: 'unknown', code: 'unmonitored', nodes: [hostname], reason: describe(names) }]
      : []
  }
  return [
    ...report(ports.filter(isBlind), (names) => `devices without an agent or LLDP may depend on ${names}`),
    ...report(ports.filter(isManaged), (names) => `management traffic on ${names} is not modeled`),
  ]
}

/** Frames between hosts without an agent leave no trace in the routes. */
function assessBridging(context: ImpactContext, port: Port): ImpactFinding[] {
  const { failure, network, findIsland } = context
  const { hostname, peer } = port
  if (!peer || failure.nodes.has(hostname) || !carriesData(port) || !carriesData(peer)) return []
  if (!port.isBridged || keepsBundle(context, port) || isEndHost(context, peer.hostname)) return []
  if ([port, peer].some((end) => network.isBlocked(end.hostname, end.bundle))) return []
  const isPeerCutOff = !failure.nodes.has(peer.hostname) && findIsland(peer.hostname).size === 1
  if (isPeerCutOff || listPeerLinks(context, hostname).includes(port)) return []
  const reason = `frames that are bridged to ${formatPort(peer)} need another path`
  return [{ result: 'reconvergence', code: 'bridged', nodes: [hostname], reason }]
}

function listCarriers({ network, ports }: ImpactContext, hostname: string, name: string): readonly Port[] {
  const own = ports.find({ hostname, interface: name })
  const parent = network.findInterface({ hostname, interface: name })?.parent
  return own.length > 0 || !parent ? own : ports.find({ hostname, interface: parent })
}

const listPeerLinks = (context: ImpactContext, hostname: string) =>
  context.network
    .rowsIfKnown(clagTable, hostname)
    .flatMap(({ peerInterface }) => listCarriers(context, hostname, String(peerInterface)))

const areDown = ({ failure }: ImpactContext, ports: readonly Port[]) =>
  ports.length > 0 && ports.every((port) => failure.ports.has(port))

/** Without the peer link, a switch keeps its bonds only if the backup IP shows that its peer is dead. */
function assessMlag(context: ImpactContext, hostname: string): ImpactFinding[] {
  const { failure, network } = context
  const links = listPeerLinks(context, hostname)
  if (failure.nodes.has(hostname) || !areDown(context, links)) return []
  const isPeerFailed = failure.nodes.has(links[0]!.peer?.hostname ?? '')
  const { backup } = network.rows(clagTable, hostname)[0]!
  // A vendor's MLAG that needs no backup IP reports none.
  if (isPeerFailed && (backup === 'up' || (backup === null && network.isPolled(hostname)))) return []
  const reason = isPeerFailed
    ? 'MLAG loses its peer, and has no working backup IP'
    : 'MLAG loses its peer link'
  return [{ result: 'reconvergence', code: 'mlag', nodes: [hostname], reason }]
}

/** The routes into such tunnels often have no gateway that would name the hub. */
function assessTunnelHub(context: ImpactContext, hostname: string): ImpactFinding[] {
  if (!context.failure.nodes.has(hostname) || isEndHost(context, hostname)) return []
  const rows = [tunnelTable, wireguardTable].flatMap((table) => context.network.rowsIfKnown(table, hostname))
  const isUp = (name: string) => context.network.links(hostname).get(name)?.isUp
  const names = [...new Set(rows.map((row) => String(row.interface)))].filter(isUp).sort()
  const reason = `other sites may depend on the tunnel ${formatShortList(names)}`
  return names.length > 0 ? [{ result: 'unknown', code: 'not-modeled', nodes: [hostname], reason }] : []
}

function assessVrrp(context: ImpactContext, hostname: string): ImpactFinding[] {
  const isLost = (name: string) =>
    context.failure.nodes.has(hostname) || areDown(context, listCarriers(context, hostname, name))
  const addresses = context.network
    .rowsIfKnown(vrrpTable, hostname)
    .filter((row) => row.state === 'master' && isLost(String(row.interface)))
    .flatMap((row) => toListItems(row.addresses))
  const reason = `VRRP needs a new master for ${formatShortList(addresses.sort())}`
  return addresses.length > 0 ? [{ result: 'reconvergence', code: 'gateway', nodes: [hostname], reason }] : []
}

/**
 * A node can be the gateway of hosts on other nodes. If it also has an anycast address, netq cannot tell
 * which of the two a host without an agent uses.
 */
function assessGateways(context: ImpactContext, hostname: string): ImpactFinding[] {
  const { network, failure } = context
  if (!failure.nodes.has(hostname)) return []
  const isVtep = network.rowsIfKnown(vxlanTable, hostname).length > 0
  const addresses = network
    .rowsIfKnown(addressTable, hostname)
    .filter((row) => !isLinkLocal(String(row.address)))
  const bySvi = Map.groupBy(addresses, (row) =>
    findSvi(context, { hostname, interface: String(row.interface) }),
  )
  const listTwins = (ip: string) =>
    network.findPortsByIp(ip).filter((port) => !failure.nodes.has(port.hostname))
  const sole = [...bySvi].flatMap(([svi, rows]) => {
    const ips = rows.map(toBareAddress)
    const own = ips.filter((ip) => listTwins(ip).length === 0)
    const twins = ips.flatMap(listTwins)
    if (!svi || own.length === 0) return []
    return (twins.length > 0 ? hasUnseenHosts(context, hostname, svi, twins) : isVtep) ? own : []
  })
  const reason = `no other node has the gateway address ${formatShortList(sole.sort())}`
  return sole.length > 0 ? [{ result: 'unknown', code: 'gateway', nodes: [hostname], reason }] : []
}

/** Returns the bridge, or its VLAN interface, that an address is on. */
function findSvi({ network }: ImpactContext, port: PortRef): TraceInterface | undefined {
  const links = getKnownLinks(network, port.hostname)
  const link = links.get(port.interface)
  const svi = link?.type === 'macvlan' ? links.get(link.parent ?? '') : link
  return (links.get(svi?.parent ?? '') ?? svi)?.type === 'bridge' ? svi : undefined
}

/** True if a node that stays up has a port in an SVI's segment that may lead to a host without an agent. */
function hasUnseenHosts(
  context: ImpactContext,
  hostname: string,
  svi: TraceInterface,
  twins: readonly PortRef[],
): boolean {
  const { network, snapshot, failure, endpoints } = context
  const listMembers = (node: string, upper: TraceInterface | undefined) =>
    [...getKnownLinks(network, node).values()].filter(
      (link) => upper && link.master && isBelow(network, node, link, upper),
    )
  const isMonitored = ({ peer }: Port) =>
    peer && (endpoints.routerNames.has(peer.hostname) || isEndHost(context, peer.hostname))
  const isOpen = (node: string, upper: TraceInterface | undefined) =>
    listMembers(node, upper).some(({ name, type, isUp }) => {
      const carriers = listCarriers(context, node, name)
      return isUp && type !== 'vxlan' && !(carriers.length > 0 && carriers.every(isMonitored))
    })
  const members = new Set<unknown>(listMembers(hostname, svi).map(({ name }) => name))
  const vnis = new Set<unknown>(
    network.rowsIfKnown(vxlanTable, hostname).flatMap((row) => (members.has(row.interface) ? row.vni : [])),
  )
  return snapshot.hostnames.some((node) => {
    if (failure.nodes.has(node)) return false
    const twin = twins.find((one) => one.hostname === node)
    if (twin) return isOpen(node, findSvi(context, twin))
    // A VTEP can bridge the segment without an address in it.
    const links = getKnownLinks(network, node)
    const row = network.rowsIfKnown(vxlanTable, node).find(({ vni }) => vnis.has(vni))
    return row !== undefined && isOpen(node, links.get(links.get(String(row.interface))?.master ?? ''))
  })
}
