import {
  appendVrf,
  type DraftNode,
  findAddress,
  getVersion,
  type Member,
  type NetworkDraft,
} from './draft.ts'

/** The two ends of a link, as one router sees it. */
export interface NextHop {
  readonly near: Member
  readonly far: Member
}

export function listNeighbors(draft: NetworkDraft, router: DraftNode): NextHop[] {
  return draft.links.flatMap(({ members: [a, b] }) => {
    if (a!.node === router) return { near: a!, far: b! }
    return b!.node === router ? { near: b!, far: a! } : []
  })
}

/** Returns the next hops on the shortest paths to any of the targets. It is empty on a target. */
export function findNextHops(draft: NetworkDraft, from: DraftNode, targets: readonly DraftNode[]): NextHop[] {
  const distances = new Map(targets.map((node) => [node, 0]))
  for (const [node, distance] of distances)
    for (const { far } of listNeighbors(draft, node))
      if (!distances.has(far.node)) distances.set(far.node, distance + 1)
  return listNeighbors(draft, from).filter(({ far }) => distances.get(far.node)! < distances.get(from)!)
}

/** @param options as in `table 100` */
export function formatKernelRoute(prefix: string, hops: readonly NextHop[], options = ''): string {
  const version = getVersion(prefix)
  const paths = hops.map(
    ({ near, far }) =>
      `${hops.length > 1 ? 'nexthop ' : ''}via ${findAddress(far, version)} dev ${near.device}`,
  )
  const command = `ip -${version} route replace ${prefix}`
  return [options.includes('table') ? command : appendVrf(command, hops[0]!.near.node), options, ...paths]
    .filter(Boolean)
    .join(' ')
}
