import {
  defineLocalVtySource,
  type FrrVtySource,
  POLL_AFTER_CONFIG_CHANGE,
  POLL_AFTER_LINK_CHANGE,
} from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { isisTable } from '../../../tables/routing/isis.ts'
import { splitFrrPathspaces } from '../core/frr.ts'
import { unexpectedOutputError } from '../core/json.ts'
import { defineLinuxTable } from '../core/linux-table.ts'
import { matchInteger } from '../core/text-fields.ts'

/** Returns the sources of the interfaces and of the neighbors. */
function defineSources(daemon: string, show: string): FrrVtySource[] {
  const frrWatch = { daemon, commands: [`${show} neighbor`], significant: /^ \S+ +\S+ +\d +[A-Za-z]+/gm }
  const schedule = { ...POLL_AFTER_LINK_CHANGE, ...POLL_AFTER_CONFIG_CHANGE, frrWatch }
  // The text is parsed, because the JSON of FRR 8.4 has only the last adjacency of each interface.
  return ['interface', 'neighbor'].map((item) =>
    defineLocalVtySource(daemon, `${show} ${item} detail`, schedule),
  )
}

/** fabricd is built from the source of isisd, and prints the same. It has no VRFs. */
const SOURCES = [
  ...defineSources('isisd', 'show isis vrf all'),
  ...defineSources('fabricd', 'show openfabric'),
]

const TYPES = new Map([
  ['p2p', 'Point-to-point'],
  ['lan', 'Broadcast'],
  ['loopback', 'Loopback'],
])

interface Neighbor {
  /** The local daemon and interface, as `daemon interface`. */
  readonly interfaceKey: string
  readonly name: string
  readonly state: string
  readonly level: string
  readonly address: string
}

function splitAreas(daemonName: string, output: string | undefined) {
  return splitFrrPathspaces(output).flatMap(({ text, qualifyDaemon }) =>
    text
      .split(/^Area /m)
      .slice(1)
      .map((section) => ({ daemon: qualifyDaemon(daemonName), area: section.split(/:?\n/, 1)[0]!, section })),
  )
}

function parseNeighbors(daemonName: string, output: string | undefined): Neighbor[] {
  const neighbors = splitAreas(daemonName, output).flatMap(({ daemon, section }) =>
    section
      .split(/^ (?=\S)/m)
      .slice(1)
      .map((text) => {
        const [, name, port, level, state] =
          /^(\S+)\s+Interface: (\S+), Level: (\d), State: (\w+)/.exec(text) ?? []
        if (!name || !state) throw unexpectedOutputError(daemon, 'a neighbor has no interface or state')
        return {
          interfaceKey: `${daemon} ${port}`,
          name,
          state,
          level: level === '3' ? 'L1L2' : `L${level}`,
          address: /^ +IPv[46] Address\(es\):\s+(\S+)/m.exec(text)?.[1] ?? '',
        }
      }),
  )
  // FRR still lists an adjacency for a short time after it went down.
  return neighbors.filter(({ state }) => state !== 'Down')
}

function parseInterface(text: string, daemon: string, area: string, all: Map<string, Neighbor[]>): Row {
  const [, name, circuitState, mode, rawType, level] =
    /^(\S+), State: (\w+), (\w+).*\s+Type: (\w+), Level: (\w+)/.exec(text) ?? []
  if (!name || !rawType || !level) throw unexpectedOutputError(daemon, 'an interface has no state or type')
  const neighbors = all.get(`${daemon} ${name}`) ?? []
  const type = TYPES.get(rawType) ?? 'unknown'
  const passive = mode === 'Passive'
  const idleState =
    circuitState !== 'Up' ? 'Down' : type === 'Loopback' ? type : passive ? 'Passive' : 'No neighbor'
  return {
    interface: name,
    daemon,
    area,
    type,
    level,
    state: [...new Set(neighbors.map(({ state }) => state))].join(', ') || idleState,
    neighbors: neighbors.map((neighbor) => neighbor.name),
    neighborStates: neighbors.map(({ state }) => state),
    neighborLevels: neighbors.map((neighbor) => neighbor.level),
    neighborAddresses: neighbors.map(({ address }) => address),
    metric: matchInteger(text, /Metric: (\d+)/),
    helloInterval: matchInteger(text, /Hello interval: (\d+)/),
    passive,
  }
}

function parseDaemon(name: string, interfaces: string | undefined, neighbors: string | undefined): Row[] {
  const byInterface = Map.groupBy(parseNeighbors(name, neighbors), ({ interfaceKey }) => interfaceKey)
  return splitAreas(name, interfaces).flatMap(({ daemon, area, section }) =>
    section
      .split(/^ {2}Interface: /m)
      .slice(1)
      .map((text) => parseInterface(text, daemon, area, byInterface)),
  )
}

export const linuxIsisTable = defineLinuxTable(isisTable, {
  sources: SOURCES,
  parse: ([isisInterfaces, isisNeighbors, fabricInterfaces, fabricNeighbors]) => [
    ...parseDaemon('isisd', isisInterfaces, isisNeighbors),
    ...parseDaemon('fabricd', fabricInterfaces, fabricNeighbors),
  ],
})
