/** BGP sessions. BGP4-MIB has only IPv4 peers, so a vendor's table is preferred. */

import { BGP_STATE_SHUT_DOWN, bgpTable } from '../../tables/routing/bgp.ts'
import type { TableReading } from '../driver.ts'
import { DEFAULT_VRF, NOT_PROVIDED, toReading } from '../readings.ts'
import { formatAddress, isUnspecified, parseLastInetAddress, toArcs } from './ip-indexes.ts'
import { defineColumns, ENTERPRISES, MIB_2, type MibReader } from './mib-reader.ts'
import type { SnmpColumn } from './reader.ts'
import { type SystemInfo, VENDORS } from './system.ts'
import { type MaybeValue, toBytes, toInteger, toUnsigned } from './values.ts'

const SCALARS = { localAs: `${MIB_2}.15.2.0` } as const

type PeerColumns<Column> = Readonly<
  Record<'state' | 'admin' | 'remoteAs', Column> & Partial<Record<'localAs' | 'address', Column>>
>

interface PeerTable {
  readonly columns: PeerColumns<string>
  /** The instance of the default VRF, if the index starts with one. */
  readonly defaultInstance?: number
  parseAddress(arcs: readonly number[], address: MaybeValue): string | undefined
}

const STANDARD_TABLE: PeerTable = {
  columns: defineColumns(`${MIB_2}.15.3.1`, { state: 2, admin: 3, remoteAs: 9 }),
  parseAddress: formatAddress,
}

/** Arista and FRR implement the same draft of a second version of the MIB. */
const defineDraftTable = (entry: string): PeerTable => ({
  columns: defineColumns(entry, { localAs: 7, remoteAs: 10, admin: 12, state: 13 }),
  defaultInstance: 1,
  parseAddress: (arcs) => parseLastInetAddress(arcs, 1),
})
const FRR_TABLE = defineDraftTable('1.3.6.1.3.5.1.1.2.1')

const VENDOR_TABLES: Readonly<Record<number, PeerTable>> = {
  [VENDORS.arista]: defineDraftTable(`${ENTERPRISES}.30065.4.1.1.2.1`),
  [VENDORS.cisco]: {
    columns: defineColumns(`${ENTERPRISES}.9.9.187.1.2.5.1`, {
      state: 3,
      admin: 4,
      localAs: 8,
      remoteAs: 11,
    }),
    parseAddress: (arcs) => parseLastInetAddress(arcs, 0),
  },
  [VENDORS.juniper]: {
    columns: defineColumns(`${ENTERPRISES}.2636.5.1.1.2.1.1.1`, {
      ...{ state: 2, admin: 3 },
      ...{ localAs: 9, address: 11, remoteAs: 13 },
    }),
    defaultInstance: 0,
    parseAddress: (_, address) => formatAddress([...(toBytes(address)?.subarray(0, 16) ?? [])]),
  },
}

const [ESTABLISHED, ADMIN_STOP] = [6, 1]
/** Stands in for a 4-byte AS number where only two bytes fit. */
const AS_TRANS = 23_456

export async function readBgp(mib: MibReader, system: SystemInfo): Promise<TableReading> {
  const { localAs } = await mib.get(SCALARS)
  const reading = await readPeers(mib, system, localAs)
  if (localAs !== undefined) await mib.confirm(SCALARS.localAs)
  return reading
}

async function readPeers(mib: MibReader, system: SystemInfo, localAs: MaybeValue): Promise<TableReading> {
  const vendorTable = VENDOR_TABLES[system.vendor ?? 0]
  for (const table of [vendorTable ?? FRR_TABLE, STANDARD_TABLE]) {
    // Where BGP runs, a skipped walk could hide the first session.
    const isLikely = Boolean(localAs) && table !== FRR_TABLE
    const columns = await (isLikely ? mib.walk(table.columns) : mib.walkOptional(table.columns))
    if (columns.state.size > 0) return parsePeers(table, columns as PeerColumns<SnmpColumn>, localAs)
  }
  return localAs === undefined ? NOT_PROVIDED : toReading(bgpTable, [])
}

function toAsn(value: MaybeValue): number | undefined {
  const asn = toUnsigned(value)
  return asn === 0 || asn === AS_TRANS ? undefined : asn
}

function parsePeers(table: PeerTable, columns: PeerColumns<SnmpColumn>, localAs: MaybeValue): TableReading {
  let leftOut = 0
  const rows = [...columns.state].flatMap(([index, value]) => {
    const arcs = toArcs(index)
    const peerName = table.parseAddress(arcs, columns.address?.get(index))
    const state = toInteger(value)
    if (peerName === undefined || state === undefined) leftOut++
    // Some agents list a peer that has no IPv4 address as 0.0.0.0.
    if (peerName === undefined || state === undefined || isUnspecified(peerName)) return []
    const isDefault = table.defaultInstance === undefined || arcs[0] === table.defaultInstance
    const isShutDown = columns.admin.get(index) === ADMIN_STOP
    return {
      // The tables do not name the VRF.
      vrf: isDefault ? DEFAULT_VRF : `instance-${arcs[0]}`,
      peerName,
      asn: toAsn(columns.localAs?.get(index)) ?? toAsn(localAs),
      peerAsn: toAsn(columns.remoteAs.get(index)),
      state: state === ESTABLISHED ? 'established' : isShutDown ? BGP_STATE_SHUT_DOWN : 'failed',
    }
  })
  return toReading(bgpTable, rows, leftOut)
}
