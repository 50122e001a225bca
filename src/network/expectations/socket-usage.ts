/** What the agents' summaries of their sockets say. */

import { formatIp, isRoutable, parsePrefix } from '../../base/text/net/ip.ts'
import type { Row, StoredRow } from '../../tables/core/table.ts'
import { MAX_SOCKET_ROWS, socketTable } from '../../tables/host/socket.ts'
import { rulesetTable } from '../../tables/l3/ruleset.ts'
import { UNKNOWN_MARK } from '../filtering/marks.ts'
import { isVirtualService, listVirtualServices } from '../filtering/virtual-services.ts'
import { getIpVersion } from '../forwarding/packet.ts'
import type { FlowEndpoint } from '../graph/endpoints.ts'
import { IdentityCache } from '../memo/identity-cache.ts'
import type { NetworkState } from '../state/network-state.ts'
import { INTERNET_ADDRESSES } from './agentless-endpoints.ts'
import type { Baseline } from './baseline.ts'
import type { FlowKey } from './baseline-keys.ts'

/** Spread over the registries, so that no one ban or country filter has them all. No packet is sent. */
export const OUTSIDE_SAMPLES = {
  4: [INTERNET_ADDRESSES[4], '41.0.0.1', '80.0.0.1', '126.0.0.1', '177.0.0.1'],
  6: [INTERNET_ADDRESSES[6], '2400::1', '2800::1', '2a00::1', '2c0f::1'],
}

/** A host's steady use of a TCP port. */
export interface PortUse {
  readonly hostname: string
  readonly kind: FlowKey['kind']
  /** The host's own address. */
  readonly address: string
  readonly ip: string
  readonly port: number
}

const usesByRows = new IdentityCache<object, readonly PortUse[]>()

/** Leaves out the hosts whose summary is not current. */
export function listPortUses(snapshot: NetworkState): PortUse[] {
  snapshot.noteRead(socketTable, '')
  return [...snapshot.identifyHeldTable(socketTable).keys()].flatMap((hostname) => {
    const held = snapshot.identifyRows(socketTable, hostname)
    if (!held) return []
    return usesByRows.get(held, () =>
      snapshot
        .rows(socketTable, hostname)!
        .flatMap(toUses)
        .slice(0, 2 * MAX_SOCKET_ROWS),
    )
  })
}

function toUses({ hostname, row: { kind, address, peer, port } }: StoredRow): PortUse[] {
  if (kind !== 'connect' && kind !== 'outside') return []
  const target = parsePrefix(String(kind === 'connect' ? peer : address))
  const own = String(address)
  if (!target || !isRoutable(target) || target.version !== getIpVersion(own)) return []
  if (typeof port !== 'number' || !Number.isInteger(port) || port < 1 || port > 65_535) return []
  return [
    { hostname, kind: kind === 'connect' ? 'flow' : 'service', address: own, ip: formatIp(target), port },
  ]
}

/** Lists the addresses whose routes and neighbors the flows need. */
export function listFlowAddresses(snapshot: NetworkState, baseline: Baseline): Set<string> {
  const ips = new Set<string>()
  // Only the test of the flows runs again when sockets change.
  const uses = listPortUses(snapshot.unobserved)
  for (const { address, ip } of uses) ips.add(address).add(ip)
  for (const [{ ip }, { sources, address = ip }] of [...baseline.list('flow'), ...baseline.list('service')]) {
    ips.add(ip).add(address)
    for (const source of sources) if (typeof source !== 'string' && 'ip' in source) ips.add(source.ip)
  }
  const hasServices = baseline.list('service').length > 0 || uses.some(({ kind }) => kind === 'service')
  for (const ip of hasServices ? Object.values(OUTSIDE_SAMPLES).flat() : []) ips.add(ip)
  return ips
}

/** Returns undefined unless the node reports all its listening ports, and for a service of IPVS. */
export function isListening(
  snapshot: NetworkState,
  { hostname, ip }: FlowEndpoint,
  port: number,
): boolean | undefined {
  const listRows = (kind: string) => snapshot.findRows(socketTable, hostname, 'kind', kind)
  const isIpv4 = getIpVersion(ip) === 4
  const takesAddress = ({ address, peer }: Row) =>
    address === ip || (isIpv4 && address === '0.0.0.0') || (address === '::' && !(isIpv4 && peer === '::'))
  if (listRows('listen').some(({ row }) => row.port === port && takesAddress(row))) return true
  const ipvs = snapshot.findRows(rulesetTable, hostname, 'kind', 'ipvs').map(({ row }) => row)
  const end = { protocol: 'tcp', ip, port, mark: UNKNOWN_MARK } as const
  return listRows('complete').length > 0 && !isVirtualService(listVirtualServices(ipvs), end)
    ? false
    : undefined
}

/** Lists the nodes that have more ports in use than their summary holds. */
export const listTruncatedHosts = (snapshot: NetworkState): string[] =>
  [...snapshot.identifyHeldTable(socketTable).keys()].filter(
    (hostname) => snapshot.findRows(socketTable, hostname, 'kind', 'truncated').length > 0,
  )
