import type { Row } from '../src/tables/core/table.ts'
import { tables } from '../src/tables/index.ts'

export type NodeTables = readonly (readonly [table: string, rows: readonly Row[]])[]

export interface ClosNode {
  readonly name: string
  /** Unique in the network. */
  readonly id: number
  readonly asn: number
  /** The remote ends of its links, by local port. */
  readonly cables: Map<string, { readonly node: ClosNode; readonly port: string }>
}

export const loopback = ({ id }: ClosNode) => `10.0.${id >> 8}.${id & 255}`
export const buildMac = (kind: number, id: number, n = 0) =>
  `02:0${kind}:${[id >> 8, id & 255, n >> 8, n & 255].map((byte) => byte.toString(16).padStart(2, '0')).join(':')}`
export const linkLocal = ({ id }: ClosNode, port: string) => `fe80::${id.toString(16)}:${port.slice(3)}`

export function addLink(one: ClosNode, port: string, other: ClosNode, otherPort: string): void {
  one.cables.set(port, { node: other, port: otherPort })
  other.cables.set(otherPort, { node: one, port })
}

/** Returns the next hops from a node to every other one: the ports on the shortest paths. */
export function computeNexthops(node: ClosNode): ReadonlyMap<ClosNode, string[]> {
  const nexthops = new Map<ClosNode, string[]>([[node, ['lo']]])
  let layer = new Map(
    [...node.cables].map(([port, end]) => [end.node, new Set([`${linkLocal(end.node, end.port)}: ${port}`])]),
  )
  while (layer.size > 0) {
    for (const [reached, hops] of layer) nexthops.set(reached, [...hops])
    const next = new Map<ClosNode, Set<string>>()
    for (const [reached, hops] of layer)
      for (const { node: peer } of reached.cables.values())
        if (!nexthops.has(peer))
          next.set(peer, next.has(peer) ? new Set([...next.get(peer)!, ...hops]) : hops)
    layer = next
  }
  return nexthops
}

export const portMac = ({ id }: ClosNode, port: string) => buildMac(9, id, Number(port.slice(3)))

export const portRow = (name: string, changed: Row): Row => ({
  interface: name,
  type: 'swp',
  state: 'up',
  adminState: 'up',
  vrf: 'default',
  mtu: 9216,
  members: [],
  vlans: [],
  active: [],
  ...changed,
})

const fieldsByTable = new Map(tables.map(({ name, fields }) => [name, fields]))

/** Fills in all fields of the table in their order, as an agent does. */
export const completeRow = (table: string, row: Row): Row =>
  Object.fromEntries(fieldsByTable.get(table)!.map((field) => [field, row[field] ?? null]))
