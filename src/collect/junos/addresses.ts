/** Addresses, and the other layer 3 settings of interfaces. */

import { isLinkLocal, parsePrefix } from '../../base/text/net/ip.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { forwardingTable } from '../../tables/l3/forwarding.ts'
import { linkDetailsTable } from '../../tables/link/link-details.ts'
import { DEFAULT_VRF } from '../readings.ts'
import {
  type ConfigSection,
  findSections,
  findSetting,
  flattenConfig,
  listSettings,
} from '../vendors/config.ts'
import { buildRows, toSortedSet } from '../vendors/rows.ts'
import { requireValue, toIp, toMac } from '../vendors/values.ts'
import type { ParsedRows } from '../vendors/vendor.ts'
import type { JunosOutputs } from './commands.ts'
import { findSection, parseConfig } from './config.ts'
import { getText, hasElement, isIpv4Mapped, listElements, toPortName } from './elements.ts'
import { findPhysicalType, type JunosInterface, parseInterfaces } from './interfaces.ts'
import { listVlans } from './switching.ts'

interface UnitAddress {
  readonly ip: string | undefined
  /** Undefined for a host address. */
  readonly length: string | undefined
}

const DEFAULT_GATEWAY_MACS = { v4: '00:00:5e:00:01:01', v6: '00:00:5e:00:02:01' }

const listOwnAddresses = ({ families }: JunosInterface): UnitAddress[] =>
  families
    .flatMap((family) => listElements(family, 'interface-address'))
    .filter((entry) => hasElement(entry, 'ifa-local') && !isIpv4Mapped(getText(entry, 'ifa-local') ?? ''))
    .map((entry) => ({
      ip: toIp(getText(entry, 'ifa-local')),
      // The subnet is abbreviated: `10.1/16`.
      length: getText(entry, 'ifa-destination')?.split('/')[1],
    }))
    .filter(({ ip }) => !ip?.startsWith('127.'))

const listVirtualGateways = ({ config }: JunosInterface): UnitAddress[] =>
  [...findSections(config, /^family (inet6?)$/).values()].flatMap((family) =>
    [...findSections(family, /^address (\S+)$/)].flatMap(([address, section]) =>
      listSettings(section, /^virtual-gateway-address (\S+)$/).map((ip) => ({
        ip: toIp(ip),
        length: address.split('/')[1],
      })),
    ),
  )

/** A management port does not count, because it carries no transit traffic. */
export const routesIpv6 = (item: JunosInterface): boolean =>
  item.type === 'vlan' &&
  findPhysicalType(toPortName(item.name)) !== 'eth' &&
  listOwnAddresses(item).some(({ ip }) => ip?.includes(':') && !isLinkLocal(ip))

export function parseAddresses(outputs: JunosOutputs): ParsedRows {
  const { items, leftOut } = parseInterfaces(outputs)
  const entries = items.flatMap((item) =>
    [...listOwnAddresses(item), ...listVirtualGateways(item)].map((address) => ({ ...address, item })),
  )
  const toRow = ({ ip, length, item }: (typeof entries)[number]) => {
    const address = `${ip}/${length ?? (ip?.includes(':') ? 128 : 32)}`
    requireValue(parsePrefix(address), 'address')
    return { address, interface: item.name, vrf: item.vrf }
  }
  return buildRows(addressTable, entries, toRow, leftOut)
}

/** A unit routes each family that it has. */
export function parseForwarding(outputs: JunosOutputs): ParsedRows {
  const units = parseInterfaces(outputs).items.filter(({ physical }) => physical)
  return buildRows(forwardingTable, units, ({ name, families }) => {
    const names = families.map((family) => getText(family, 'address-family-name'))
    return {
      interface: name,
      ipv4Forwarding: names.includes('inet'),
      ipv6Forwarding: names.includes('inet6'),
    }
  })
}

/** Lists the filters that are applied anywhere below a section. */
const listFilters = (section: ConfigSection | undefined, direction: string): string[] =>
  (section ? flattenConfig(section) : []).flatMap(({ context, text }) => {
    if (context.some((line) => line.startsWith('inactive: '))) return []
    const statement = context.at(-1) === 'filter' ? `filter ${text}` : text
    const [, found, names] = /^filter (input|output)(?:-list|-chain)? (.+)$/.exec(statement) ?? []
    return found === direction ? names!.split(' ').filter((word) => !/^[[\]]$/.test(word)) : []
  })

/** True if the text lacks a part of the interfaces' settings, or has filters that they may inherit. */
function mayHideFilters(text: string, config: ConfigSection): boolean {
  const ranges = findSections(findSection(config, 'interfaces'), /^interface-range (\S+)$/).values()
  return (
    !findSection(config, 'interfaces') ||
    /^(interfaces|vlans|forwarding-options|routing-instances) .*ACCESS-DENIED|^ +(filter|input|output)\b.*ACCESS-DENIED/m.test(
      text,
    ) ||
    [findSection(config, 'groups'), ...ranges].some(
      (section) => listFilters(section, 'input').length + listFilters(section, 'output').length > 0,
    )
  )
}

export function parseLinkDetails(outputs: JunosOutputs): ParsedRows | undefined {
  const config = parseConfig(outputs.config)
  if (!config || mayHideFilters(String(outputs.config), config)) return undefined
  const { items } = parseInterfaces(outputs)
  const routed = new Set(items.map((item) => item.config))
  const instances = findSections(findSection(config, 'routing-instances'), /^(\S+)$/).set(DEFAULT_VRF, config)
  const vlanOptions = new Map(
    [...instances.values()]
      .flatMap((instance) => findSection(instance, 'vlans')?.children ?? [])
      .map((vlan) => [vlan.text, findSection(vlan, 'forwarding-options')]),
  )
  const filteredVlans = listVlans(outputs.vlans).filter(({ name = '' }) => vlanOptions.get(name))
  /** A port has the filters of its switched units and its VLANs, and a unit those of its forwarding table. */
  const listSections = ({ name, vrf = '', physical, config: own }: JunosInterface) =>
    physical
      ? [own, findSection(instances.get(vrf), 'forwarding-options')]
      : [
          ...(own?.children.filter((child) => child.text.startsWith('unit ') && !routed.has(child)) ?? []),
          ...filteredVlans
            .filter(({ members }) => members.some(({ port }) => port === name))
            .map((vlan) => vlanOptions.get(vlan.name!)),
        ]
  return buildRows(linkDetailsTable, items, (item) => {
    const anycastAddresses = toSortedSet(listVirtualGateways(item).map(({ ip }) => ip))
    const listAcls = (direction: string) =>
      toSortedSet(listSections(item).flatMap((section) => listFilters(section, direction))).join(', ') ||
      undefined
    const aclIn = listAcls('input')
    const aclOut = listAcls('output')
    if (anycastAddresses.length === 0 && !aclIn && !aclOut) return []
    const family = anycastAddresses.some((ip) => !ip.includes(':')) ? 'v4' : 'v6'
    const mac = toMac(findSetting(item.config, new RegExp(`^virtual-gateway-${family}-mac (\\S+)$`)))
    const anycastMac = anycastAddresses.length > 0 ? (mac ?? DEFAULT_GATEWAY_MACS[family]) : null
    return { interface: item.name, anycastAddresses, anycastMac, aclIn, aclOut }
  })
}
