import { containsSubnet, parsePrefix } from '../../../base/text/net/ip.ts'
import { isJsonObject } from '../../../base/text/parse/json.ts'
import { dropUnsetAddress } from '../../../tables/core/placeholders.ts'
import {
  defineVtySource,
  type JsonObject,
  POLL_AFTER_CONFIG_CHANGE,
  POLL_AFTER_LINK_CHANGE,
  type TableSource,
} from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { ospfTable } from '../../../tables/routing/ospf.ts'
import { type OspfInterface, type OspfNeighbor, toOspfRow } from '../../../tables/routing/ospf-row.ts'
import { type FrrResponse, parseFrrResponses, parseOptionalFrrResponses } from '../core/frr.ts'
import { unexpectedOutputError } from '../core/json.ts'
import {
  getNumber,
  getObject,
  getObjectList,
  getObjectValuedEntries,
  getString,
} from '../core/json-getters.ts'
import { defineLinuxTable, whenAllSilent } from '../core/linux-table.ts'
import { birdOspfSource, parseBirdOspf } from './bird-ospf.ts'

const schedule = { ...POLL_AFTER_LINK_CHANGE, ...POLL_AFTER_CONFIG_CHANGE }

/** The OSPFv3 commands require FRR 8.2 or later. */
const ospfSources = {
  interfaces: defineVtySource('ospfd', 'show ip ospf vrf all interface json', schedule),
  neighbors: defineVtySource('ospfd', 'show ip ospf vrf all neighbor detail json', schedule),
  interfaces6: defineVtySource('ospf6d', 'show ipv6 ospf6 vrf all interface json', schedule),
  neighbors6: defineVtySource('ospf6d', 'show ipv6 ospf6 vrf all neighbor detail json', schedule),
  config6: defineVtySource('ospf6d', 'write terminal', POLL_AFTER_CONFIG_CHANGE),
}

/** Returns one row per OSPF-enabled interface of each ospfd instance. */
function parseOspfv2Interfaces(interfaces: string | undefined, neighbors: string | undefined): Row[] {
  const parsedNeighbors = parseOspfv2Neighbors(neighbors)
  return parseVrfs(interfaces, ospfSources.interfaces).flatMap(({ daemon, vrf, value }) => {
    // Old versions list interfaces directly in the VRF object.
    return getObjectValuedEntries(isJsonObject(value.interfaces) ? value.interfaces : value)
      .filter(([, item]) => item.ospfEnabled === true)
      .map(([name, item]) =>
        toOspfRow(daemon, name, parsedNeighbors, {
          vrf,
          area: parseAreaId(getString(item, 'area')),
          type: normalizeNetworkType(getString(item, 'networkType')),
          up: item.ifUp !== false && item.ifDown !== true,
          passive: item.timerPassiveIface === true,
          routerId: dropUnsetAddress(getString(item, 'routerId')),
          address: dropUnsetAddress(getString(item, 'ipAddress')),
          cost: getNumber(item, 'cost') ?? null,
          mtu: getNumber(item, 'mtuBytes') || null,
          ...getOspfv2Timers(item),
          ...correctOtherSubnet(
            item,
            parsedNeighbors.filter(({ interfaceKey }) => interfaceKey === `${daemon} ${name}`),
          ),
        }),
      )
  })
}

/** FRR before 7.3 has the dead interval in milliseconds. Up to 7.0, both keys hold 1000 / seconds instead. */
function getOspfv2Timers(item: JsonObject): Pick<OspfInterface, 'hello' | 'dead'> {
  const hello = getNumber(item, 'timerMsecs')
  const dead = getNumber(item, 'timerDeadMsecs')
  if (dead !== undefined && dead < 1000) return { hello: invertTimer(hello), dead: invertTimer(dead) }
  return { hello: toSeconds(hello), dead: getNumber(item, 'timerDeadSecs') ?? toSeconds(dead) }
}

