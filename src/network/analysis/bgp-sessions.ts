import { isLinkLocal, parsePrefix } from '../../base/text/net/ip.ts'
import { type Row, type Table, toListItems } from '../../tables/core/table.ts'
import { bgpDetailsTable, bgpPrefixesTable, bgpTable } from '../../tables/routing/bgp.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { memoizeByHost } from '../state/host-memo.ts'
import type { NetworkState } from '../state/network-state.ts'
import type { PortMap } from './port-map.ts'

export const EVPN_FAMILY = 'l2VpnEvpn'

/** One end of an established session. */
export interface BgpSession {
  readonly hostname: string
  readonly vrf: string
  readonly peerName: string
  readonly advertisedName: string
  /** Undefined for an unnumbered session, whose `peerName` is an interface. */
  readonly peerIp: string | undefined
  readonly isInternal: boolean
  /** The address families that both ends have activated. */
  readonly families: readonly string[]
}

const findSessionRow = (snapshot: NetworkState, table: Table, hostname: string, { vrf, peerName }: Row) =>
  snapshot.findRows(table, hostname, 'peerName', peerName).find(({ row }) => row.vrf === vrf)?.row

export const listSessions = memoizeByHost(
  [bgpTable, bgpDetailsTable],
  (snapshot, hostname): readonly BgpSession[] =>
    snapshot.findRows(bgpTable, hostname, 'state', 'established').map(({ row }) => {
      const details = findSessionRow(snapshot, bgpDetailsTable, hostname, row)
      const received = new Set(toListItems(details?.receivedFamilies))
      const families = toListItems(details?.sentFamilies).filter((family) => received.has(family))
      return {
        hostname,
        vrf: String(row.vrf),
        peerName: String(row.peerName),
        advertisedName: String(row.peerHostname ?? ''),
        peerIp: [row.peerName, details?.peerAddress]
          .map(String)
          .find((ip) => parsePrefix(ip) && !isLinkLocal(ip)),
        isInternal: row.asn === row.peerAsn,
        families: families.length > 0 ? families : ['ipv4Unicast'],
      }
    }),
)

/** Returns the hostname of the peer or, if it has no agent, another name for it. */
export function findSessionPeer(network: ForwardingView, ports: PortMap, session: BgpSession): string {
  const { hostname, advertisedName, peerIp, peerName } = session
  const owners = peerIp === undefined ? [] : network.findPortsByIp(peerIp)
  // A device's unnumbered ports repeat the address of its loopback.
  const isOnOneDevice =
    owners.length > 1 &&
    owners.every((one) => one.hostname === owners[0]!.hostname && network.isPolled(one.hostname))
  return (
    (owners.length === 1 || isOnOneDevice ? owners[0]!.hostname : network.resolveHost(advertisedName)) ??
    ports.find({ hostname, interface: peerName })[0]?.peer?.hostname ??
    peerIp ??
    `${hostname}:${peerName}`
  )
}

/** Leaves out the families of which the peer is known to send nothing, as when it is drained. */
export function listSuppliedFamilies(snapshot: NetworkState, session: BgpSession): readonly string[] {
  const { hostname, vrf, peerName, families } = session
  const counts = new Set(
    toListItems(findSessionRow(snapshot, bgpPrefixesTable, hostname, { vrf, peerName })?.prefixes),
  )
  return families.filter((family) => !counts.has(`${family}: 0`))
}
