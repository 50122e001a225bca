/** Addresses, and the other layer 3 settings of interfaces. */

import { containsSubnet, isLinkLocal, parsePrefix } from '../../base/text/net/ip.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { forwardingTable } from '../../tables/l3/forwarding.ts'
import { linkDetailsTable } from '../../tables/link/link-details.ts'
import { findSections, findSetting, listSettings } from '../vendors/config.ts'
import { buildRows, toSortedSet } from '../vendors/rows.ts'
import {
  getAt,
  requireObject,
  toEntries,
  toInteger,
  toIp,
  toList,
  toMac,
  toObject,
  toText,
} from '../vendors/values.ts'
import type { ParsedRows } from '../vendors/vendor.ts'
import type { EosOutputs } from './commands.ts'
import { parseConfig } from './config.ts'
import { type EosInterface, parseInterfaces, toInterfaceName } from './interfaces.ts'

interface InterfaceAddress {
  readonly ip: string
  /** Undefined if the entry is malformed. */
  readonly length: number | undefined
  readonly isAnycast: boolean
}

/** `0.0.0.0/0` stands for no address. */
function toAddress(entry: unknown, isAnycast: boolean): InterfaceAddress[] {
  const { address, maskLen, subnet } = toObject(entry)
  const ip = toIp(address)
  return ip ? [{ ip, length: toInteger(maskLen ?? toText(subnet)?.split('/')[1]), isAnycast }] : []
}

export function listAddresses({ fields, config }: EosInterface): InterfaceAddress[] {
  const ipv4 = toList(fields.interfaceAddress).flatMap((entry) =>
    ['primaryIp', 'secondaryIpsOrderedList', 'virtualIp', 'virtualSecondaryIpsOrderedList'].flatMap((key) =>
      toList(getAt(entry, key)).flatMap((one) => toAddress(one, key.startsWith('virtual'))),
    ),
  )
  const { linkLocalIp6, globalUnicastIp6s, globalAddressesAreVirtual } = toObject(fields.interfaceAddressIp6)
  const own = [
    ...ipv4,
    ...toAddress(linkLocalIp6, false),
    ...toList(globalUnicastIp6s).flatMap((one) => toAddress(one, globalAddressesAreVirtual === true)),
  ]
  // A VARP address is only in the configuration, and usually has the length of the interface's own.
  const shared = listSettings(config, /^ip(?:v6)? virtual-router address (\S+)$/).flatMap((text) => {
    const [address = '', length] = text.split('/')
    const host = parsePrefix(address)
    const subnets = own.flatMap((one) => parsePrefix(`${one.ip}/${one.length}`) ?? [])
    const subnet = host && subnets.find((one) => containsSubnet(one, host))
    return toAddress({ address, maskLen: length ?? (subnet ?? host)?.length }, true)
  })
  return [...own, ...shared]
}

/** A management port does not count, because it carries no transit traffic. */
export const routesIpv6 = (item: EosInterface): boolean =>
  item.type !== 'eth' && listAddresses(item).some(({ ip }) => ip.includes(':') && !isLinkLocal(ip))

export function parseAddresses(outputs: EosOutputs): ParsedRows {
  const { items, leftOut } = parseInterfaces(outputs)
  const entries = items.flatMap((item) => listAddresses(item).map((address) => ({ ...address, item })))
  const toRow = ({ ip, length, item }: (typeof entries)[number]) => {
    if (!parsePrefix(`${ip}/${length}`)) throw new Error('no prefix length')
    return { address: `${ip}/${length}`, interface: item.name, vrf: item.vrf }
  }
  return buildRows(addressTable, entries, toRow, leftOut)
}

/** Routing is enabled for a whole VRF. */
export function parseForwarding(outputs: EosOutputs): ParsedRows | undefined {
  const vrfs = requireObject(outputs.vrfs, 'vrfs')
  // Older releases omit the default VRF.
  if (!vrfs.default) return undefined
  return buildRows(forwardingTable, parseInterfaces(outputs).items, ({ name, vrf = '' }) => {
    const isRouting = (family: string) => {
      const state = toText(getAt(vrfs, vrf, 'protocols', family, 'routingState'))
      return state === undefined ? null : state === 'up'
    }
    const ipv4Forwarding = isRouting('ipv4')
    const ipv6Forwarding = isRouting('ipv6')
    return { interface: name, ipv4Forwarding, ipv6Forwarding }
  })
}

export function parseLinkDetails(outputs: EosOutputs): ParsedRows {
  const { virtualMac, virtualMacs } = toObject(outputs.virtualRouter)
  const anycastMac =
    toMac(virtualMac ?? getAt(toList(virtualMacs)[0], 'macAddress')) ??
    toMac(findSetting(parseConfig(outputs.config), /^ip virtual-router mac-address (\S+)$/))
  const mlagIds = new Map(
    toEntries(getAt(outputs.mlagInterfaces, 'interfaces')).map(([id, entry]) => [
      toInterfaceName(getAt(entry, 'localInterface')),
      id,
    ]),
  )
  const [mlag] = findSections(parseConfig(outputs.config), /^(mlag) configuration$/).values()
  const peering = findSetting(mlag, /^local-interface (\S+)$/)
  return buildRows(linkDetailsTable, parseInterfaces(outputs).items, (item) => {
    const anycastAddresses = toSortedSet(listAddresses(item).flatMap((one) => (one.isAnycast ? one.ip : [])))
    const mlagId = toInteger(mlagIds.get(item.name) ?? findSetting(item.config, /^mlag (\d+)$/))
    const listAcls = (pattern: RegExp) =>
      toSortedSet(listSettings(item.config, pattern)).join(', ') || undefined
    const aclIn = listAcls(/^(?:ip|ipv6|mac) access-group (\S+) in$/)
    const aclOut = listAcls(/^(?:ip|ipv6|mac) access-group (\S+) out$/)
    const isGateway = anycastAddresses.length > 0
    const mlagPeering = item.name === peering || undefined
    if (!isGateway && mlagId === undefined && !aclIn && !aclOut && !mlagPeering) return []
    return {
      interface: item.name,
      mlagId,
      anycastAddresses,
      anycastMac: isGateway ? anycastMac : null,
      aclIn,
      aclOut,
      mlagPeering,
    }
  })
}
