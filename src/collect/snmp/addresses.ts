/** Interface addresses, from both tables of IP-MIB, and whether the device forwards. */

import { containsSubnet, type IpPrefix, isLinkLocal, parsePrefix } from '../../base/text/net/ip.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { forwardingTable } from '../../tables/l3/forwarding.ts'
import type { TableReading } from '../driver.ts'
import { DEFAULT_VRF, NOT_PROVIDED, toReading } from '../readings.ts'
import { createUnlistedInterface, type DeviceInterface, type InterfaceDirectory } from './interfaces.ts'
import {
  formatAddress,
  getHostLength,
  isIpv6,
  isLoopback,
  isUnspecified,
  parseLastInetAddress,
  toArcs,
  toPrefixLength,
} from './ip-indexes.ts'
import { type Columns, defineColumns, MIB_2, type MibReader, type Scalars } from './mib-reader.ts'
import { type MaybeValue, toInteger, toIpv4 } from './values.ts'

export const IP_SCALARS = { ipv4Forwarding: `${MIB_2}.4.1.0`, ipv6Forwarding: `${MIB_2}.4.25.0` } as const
type IpScalars = Scalars<typeof IP_SCALARS>

const OLD_COLUMNS = defineColumns(`${MIB_2}.4.20.1`, { ifIndex: 2, mask: 3 })
const OLD_INDEX_COLUMNS = defineColumns(`${MIB_2}.4.20.1`, { address: 1 })
const COLUMNS = defineColumns(`${MIB_2}.4.34.1`, { ifIndex: 3, type: 4, prefix: 5 })
/** IPV6-MIB is obsolete, but Junos has no other. Its index is the ifIndex and the address. */
const IPV6_COLUMNS = defineColumns(`${MIB_2}.55.1.8.1`, { length: 2 })
const PREFIX_TABLE = `${MIB_2}.4.32.1.`
const BROADCAST_TYPE = 3

export interface InterfaceAddress {
  readonly address: string
  readonly subnet: IpPrefix
  readonly owner: DeviceInterface
}

export interface DeviceAddresses {
  /** Without loopback addresses. */
  readonly list: readonly InterfaceAddress[]
  /** The interfaces of IP-MIB that are not those of IF-MIB, by their number. */
  readonly unlisted: ReadonlyMap<string, DeviceInterface>
  /** True if the device listed any address. */
  readonly isListed: boolean
  readonly leftOut: number
}

interface AddressEntry {
  readonly address: string | undefined
  readonly ifIndex: number | undefined
  readonly length: number | undefined
}

export async function readAddresses(mib: MibReader, directory: InterfaceDirectory): Promise<DeviceAddresses> {
  const entries = [...(await readOldEntries(mib)), ...parseEntries(await mib.walk(COLUMNS))]
  if (!entries.some(({ address, length }) => isIpv6(address ?? '') && length !== undefined))
    entries.push(...parseIpv6Entries(await mib.walkOptional(IPV6_COLUMNS)))
  return mergeEntries(entries, directory)
}

async function readOldEntries(mib: MibReader): Promise<AddressEntry[]> {
  const { ifIndex, mask } = await mib.walk(OLD_COLUMNS)
  const { address } = await mib.walkIndexColumns(OLD_INDEX_COLUMNS, ifIndex)
  // The loopback address reveals an agent that writes addresses in its processor's byte order.
  const isReversed = ifIndex.has('1.0.0.127') && !ifIndex.has('127.0.0.1')
  return [...ifIndex].map(([index, value]) => {
    // Some agents append an arc to tell equal addresses apart.
    const bytes = toArcs(index).slice(0, 4)
    return {
      address: formatAddress(isReversed ? bytes.reverse() : bytes) ?? toIpv4(address.get(index)),
      ifIndex: toInteger(value),
      length: toPrefixLength(toIpv4(mask.get(index))),
    }
  })
}

