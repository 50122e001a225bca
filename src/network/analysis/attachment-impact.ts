import { toListItems } from '../../tables/core/table.ts'
import { clagTable } from '../../tables/l2/clag.ts'
import { vxlanTable } from '../../tables/l2/vxlan.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { tunnelTable } from '../../tables/l3/tunnel.ts'
import { wireguardTable } from '../../tables/l3/wireguard.ts'
import { vrrpTable } from '../../tables/routing/vrrp.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { formatShortList } from '../../text/format/short-list.ts'
import { isLinkLocal } from '../../text/net/ip.ts'
import { toBareAddress } from '../expectations/routing-ports.ts'
import type { ImpactFinding } from './failure.ts'
import type { ImpactContext } from './impact-context.ts'
import { carriesData, formatPort, type Port } from './port-map.ts'

/** Assesses what depends on the failed ports and nodes, and has no route or agent to show it. */
export function assessAttachments(context: ImpactContext): ImpactFinding[] {
  const { failure, findIsland } = context
  const byHost = Map.groupBy(failure.ports, ({ hostname }) => hostname)
  return [...failure.nodes.union(byHost)].flatMap((hostname): ImpactFinding[] => {
    const ports = byHost.get(hostname) ?? []
    if (!failure.nodes.has(hostname) && ports.some(carriesData) && findIsland(hostname).size === 1)
      return [{ result: 'cut', code: 'no-cabling', nodes: [hostname], reason: 'no cabling is left' }]
    return [
      ...assessUnmonitored(context, hostname, ports),
      ...ports.flatMap((port) => assessBridging(context, port)),
      ...assessMlag(context, hostname),
      ...assessTunnelHub(context, hostname),
      ...assessVrrp(context, hostname),
      ...assessOverlayGateways(context, hostname),
    ]
  })
}

const keepsBundle = ({ ports, failure }: ImpactContext, port: Port) =>
  ports.listBundle(port).some((member) => !failure.ports.has(member))

/** True if a node passes on no packets but its own. */
function isEndHost({ ports, endpoints, network }: ImpactContext, hostname: string): boolean {
  const isPlain = ({ isBridged, bundle }: Port) =>
    !isBridged && network.settings.get(hostname, bundle).ipv4Forwarding !== true
  return !endpoints.routerNames.has(hostname) && ports.list(hostname).filter(carriesData).every(isPlain)
}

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

/** A VTEP can be the gateway of hosts on other VTEPs, unless those have an anycast address with it. */
function assessOverlayGateways({ network, failure }: ImpactContext, hostname: string): ImpactFinding[] {
  if (!failure.nodes.has(hostname) || network.rowsIfKnown(vxlanTable, hostname).length === 0) return []
  const links = network.links(hostname)
  const addresses = network
    .rowsIfKnown(addressTable, hostname)
    .filter((row) => !isLinkLocal(String(row.address)))
  const bySvi = Map.groupBy(addresses, (row) => {
    const link = links.get(String(row.interface))
    return link?.type === 'macvlan' ? links.get(link.parent ?? '') : link
  })
  const isShared = (ip: string) => network.findPortsByIp(ip).some((port) => !failure.nodes.has(port.hostname))
  const sole = [...bySvi].flatMap(([svi, rows]) => {
    const isSvi = (links.get(svi?.parent ?? '') ?? svi)?.type === 'bridge'
    return isSvi && !rows.map(toBareAddress).some(isShared) ? rows.map(toBareAddress) : []
  })
  const reason = `no other node has the gateway address ${formatShortList(sole.sort())}`
  return sole.length > 0 ? [{ result: 'unknown', code: 'gateway', nodes: [hostname], reason }] : []
}