/** The division was rounded down, so several intervals can fit. Returns the roundest. */
function invertTimer(quotient: number | undefined): number | null {
  if (!quotient) return null
  const candidates = [60, 10, 5, 1].map((step) => step * Math.floor(1000 / quotient / step))
  return candidates.find((seconds) => Math.floor(1000 / seconds) === quotient) ?? null
}

/**
 * FRR's JSON describes only the last subnet of an interface. If the neighbors are on another one, their area
 * is the one that matters, and the address and passive flag do not apply to them.
 */
function correctOtherSubnet(item: JsonObject, neighbors: readonly OspfNeighbor[]): Partial<OspfInterface> {
  const subnet = parsePrefix(`${getString(item, 'ipAddress')}/${getNumber(item, 'ipAddressPrefixlen')}`)
  const isElsewhere = ({ area, address }: OspfNeighbor) => {
    if (area && area !== parseAreaId(getString(item, 'area'))) return true
    // A point-to-point neighbor need not be in the subnet.
    const host = item.networkType === 'BROADCAST' && address ? parsePrefix(address) : undefined
    return subnet !== undefined && host !== undefined && !containsSubnet(subnet, host)
  }
  const [first] = neighbors
  if (!first || !neighbors.every(isElsewhere)) return {}
  return { ...(first.area && { area: first.area }), address: first.localAddress ?? null, passive: false }
}

/** Returns one row per OSPFv3 interface. ospf6d reports neither VRF names nor a per-interface router ID. */
function parseOspfv3Interfaces(
  interfaces: string | undefined,
  neighbors: string | undefined,
  config = '',
): Row[] {
  const passivePorts = parsePassiveOspfv3Ports(config)
  const parsedNeighbors = parseOspfv3Neighbors(neighbors)
  return parseOptionalFrrResponses(interfaces, ospfSources.interfaces6).flatMap((response) => {
    return getObjectValuedEntries(requireObject(response, ospfSources.interfaces6))
      .filter(([, item]) => item.attachedToArea === true)
      .map(([name, item]) =>
        toOspfRow(response.qualifyDaemon('ospf6d'), name, parsedNeighbors, {
          vrf: null,
          area: parseAreaId(getString(item, 'areaId')),
          type: normalizeNetworkType(getString(item, 'operatingAsType') ?? getString(item, 'type')),
          up: getString(item, 'status') !== 'down',
          passive:
            item.timerPassiveIface === true ||
            passivePorts.has(`${response.qualifyDaemon('ospf6d')} ${name}`),
          routerId: null,
          address: getLinkLocalAddress(item),
          cost: getNumber(item, 'cost') ?? null,
          mtu: getNumber(item, 'interfaceMtu') || null,
          hello: getNumber(item, 'timerIntervalsConfigHello') ?? null,
          dead: getNumber(item, 'timerIntervalsConfigDead') ?? null,
        }),
      )
  })
}

/** Lists the passive interfaces as `daemon interface`. The JSON of FRR 8.4 does not mark them. */
function parsePassiveOspfv3Ports(config: string): Set<string> {
  const ports = new Set<string>()
  let daemon = 'ospf6d'
  let port = ''
  for (const line of config.split('\n')) {
    const [keyword, name = ''] = line.split(' ')
    if (keyword === 'pathspace') daemon = `${name}/ospf6d`
    else if (keyword === 'interface') port = name
    else if (line.trim() === 'ipv6 ospf6 passive') ports.add(`${daemon} ${port}`)
  }
  return ports
}

function parseOspfv2Neighbors(output: string | undefined): OspfNeighbor[] {
  return parseVrfs(output, ospfSources.neighbors).flatMap(({ daemon, value }) => {
    // FRR before 7.5 lists neighbors directly in the VRF object, with one object each.
    const byId = isJsonObject(value.neighbors) ? value.neighbors : value
    return Object.keys(byId).flatMap((id) => {
      const items = Array.isArray(byId[id]) ? getObjectList(byId, id) : [getObject(byId, id)]
      return items.flatMap((item) => {
        const name = getString(item, 'ifaceName')
        const state = getString(item, 'nbrState')
        if (!name || !state) return []
        const address = getString(item, 'ifaceAddress') ?? null
        const area = parseAreaId(getString(item, 'areaId'))
        const localAddress = getString(item, 'localIfaceAddress')
        return [
          { interfaceKey: `${daemon} ${name}`, id, address, state: stripRole(state), area, localAddress },
        ]
      })
    })
  })
}