function parseEntries({ ifIndex, type, prefix }: Columns<typeof COLUMNS>): AddressEntry[] {
  return [...ifIndex].flatMap(([index, value]) => {
    const arcs = toArcs(index)
    // IronWare lists unset addresses under a random type.
    if (type.get(index) === BROADCAST_TYPE || arcs.slice(2).every((arc) => arc === 0)) return []
    const address = parseLastInetAddress(arcs, 0)
    return [{ address, ifIndex: toInteger(value), length: parsePrefixPointer(prefix.get(index)) }]
  })
}

/** The pointer names a row of the prefix table, whose index ends in the length. */
function parsePrefixPointer(pointer: MaybeValue): number | undefined {
  return typeof pointer === 'string' && pointer.startsWith(PREFIX_TABLE) ? toArcs(pointer).at(-1) : undefined
}

function parseIpv6Entries({ length }: Columns<typeof IPV6_COLUMNS>): AddressEntry[] {
  return [...length].map(([index, value]) => {
    const arcs = toArcs(index)
    return { address: formatAddress(arcs.slice(-16)), ifIndex: arcs[0], length: toInteger(value) }
  })
}

/** An address may be in several tables, and only some of them may have its length. */
function mergeEntries(entries: readonly AddressEntry[], { byIndex }: InterfaceDirectory): DeviceAddresses {
  const list: InterfaceAddress[] = []
  const unlisted = new Map<string, DeviceInterface>()
  let leftOut = 0
  const isFrontPort = (ifIndex: number | undefined) => byIndex.get(String(ifIndex))?.type === 'swp'
  // Such a table has the numbers of the operating system below the switch, and not those of IF-MIB.
  const isForeign = entries.some(({ address, ifIndex }) => address === '127.0.0.1' && isFrontPort(ifIndex))
  for (const group of Map.groupBy(entries, ({ address, ifIndex }) => `${address} ${ifIndex}`).values()) {
    const { address, ifIndex } = group[0]!
    if (address === undefined || ifIndex === undefined) {
      leftOut += group.length
      continue
    }
    if (isUnspecified(address) || isLoopback(address)) continue
    const listed = isForeign && isFrontPort(ifIndex) ? undefined : byIndex.get(String(ifIndex))
    const owner = listed ?? createUnlistedInterface(ifIndex)
    if (!listed) unlisted.set(owner.index, owner)
    const length =
      group.find((entry) => entry.length && entry.length <= getHostLength(address))?.length ??
      (isIpv6(address) && isLinkLocal(address) ? 64 : undefined)
    const subnet = length === undefined ? undefined : parsePrefix(`${address}/${length}`)
    if (subnet) list.push({ address, subnet, owner })
    else leftOut++
  }
  return { list, unlisted, isListed: entries.length > 0, leftOut }
}

/** Finds the device's address in the smallest connected network that contains `address`. */
export function findConnectedAddress(
  { list }: DeviceAddresses,
  address: string,
): InterfaceAddress | undefined {
  const host = isLinkLocal(address) && isIpv6(address) ? undefined : parsePrefix(address)
  const matches = host ? list.filter(({ subnet }) => containsSubnet(subnet, host)) : []
  return matches.sort((a, b) => b.subnet.length - a.subnet.length)[0]
}

/** A device that answers has an address, so one that lists none hides them. */
export function toAddressReading({ list, isListed, leftOut }: DeviceAddresses): TableReading {
  if (!isListed) return NOT_PROVIDED
  const rows = list.map(({ address, subnet, owner }) => ({
    address: `${address}/${subnet.length}`,
    interface: owner.name,
    vrf: DEFAULT_VRF,
  }))
  return toReading(addressTable, rows, leftOut)
}

const toFlag = (value: MaybeValue): boolean | null => (value === 1 ? true : value === 2 ? false : null)

/** IP-MIB has one setting for all interfaces. */
export function toForwardingReading(scalars: IpScalars, { byIndex }: InterfaceDirectory): TableReading {
  const ipv4Forwarding = toFlag(scalars.ipv4Forwarding)
  const ipv6Forwarding = toFlag(scalars.ipv6Forwarding)
  if (ipv4Forwarding === null || byIndex.size === 0) return NOT_PROVIDED
  const rows = [...byIndex.values()].map(({ name }) => ({ interface: name, ipv4Forwarding, ipv6Forwarding }))
  return toReading(forwardingTable, rows)
}
