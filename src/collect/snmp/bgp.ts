/** BGP sessions. BGP4-MIB has only IPv4 peers, so a vendor's table is preferred. */

import { isIP } from 'node:net'
import { formatIp, parsePrefix } from '../../base/text/net/ip.ts'
import type { BgpSource } from '../../settings/devices/profile.ts'
import { BGP_STATE_SHUT_DOWN, bgpTable } from '../../tables/routing/bgp.ts'
import type { TableReading } from '../driver.ts'
import { DEFAULT_VRF, NOT_PROVIDED, toReading } from '../readings.ts'
import { formatAddress, isUnspecified, parseLastInetAddress, toArcs } from './ip-indexes.ts'
import { defineColumns, MIB_2, type MibReader } from './mib-reader.ts'
import { FRR_TABLE } from './profiles/standard.ts'
import type { SnmpColumn } from './reader.ts'
import { type MaybeValue, toBytes, toInteger, toText, toUnsigned } from './values.ts'

const SCALARS = { localAs: `${MIB_2}.15.2.0` } as const

const STANDARD_TABLE: BgpSource = {
  columns: defineColumns(`${MIB_2}.15.3.1`, { state: 2, admin: 3, remote_as: 9 }),
  last_error: [`${MIB_2}.15.3.1.14`],
}

type PeerColumns = Readonly<Partial<Record<keyof BgpSource['columns'], SnmpColumn>>>

const ESTABLISHED = 6
const ADMIN_STOP = 1
/** Cease, with the subcode Maximum Number of Prefixes Reached. */
const PREFIX_LIMIT_ERROR = '6,1'
/** Stands in for a 4-byte AS number where only two bytes fit. */
const AS_TRANS = 23_456

export async function readBgp(mib: MibReader, tables: readonly BgpSource[]): Promise<TableReading> {
  const { localAs } = await mib.get(SCALARS)
  const reading = await readPeers(mib, tables, localAs)
  if (localAs !== undefined) await mib.confirm(SCALARS.localAs)
  return reading
}

async function readPeers(
  mib: MibReader,
  tables: readonly BgpSource[],
  localAs: MaybeValue,
): Promise<TableReading> {
  for (const table of [...(tables.length > 0 ? tables : [FRR_TABLE]), STANDARD_TABLE]) {
    // Where BGP runs, a skipped walk could hide the first session.
    const isLikely = Boolean(localAs) && table !== FRR_TABLE
    const columns = await (isLikely ? mib.walk(table.columns) : mib.walkOptional(table.columns))
    if (columns.state.size > 0)
      return parsePeers(table, columns, localAs, await readOverflowed(mib, table, columns))
  }
  return localAs === undefined ? NOT_PROVIDED : toReading(bgpTable, [])
}

/** Returns the indexes of the peers that are stopped because of the prefix limit, and not by an operator. */
async function readOverflowed(
  mib: MibReader,
  { last_error: errors = [] }: BgpSource,
  { admin }: PeerColumns,
): Promise<ReadonlySet<string>> {
  const stopped = [...(admin ?? [])].flatMap(([index, value]) => (value === ADMIN_STOP ? index : []))
  const values = await mib.getMany(stopped.flatMap((index) => errors.map((column) => `${column}.${index}`)))
  const listCodes = (i: number) =>
    values
      .slice(i * errors.length, (i + 1) * errors.length)
      .flatMap((value) => toInteger(value) ?? [...(toBytes(value) ?? [])])
  return new Set(stopped.filter((_, i) => listCodes(i).join() === PREFIX_LIMIT_ERROR))
}

function toAsn(value: MaybeValue): number | undefined {
  const asn = toUnsigned(value)
  return asn === 0 || asn === AS_TRANS ? undefined : asn
}

/** The address is a column of bytes or text, or it ends the index, with or without its type. */
function parsePeerAddress(arcs: readonly number[], value: MaybeValue): string | undefined {
  const text = typeof value === 'string' ? value : (toText(value) ?? '')
  if (isIP(text)) return formatIp(parsePrefix(text.split('%')[0]!)!)
  if (value !== undefined) return formatAddress([...(toBytes(value)?.subarray(0, 16) ?? [])])
  return arcs.length === 4 ? formatAddress(arcs) : parseLastInetAddress(arcs, 0)
}

function parsePeers(
  table: BgpSource,
  columns: PeerColumns,
  localAs: MaybeValue,
  overflowed: ReadonlySet<string>,
): TableReading {
  let leftOut = 0
  const rows = [...columns.state!].flatMap(([index, value]) => {
    const arcs = toArcs(index)
    const address = parsePeerAddress(
      arcs.slice(table.default_instance === undefined ? 0 : 1),
      columns.address?.get(index),
    )
    const isUnnumbered = address === undefined || /^(fe80:|0\.|::$)/.test(address)
    const peerName = (isUnnumbered && toText(columns.interface?.get(index))) || address
    const state = toInteger(value)
    if (peerName === undefined || state === undefined) leftOut++
    // Some agents list a peer that has no IPv4 address as 0.0.0.0.
    if (peerName === undefined || state === undefined || isUnspecified(peerName)) return []
    const isDefault = table.default_instance === undefined || arcs[0] === table.default_instance
    const isShutDown = columns.admin?.get(index) === ADMIN_STOP && !overflowed.has(index)
    return {
      vrf: isDefault ? DEFAULT_VRF : toText(columns.vrf?.get(index)) || `instance-${arcs[0]}`,
      peerName,
      asn: toAsn(columns.local_as?.get(index)) ?? toAsn(localAs),
      peerAsn: toAsn(columns.remote_as?.get(index)),
      state: state === ESTABLISHED ? 'established' : isShutDown ? BGP_STATE_SHUT_DOWN : 'failed',
      ...(overflowed.has(index) && { reason: 'the prefix limit was exceeded' }),
    }
  })
  // Huawei has a row for each address family of a session, also for one that was not negotiated.
  const sessions = [...Map.groupBy(rows, ({ vrf, peerName }) => `${vrf} ${peerName}`).values()]
  return toReading(
    bgpTable,
    sessions.map((all) => (table.columns.vrf && all.find(({ state }) => state === 'established')) || all[0]!),
    leftOut,
  )
}
