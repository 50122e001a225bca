type Role = 'spine' | 'leaf' | 'exit' | 'server' | 'edge' | 'branch'

export interface Node {
  /** Hostname of at most 8 letters or digits. */
  readonly name: string
  readonly role: Role
  /** Counts from 1 within its role. */
  readonly number: number
  /** Unique in the fabric (1-250); the node's addresses derive from it. */
  readonly id: number
  /** True if it runs snmpd in place of an agent. */
  readonly isPolled?: boolean
}

export const loopback = ({ id }: Node) => `10.0.0.${id}`
export const loopback6 = ({ id }: Node) => `fd00::${id}`
export const managementAddress = ({ id }: Node) => `10.99.1.${id + 20}`

export interface LinkEnd {
  readonly node: string
  readonly port: string
}

export interface FabricSizes {
  readonly spines: number
  readonly leaves: number
  readonly servers: number
  readonly exits: number
}

export const DEFAULT_SIZES: FabricSizes = { spines: 2, leaves: 4, servers: 4, exits: 1 }

/** The MTU of links between switches. It leaves room for the VXLAN header on the servers' 1500 bytes. */
export const FABRIC_MTU = 9216

const FIRST_UPLINK_PORT = 51
const PEERLINK_PORT = 49

export interface Topology {
  readonly nodes: readonly Node[]
  readonly cables: readonly (readonly [LinkEnd, LinkEnd])[]
}

/**
 * Connects every leaf and exit to every spine. Leaves form pairs with a peer link, and each server connects
 * to both leaves of its pair.
 */
export function buildLeafSpine(sizes: FabricSizes): Topology {
  const nodes: Node[] = []
  const add = (role: Role, count: number) => {
    const added = Array.from({ length: count }, (_, i) => ({
      name: `${role}${String(i + 1).padStart(2, '0')}`,
      role,
      number: i + 1,
      id: nodes.length + i + 1,
    }))
    nodes.push(...added)
    return added.map(({ name }) => name)
  }
  const spines = add('spine', sizes.spines)
  const leaves = add('leaf', sizes.leaves)
  const exits = add('exit', sizes.exits)
  const pairs = leaves.flatMap((_, i) => (i % 2 === 0 ? [leaves.slice(i, i + 2)] : []))
  const end = (node: string, port: string): LinkEnd => ({ node, port })
  const cables: (readonly [LinkEnd, LinkEnd])[] = []
  for (const [i, lower] of [...leaves, ...exits].entries())
    for (const [j, spine] of spines.entries())
      cables.push([end(lower, `swp${FIRST_UPLINK_PORT + j}`), end(spine, `swp${i + 1}`)])
  for (const [one = '', other] of pairs)
    if (other !== undefined) cables.push([end(one, `swp${PEERLINK_PORT}`), end(other, `swp${PEERLINK_PORT}`)])
  for (const [i, server] of add('server', sizes.servers).entries()) {
    const pair = pairs[Math.floor((i * pairs.length) / sizes.servers)] ?? []
    const port = `swp${i + 1}`
    for (const [j, leaf] of pair.entries()) cables.push([end(server, `eth${j + 1}`), end(leaf, port)])
  }
  return { nodes, cables }
}

export interface Neighbor {
  readonly port: string
  readonly peer: Node
  readonly peerPort: string
}

export function listNeighbors({ nodes, cables }: Topology, name: string): Neighbor[] {
  return cables.flatMap(([a, b]) =>
    [
      [a, b],
      [b, a],
    ].flatMap(([here, there]) =>
      here!.node === name
        ? [{ port: here!.port, peer: nodes.find((one) => one.name === there!.node)!, peerPort: there!.port }]
        : [],
    ),
  )
}
