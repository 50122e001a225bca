import {
  AFTER_LINK_CHANGE,
  type FrrResponse,
  parseFrrResponses,
  parseOptionalFrrResponses,
  qualifyDaemon,
  qualifyVrf,
  vtySource,
} from '../core/frr.ts'
import {
  getNumber,
  getObject,
  getObjects,
  getString,
  isJsonObject,
  type JsonObject,
  unexpectedOutputError,
} from '../core/json.ts'
import type { Row, TableSource } from '../core/table.ts'

/** What the rows of OSPF are made of: version 2 and, where FRR is 8.2 or newer, version 3. */
export const ospfSources = {
  interfaces: vtySource('ospfd', 'show ip ospf vrf all interface json', AFTER_LINK_CHANGE),
  neighbors: vtySource('ospfd', 'show ip ospf vrf all neighbor detail json', AFTER_LINK_CHANGE),
  interfaces6: vtySource('ospf6d', 'show ipv6 ospf6 vrf all interface json', AFTER_LINK_CHANGE),
  neighbors6: vtySource('ospf6d', 'show ipv6 ospf6 vrf all neighbor detail json', AFTER_LINK_CHANGE),
}

interface Neighbor {
  /** The daemon and the interface that has it, as `daemon interface`. */
  readonly place: string
  readonly id: string
  readonly address: string | null
  /** `Full`, `2-Way` ..., without what follows a stroke: the part of the neighbour in an election. */
  readonly state: string
}

/** One row for each interface on which ospfd, or one of its instances, speaks OSPF. */
export function parseOspfv2Interfaces(interfaces: string | undefined, neighbors: string | undefined): Row[] {
  const known = neighborsOf2(neighbors)
  return vrfsOf(interfaces, ospfSources.interfaces).flatMap(({ daemon, vrf, value }) => {
    const all = getObject(value, 'interfaces')
    return Object.keys(all)
      .map((name) => ({ name, item: getObject(all, name) }))
      .filter(({ item }) => item.ospfEnabled === true)
      .map(({ name, item }) =>
        rowOf(daemon, name, known, {
          vrf,
          area: areaIn(getString(item, 'area')),
          type: typeOf(getString(item, 'networkType')),
          up: item.ifUp !== false && item.ifDown !== true,
          passive: item.timerPassiveIface === true,
          routerId: getString(item, 'routerId') ?? null,
          address: getString(item, 'ipAddress') ?? null,
          cost: getNumber(item, 'cost') ?? null,
          mtu: getNumber(item, 'mtuBytes') ?? null,
          hello: secondsOf(getNumber(item, 'timerMsecs')),
          // Before FRR 7.3 in milliseconds, by another name.
          dead: getNumber(item, 'timerDeadSecs') ?? secondsOf(getNumber(item, 'timerDeadMsecs')),
        }),
      )
  })
}

/** The same of OSPFv3. ospf6d does not tell the names of its VRFs, nor of an interface its router id. */
export function parseOspfv3Interfaces(interfaces: string | undefined, neighbors: string | undefined): Row[] {
  const known = neighborsOf3(neighbors)
  return parseOptionalFrrResponses(interfaces, ospfSources.interfaces6).flatMap((answer) => {
    const all = itemIn(answer, ospfSources.interfaces6)
    return Object.keys(all)
      .map((name) => ({ name, item: getObject(all, name) }))
      .filter(({ item }) => item.attachedToArea === true)
      .map(({ name, item }) =>
        rowOf(qualifyDaemon(answer, 'ospf6d'), name, known, {
          vrf: null,
          area: areaIn(getString(item, 'areaId')),
          type: typeOf(getString(item, 'operatingAsType') ?? getString(item, 'type')),
          up: getString(item, 'status') !== 'down',
          passive: item.timerPassiveIface === true,
          routerId: null,
          address: linkLocalOf(item),
          cost: getNumber(item, 'cost') ?? null,
          mtu: getNumber(item, 'interfaceMtu') ?? null,
          hello: getNumber(item, 'timerIntervalsConfigHello') ?? null,
          dead: getNumber(item, 'timerIntervalsConfigDead') ?? null,
        }),
      )
  })
}

interface Known {
  readonly vrf: string | null
  readonly area: string | null
  readonly type: string
  readonly up: boolean
  readonly passive: boolean
  readonly routerId: string | null
  readonly address: string | null
  readonly cost: number | null
  readonly mtu: number | null
  readonly hello: number | null
  readonly dead: number | null
}

