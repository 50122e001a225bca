/** What the links of a polled device reveal about it. */

import { type StoredRow, toListItems } from '../../tables/core/table.ts'
import { isBondType, linkTable } from '../../tables/link/link.ts'
import type { NetworkState } from './network-state.ts'

type NodePort = Readonly<Record<'hostname' | 'interface', string>>

/** A node's own addresses are on `lo` or, if it is polled, on any loopback but Junos's internal ones. */
export function isNodeLoopback(snapshot: NetworkState, hostname: string, name: string): boolean {
  if (name === 'lo' || !snapshot.isPolled(hostname)) return name === 'lo'
  return snapshot.findLink(hostname, name)?.type === 'loopback' && !/\.1638\d$/.test(name)
}

/**
 * True if a device's port may belong to a bond whose members the device does not report, because the other
 * end of its cable is in a bond. The port's own settings then mean nothing.
 */
export function mayBeHiddenMember(snapshot: NetworkState, port: NodePort, peer: NodePort): boolean {
  const isMember = ({ hostname, interface: name }: NodePort) =>
    isBondType(snapshot.findLink(hostname, snapshot.findLink(hostname, name)?.master)?.type)
  return (
    snapshot.isPolled(port.hostname) &&
    !isMember(port) &&
    isMember(peer) &&
    snapshot
      .findRows(linkTable, port.hostname, 'type', 'bond')
      .some(({ row }) => row.state === 'up' && toListItems(row.members).length === 0)
  )
}

/** True for a polled Linux host, whose snmpd shows only one next hop of each route. */
export const mayHideNextHops = (snapshot: NetworkState, hostname: string): boolean =>
  snapshot.isPolled(hostname) && snapshot.findLink(hostname, 'lo')?.type === 'loopback'

/** Returns the interface that routes the untagged frames of a port, if that is a unit of it, as in Junos. */
export function findUntaggedUnit(
  snapshot: NetworkState,
  hostname: string,
  port: unknown,
): string | undefined {
  const unit = snapshot.isPolled(hostname) ? snapshot.findLink(hostname, `${port}.0`) : undefined
  const isUntagged = unit?.type === 'vlan' && unit.parent === port && toListItems(unit.vlans).length === 0
  return isUntagged ? `${port}.0` : undefined
}

/**
 * True for a neighbor that was heard by a protocol such as CDP, which lacks LLDP's IDs. Other switches may be
 * between the two, and the peer may not report it.
 */
export const isFromOtherProtocol = (
  snapshot: NetworkState,
  { hostname, row }: Pick<StoredRow, 'hostname' | 'row'>,
): boolean => row.peerChassisId === null && row.peerPortId === null && snapshot.isPolled(hostname, 'snmp')
