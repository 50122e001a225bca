/**
 * The ports that lead to hosts without an agent. The baseline keeps a port's host for as long as the port is
 * down, which outlasts the host's paths and its ARP and FDB entries.
 */

import type { Row } from '../../tables/core/table.ts'
import { isBondType, isCabledPort } from '../../tables/link/link.ts'
import { formatPort, type PortRef } from '../cabling/ports.ts'
import { memoizeByIdentity } from '../memo/identity-cache.ts'
import type { NetworkState } from '../state/network-state.ts'
import type { Baseline } from './baseline.ts'
import { type DestinationKey, toTransientKey } from './baseline-keys.ts'

export type PortHost = DestinationKey<'port'>

/** The types that a polled device gives to the interfaces of its containers and VMs. */
const UNTYPED_LINKS: readonly unknown[] = [null, 'other', 'virtual']

/** Returns the port whose carrier a host on this interface depends on. A bridge or an SVI has none. */
export function findHostPort(
  snapshot: NetworkState,
  { hostname, interface: name }: PortRef,
): Row | undefined {
  const link = snapshot.findLink(hostname, name)
  const port = link && (snapshot.findLink(hostname, link.parent ?? '') ?? link)
  const isPolledGuest = snapshot.isPolled(hostname) && UNTYPED_LINKS.includes(port?.type ?? null)
  return port && (isCabledPort(port) || isPolledGuest) ? port : undefined
}

/** By `formatPort`. A host has an entry for each of its addresses. */
export const groupHostsByPort = memoizeByIdentity(
  (baseline: Baseline): ReadonlyMap<string, readonly PortHost[]> =>
    Map.groupBy(
      baseline.list('port').map(([key]) => key),
      formatPort,
    ),
)

/** Returns the host of a port, unless it has several, as behind a switch. */
export function findOnlyHost(baseline: Baseline, port: PortRef): PortHost | undefined {
  const hosts = groupHostsByPort(baseline).get(formatPort(port)) ?? []
  return hosts.every(({ mac }) => mac === hosts[0]!.mac) ? hosts[0] : undefined
}

/** Returns why a port may lose its carrier without a failure, if it may. */
export function findAbsenceExcuse(baseline: Baseline, port: PortRef): 'transient' | 'vacant' | undefined {
  const host = findOnlyHost(baseline, port)
  if (host) return baseline.expectations.has(toTransientKey(host)) ? 'transient' : undefined
  return listVacantPorts(baseline).has(formatPort(port)) ? 'vacant' : undefined
}

/** Like `findAbsenceExcuse`, but a member of a bond has its excuse while the whole bond is down. */
export function findLinkExcuse(snapshot: NetworkState, baseline: Baseline, hostname: string, link: Row) {
  const master = snapshot.findLink(hostname, link.master)
  const port = master && isBondType(master.type) && master.state !== 'up' ? master : link
  return findAbsenceExcuse(baseline, { hostname, interface: String(port.interface) })
}

const listVacantPorts = memoizeByIdentity(
  (baseline: Baseline) => new Set(baseline.list('vacant').map(([key]) => formatPort(key))),
)

/** Lists the addresses of which every port is physical and known to be down, once for each port. */
export function listLostHosts(snapshot: NetworkState, baseline: Baseline): PortHost[] {
  const isDown = ({ hostname, interface: name }: PortHost) => {
    const link = snapshot.findLink(hostname, name)
    return link !== undefined && isCabledPort(link) && link.state !== 'up'
  }
  const hosts = baseline.list('port').map(([key]) => key)
  return [...Map.groupBy(hosts, ({ vrf, ip }) => `${vrf} ${ip}`).values()].flatMap((ports) =>
    ports.every(isDown) ? ports : [],
  )
}