/** Maps ospf6d's state names to those of ospfd and RFC 2328. */
const OSPFV2_STATE_NAMES = new Map([
  ['Twoway', '2-Way'],
  ['ExChange', 'Exchange'],
])

function parseOspfv3Neighbors(output: string | undefined): OspfNeighbor[] {
  return parseOptionalFrrResponses(output, ospfSources.neighbors6).flatMap((response) => {
    return getObjectValuedEntries(requireObject(response, ospfSources.neighbors6)).flatMap(([key, item]) => {
      const name = getString(item, 'interface')
      const state = getString(item, 'neighborState')
      if (!name || !state) return []
      const interfaceKey = `${response.qualifyDaemon('ospf6d')} ${name}`
      const address = getString(item, 'linkLocalAddress') ?? null
      const id = key.split('%')[0]!
      return [{ interfaceKey, id, address, state: OSPFV2_STATE_NAMES.get(state) ?? stripRole(state) }]
    })
  })
}

/** Returns the VRFs of each ospfd. An instance is named after its process, e.g. `ospfd-1`. */
function parseVrfs(output: string | undefined, source: TableSource) {
  return parseFrrResponses(output, source).flatMap((response) => {
    const entries = requireObject(response, source)
    const instance = getNumber(entries, 'ospfInstance')
    const daemon = response.qualifyDaemon(instance ? `ospfd-${instance}` : 'ospfd')
    return getObjectValuedEntries(entries).map(([name, value]) => ({
      daemon,
      vrf: response.qualifyVrf(name),
      value,
    }))
  })
}

function requireObject({ value }: FrrResponse, source: TableSource): JsonObject {
  if (!isJsonObject(value)) throw unexpectedOutputError(source, 'expected a JSON object')
  return value
}

const NETWORK_TYPES: Readonly<Record<string, string>> = {
  POINTOPOINT: 'Point-to-point',
  POINTOMULTIPOINT: 'Point-to-multipoint',
  BROADCAST: 'Broadcast',
  LOOPBACK: 'Loopback',
  VIRTUALLINK: 'Virtual link',
}

/** FRR prints either `POINTOPOINT` or `POINT-TO-POINT`. Unknown types are returned unchanged. */
function normalizeNetworkType(type: string | undefined): string {
  const name = (type ?? 'unknown')
    .toUpperCase()
    .replace(/[^A-Z]/g, '')
    .replace('POINTTO', 'POINTO')
  return Object.hasOwn(NETWORK_TYPES, name) ? NETWORK_TYPES[name]! : (type ?? 'unknown')
}

/** Strips a suffix such as `[NSSA]` from the area ID. */
const parseAreaId = (text: string | undefined) => text?.split(' ')[0] || null
const stripRole = (state: string) => state.split('/')[0]!
const toSeconds = (ms: number | undefined) => (ms === undefined ? null : ms / 1000)

function getLinkLocalAddress(item: JsonObject): string | null {
  const addresses = getObjectList(item, 'internetAddress').map((item) => getString(item, 'address') ?? '')
  return addresses.find((address) => address.startsWith('fe80:'))?.split('/')[0] ?? null
}

export const linuxOspfTable = defineLinuxTable(ospfTable, {
  sources: [...Object.values(ospfSources), birdOspfSource],
  findUnanswered: whenAllSilent('ospf'),
  parse: ([interfaceOutput, neighborOutput, interfaceOutput6, neighborOutput6, configOutput6, bird]) => [
    ...parseOspfv2Interfaces(interfaceOutput, neighborOutput),
    ...parseOspfv3Interfaces(interfaceOutput6, neighborOutput6, configOutput6),
    ...parseBirdOspf(bird),
  ],
})
