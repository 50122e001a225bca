import { defineExecSource } from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { neighborStateTable } from '../../../tables/l3/neighbor.ts'
import { parseJsonObjects } from '../core/json.ts'
import { getString, getStringList } from '../core/json-getters.ts'
import { defineLinuxTable } from '../core/linux-table.ts'

/** An overlay may install one for each node. The others count as learned. */
const MAX_PERMANENT_ROWS = 100
/** The set starts over at this size, and the next dump of the routes fills it again. */
const MAX_GATEWAYS = 50_000
/** After this long without another attempt, a gateway's failure says nothing about the present. */
const FAILURE_MEMORY_MS = 600_000

/** What the tables of one node's routes and neighbors tell the table of neighbor states. */
export class GatewayMemory {
  /** Every scanned address has a failed entry, so only those of gateways are reported. */
  readonly gateways = new Set<string>()
  /** By `<address> <interface>`. The kernel may remove a failed entry before the next poll. */
  readonly failures = new Map<string, { readonly row: Row; readonly at: number }>()
}

let memory = new GatewayMemory()

/** Runs a parser for another node than the local one. Parsers are synchronous, so calls cannot interleave. */
export function withGatewayMemory<T>(other: GatewayMemory, parse: () => T): T {
  const outer = memory
  memory = other
  try {
    return parse()
  } finally {
    memory = outer
  }
}

/** Call it for the gateway of each route that is read. */
export function noteGateway(ip: string): void {
  if (memory.gateways.size >= MAX_GATEWAYS) memory.gateways.clear()
  memory.gateways.add(ip)
}

/** Call it for each neighbor entry that is read. */
export function noteNeighborState(ipAddress: string, name: string, states: readonly string[]): void {
  const { gateways, failures } = memory
  if (!gateways.has(ipAddress) || states.includes('INCOMPLETE')) return
  const key = `${ipAddress} ${name}`
  const row = { ipAddress, interface: name, state: 'failed' }
  if (states.includes('FAILED')) failures.set(key, { row, at: performance.now() })
  else failures.delete(key)
}

// An entry that keeps failing is INCOMPLETE most of the time.
const source = defineExecSource('ip -j neigh show nud failed nud incomplete nud permanent'.split(' '))

export const linuxNeighborStateTable = defineLinuxTable(neighborStateTable, {
  sources: [source],
  parse([output]) {
    const { gateways, failures } = memory
    const rows = parseJsonObjects(output ?? '[]', source, ['dst', 'dev']).map((item) => ({
      ipAddress: getString(item, 'dst')!,
      interface: getString(item, 'dev')!,
      state: getStringList(item, 'state').includes('PERMANENT') ? 'permanent' : 'failed',
    }))
    for (const [key, { at }] of failures) if (performance.now() - at > FAILURE_MEMORY_MS) failures.delete(key)
    return [
      ...rows.filter(({ state, ipAddress }) => state === 'failed' && gateways.has(ipAddress)),
      ...rows.filter(({ state }) => state === 'permanent').slice(0, MAX_PERMANENT_ROWS),
      ...failures.values().map(({ row }) => row),
    ]
  },
})