function rowOf(daemon: string, name: string, all: readonly Neighbor[], known: Known): Row {
  const { up, passive, hello, dead, vrf, area, type, ...more } = known
  const neighbors = all.filter(({ place }) => place === `${daemon} ${name}`)
  const states = [...new Set(neighbors.map(({ state }) => state))]
  const alone = !up ? 'Down' : type === 'Loopback' ? type : passive ? 'Passive' : 'No neighbor'
  return {
    interface: name,
    daemon,
    vrf,
    area,
    type,
    state: states.join(', ') || alone,
    neighbors: neighbors.map(({ id }) => id),
    neighborStates: neighbors.map(({ state }) => state),
    neighborAddresses: neighbors.map(({ address }) => address ?? ''),
    ...more,
    helloInterval: hello,
    deadInterval: dead,
    passive,
  }
}

function neighborsOf2(output: string | undefined): Neighbor[] {
  return vrfsOf(output, ospfSources.neighbors).flatMap(({ daemon, value }) => {
    // Before FRR 7.5 the neighbours stood beside the name of the VRF, each as one object.
    const byId = isJsonObject(value.neighbors) ? value.neighbors : value
    return Object.keys(byId).flatMap((id) => {
      const items = Array.isArray(byId[id]) ? getObjects(byId, id) : [getObject(byId, id)]
      return items.flatMap((item) => {
        const [name, state] = [getString(item, 'ifaceName'), getString(item, 'nbrState')]
        if (!name || !state) return []
        const address = getString(item, 'ifaceAddress') ?? null
        return [{ place: `${daemon} ${name}`, id, address, state: withoutPart(state) }]
      })
    })
  })
}

/** States that ospf6d spells otherwise than ospfd and RFC 2328. */
const AS_OF_2 = new Map([
  ['Twoway', '2-Way'],
  ['ExChange', 'Exchange'],
])

function neighborsOf3(output: string | undefined): Neighbor[] {
  return parseOptionalFrrResponses(output, ospfSources.neighbors6).flatMap((answer) => {
    const all = itemIn(answer, ospfSources.neighbors6)
    return Object.keys(all).flatMap((key) => {
      const item = getObject(all, key)
      const [name, state] = [getString(item, 'interface'), getString(item, 'neighborState')]
      if (!name || !state) return []
      const place = `${qualifyDaemon(answer, 'ospf6d')} ${name}`
      const address = getString(item, 'linkLocalAddress') ?? null
      return [{ place, id: key.split('%')[0]!, address, state: AS_OF_2.get(state) ?? withoutPart(state) }]
    })
  })
}

/** The VRFs of each ospfd; an instance is called as its process: `ospfd-1`. */
function vrfsOf(output: string | undefined, source: TableSource) {
  return parseFrrResponses(output, source).flatMap((answer) => {
    const all = itemIn(answer, source)
    const instance = getNumber(all, 'ospfInstance')
    const daemon = qualifyDaemon(answer, instance ? `ospfd-${instance}` : 'ospfd')
    return Object.keys(all)
      .filter((name) => isJsonObject(all[name]))
      .map((name) => ({ daemon, vrf: qualifyVrf(answer, name), value: getObject(all, name) }))
  })
}

function itemIn({ value }: FrrResponse, { argv }: TableSource): JsonObject {
  if (!isJsonObject(value)) throw unexpectedOutputError(argv, 'expected a JSON object')
  return value
}

const TYPES: Readonly<Record<string, string>> = {
  POINTOPOINT: 'Point-to-point',
  POINTOMULTIPOINT: 'Point-to-multipoint',
  BROADCAST: 'Broadcast',
  LOOPBACK: 'Loopback',
  VIRTUALLINK: 'Virtual link',
}

/** FRR writes `POINTOPOINT` or `POINT-TO-POINT`; what it may call otherwise stays as it is. */
function typeOf(type: string | undefined): string {
  const name = (type ?? 'unknown')
    .toUpperCase()
    .replace(/[^A-Z]/g, '')
    .replace('POINTTO', 'POINTO')
  return Object.hasOwn(TYPES, name) ? TYPES[name]! : (type ?? 'unknown')
}

/** `0.0.0.1`, also of `0.0.0.1 [NSSA]`. */
const areaIn = (text: string | undefined) => text?.split(' ')[0] || null
const withoutPart = (state: string) => state.split('/')[0]!
const secondsOf = (ms: number | undefined) => (ms === undefined ? null : ms / 1000)

function linkLocalOf(item: JsonObject): string | null {
  const addresses = getObjects(item, 'internetAddress').map((one) => getString(one, 'address') ?? '')
  return addresses.find((address) => address.startsWith('fe80:'))?.split('/')[0] ?? null
}
