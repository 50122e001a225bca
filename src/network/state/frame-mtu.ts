import { osTable } from '../../tables/host/inventory.ts'
import type { NetworkState } from './network-state.ts'

/** These report the size of the IP packet, or their driver removes the headers. */
const PACKET_MTU_SYSTEMS: readonly unknown[] = [
  'EOS',
  'NX-OS',
  'IOS',
  'IOS XE',
  'IOS XR',
  'ASA',
  'Junos',
  'SR OS',
]
const ETHERNET_MTU = 1500
/** Dell's OS9 reports 1554 for packets of 1500 bytes. */
const MAX_HEADER_BYTES = 54

/**
 * True if two MTUs differ, but may mean the same. By SNMP, many makes report the size of the frame, with
 * its header, tags and checksum.
 */
export function mayDifferByHeaders(
  snapshot: NetworkState,
  hostnames: readonly [string, string],
  [first, second]: readonly [unknown, unknown],
): boolean {
  if (typeof first !== 'number' || typeof second !== 'number' || first === second) return false
  if (Math.min(first, second) < ETHERNET_MTU || Math.abs(first - second) > MAX_HEADER_BYTES) return false
  const larger = hostnames[first > second ? 0 : 1]
  return (
    snapshot.isPolled(larger, 'snmp') &&
    snapshot.findLink(larger, 'lo')?.type !== 'loopback' &&
    !PACKET_MTU_SYSTEMS.includes(snapshot.rows(osTable, larger)?.[0]?.row.name)
  )
}
