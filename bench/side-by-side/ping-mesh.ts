import type { FabricNetwork } from '../../lab/fabric/network.ts'
import { EXTERNAL } from '../../lab/fabric/outages.ts'
import { loopback, type Node } from '../../lab/fabric/topology.ts'

export interface PingPair {
  readonly from: Node
  readonly to: Node
  readonly target: string
}

export function listEndpoints(node: Node): string[] {
  if (node.role === 'server') return [`172.16.${node.number % 2 === 1 ? 10 : 20}.${100 + node.number}`]
  return node.role === 'exit' ? [loopback(node), EXTERNAL] : [loopback(node)]
}

/** Lists the pairs that answer: among the switches' loopbacks, and among the servers and the outside. */
export async function findPingMesh(fabric: FabricNetwork): Promise<PingPair[]> {
  const { nodes } = fabric.topology
  const pairs = nodes
    .flatMap((from) => nodes.flatMap((to) => listEndpoints(to).map((target) => ({ from, to, target }))))
    .filter(
      ({ from, to, target }) =>
        from !== to && (from.role === 'server') === (to.role === 'server' || target === EXTERNAL),
    )
  const lost = await listLostPairs(fabric, pairs)
  return pairs.filter((pair) => !lost.includes(pair))
}

/** The ground truth for both tools. A server sends packets of full size. */
export async function listLostPairs(fabric: FabricNetwork, pairs: readonly PingPair[]): Promise<PingPair[]> {
  const lost = [...Map.groupBy(pairs, ({ from }) => from)].map(async ([from, own]) => {
    const options = from.role === 'server' ? ['--size=1472', '--dontfrag'] : [`--src=${loopback(from)}`]
    const { out } = await fabric
      .getNode(from.name)
      .run('fping', '-a', '-r2', '-t300', ...options, ...own.map(({ target }) => target))
    return own.filter(({ target }) => !out.split('\n').includes(target))
  })
  return (await Promise.all(lost)).flat()
}
