/** Addresses, and the other layer 3 settings of interfaces. */

import { isLinkLocal, parsePrefix } from '../../base/text/net/ip.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { forwardingTable } from '../../tables/l3/forwarding.ts'
import { linkDetailsTable } from '../../tables/link/link-details.ts'
import { findSetting, listSettings } from '../vendors/config.ts'
import { buildRows, toSortedSet } from '../vendors/rows.ts'
import { type Fields, requireValue, toInteger, toIp, toList, toMac, toText } from '../vendors/values.ts'
import type { ParsedRows } from '../vendors/vendor.ts'
import { parseVlanList } from '../vendors/vlans.ts'
import type { NxosOutputs } from './commands.ts'
import { parseConfig } from './config.ts'
import { listIpInterfaces, type NxosInterface, parseInterfaces } from './interfaces.ts'
import { listRows, requireRows, toInterfaceName } from './output.ts'
import { createVlanLookup } from './switching.ts'

interface InterfaceAddress {
  readonly name: string | undefined
  readonly vrf: string | undefined
  /** Undefined if the entry is malformed, as is `length`. */
  readonly ip: string | undefined
  readonly length: number | undefined
}

type Address = readonly [ip: unknown, length: unknown]

const LINK_LOCAL_LENGTH = 64

/** Secondary addresses have numbered keys, such as `prefix1`. */
const listIpv4 = (fields: Fields): Address[] =>
  [fields, ...listRows(fields, 'secondary_address')].flatMap((row) =>
    Object.keys(row)
      .filter((key) => /^prefix\d*$/.test(key))
      .map((key) => [row[key], row[key.replace('prefix', 'masklen')]] as const),
  )

function listIpv6(fields: Fields): Address[] {
  const texts = [
    ...[fields, ...listRows(fields, 'addr')].map((row) => row.addr),
    ...listRows(fields, 'sec_addr').map((row) => row['sec-prefix']),
    fields['linklocal-addr'],
  ]
  return texts.flatMap(toList).map((text) => {
    const [ip = '', length] = toText(text)?.split('/') ?? []
    return [ip, length ?? (isLinkLocal(ip) ? LINK_LOCAL_LENGTH : toText(fields.prefix)?.split('/')[1])]
  })
}

function listAddresses({ ipInterfaces, ipv6Interfaces }: NxosOutputs): InterfaceAddress[] {
  const ipv4 = listIpInterfaces(ipInterfaces)
  const listBorrowed = (fields: Fields) => {
    const lender = toInterfaceName(fields['unnum-intf'])
    return lender ? listIpv4(ipv4.find(({ name }) => name === lender)?.fields ?? {}).slice(0, 1) : undefined
  }
  return [
    ...ipv4.map((entry) => [entry, listBorrowed(entry.fields) ?? listIpv4(entry.fields)] as const),
    ...listIpInterfaces(ipv6Interfaces).map((entry) => [entry, listIpv6(entry.fields)] as const),
  ].flatMap(([{ name, vrf }, addresses]) =>
    addresses
      .filter(([ip]) => !/^(?:0\.0\.0\.0|0?::|)$/.test(toText(ip) ?? ''))
      .map(([ip, length]) => ({ name, vrf, ip: toIp(ip), length: toInteger(length) })),
  )
}

/** The management port does not count, because it carries no transit traffic. */
export const countIpv6Addresses = (outputs: NxosOutputs): number =>
  listAddresses(outputs).filter(
    ({ name = '', ip = '' }) => !name.startsWith('mgmt') && ip.includes(':') && !isLinkLocal(ip),
  ).length

export function parseAddresses(outputs: NxosOutputs): ParsedRows {
  // A device that netq reaches has an address.
  requireValue(
    listRows(outputs.ipInterfaces, 'intf')[0] ?? listRows(outputs.ipv6Interfaces, 'intf')[0],
    'rows',
  )
  for (const output of [outputs.ipInterfaces, outputs.ipv6Interfaces])
    requireRows(output ?? {}, 'intf', /_vrf$/)
  return buildRows(addressTable, listAddresses(outputs), ({ name, vrf, ip, length }) => {
    requireValue(parsePrefix(`${ip}/${length}`), 'address')
    return { address: `${ip}/${length}`, interface: requireValue(name, '"intf-name"'), vrf }
  })
}

/** Routing cannot be turned off. `ip forward` only adds it to an interface without an address. */
export const parseForwarding = (outputs: NxosOutputs): ParsedRows =>
  buildRows(forwardingTable, parseInterfaces(outputs).items, ({ name }) => ({
    interface: name,
    ipv4Forwarding: true,
    ipv6Forwarding: true,
  }))

/** A MAC access list has no direction, and filters what comes in. */
const ACL_IN = /^(?:ip|ipv6|mac) (?:port )?(?:access-group|traffic-filter) (\S+)(?: in)?$/
const ACL_OUT = /^(?:ip|ipv6|mac) (?:port )?(?:access-group|traffic-filter) (\S+) out$/

export function parseLinkDetails(outputs: NxosOutputs): ParsedRows {
  const config = requireValue(parseConfig(outputs.config), 'configuration')
  const anycastMac = toMac(findSetting(config, /^fabric forwarding anycast-gateway-mac (\S+)$/))
  const addresses = Map.groupBy(listAddresses(outputs), ({ name }) => name)
  const vpcIds = new Map(
    listRows(outputs.vpc, 'vpc').map((row) => [toInterfaceName(row['vpc-ifindex']), row['vpc-id']]),
  )
  const getVlans = createVlanLookup(outputs)
  const vlanFilters = listSettings(config, /^vlan filter (\S+ vlan-list .+)$/).map((text) => {
    const [name, , ...list] = text.split(' ')
    return { name, vlans: new Set(parseVlanList(list.join(''))) }
  })
  // A VLAN's filter applies wherever a packet enters the VLAN.
  const listVlanFilters = (item: NxosInterface) =>
    vlanFilters
      .filter(({ vlans }) => getVlans(item).vlans.some((id) => vlans.has(id)))
      .map(({ name }) => name)
  return buildRows(linkDetailsTable, parseInterfaces(outputs).items, (item) => {
    const isGateway = findSetting(item.config, /^fabric forwarding mode (anycast-gateway)/) !== undefined
    const own = isGateway ? (addresses.get(item.name) ?? []).map(({ ip }) => ip) : []
    const anycastAddresses = toSortedSet(own.filter((ip) => !ip?.startsWith('fe80:')))
    const mlagId = toInteger(vpcIds.get(item.name) ?? findSetting(item.config, /^vpc (\d+)$/))
    const filters = item.name.includes('.') ? [] : listVlanFilters(item)
    const aclIn = toSortedSet([...listSettings(item.config, ACL_IN), ...filters]).join(', ') || undefined
    const aclOut = toSortedSet(listSettings(item.config, ACL_OUT)).join(', ') || undefined
    if (anycastAddresses.length === 0 && mlagId === undefined && !aclIn && !aclOut) return []
    return {
      ...{ interface: item.name, mlagId, aclIn, aclOut, anycastAddresses },
      anycastMac: anycastAddresses.length > 0 ? anycastMac : null,
    }
  })
}
