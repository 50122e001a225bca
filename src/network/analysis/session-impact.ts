import {
  type BgpSession,
  EVPN_FAMILY,
  findSessionPeer,
  listSessions,
  listSuppliedFamilies,
} from './bgp-sessions.ts'
import { FATE } from './failed-graph.ts'
import type { ImpactFinding } from './failure.ts'
import type { ImpactContext } from './impact-context.ts'

/** The routes of one address family that a node gets from a peer. */
interface Feed {
  readonly from: string
  readonly to: string
  readonly isInternal: boolean
  readonly isLost: boolean
}

/**
 * Finds the nodes that would lose the source of their routes, such as a route reflector that carries no
 * traffic. Policies are not modeled: any other chain of sessions that supply routes counts.
 */
export function assessSessions(context: ImpactContext): ImpactFinding[] {
  const { snapshot, network, ports, endpoints } = context
  const byFamily = new Map<string, Feed[]>()
  for (const to of snapshot.hostnames)
    for (const session of listSessions(snapshot, to)) {
      const from = findSessionPeer(network, ports, session)
      const feed = { from, to, isInternal: session.isInternal, isLost: isLost(context, session, from) }
      for (const family of listSuppliedFamilies(snapshot, session))
        (byFamily.get(family) ?? byFamily.set(family, []).get(family)!).push(feed)
    }
  const vteps = new Set(endpoints.routers.flatMap(({ hostname, vnis }) => (vnis.length > 0 ? hostname : [])))
  return [...byFamily].flatMap(([family, feeds]): ImpactFinding | [] => {
    const starved = [
      ...listStarved(context, feeds),
      ...listUnreflected(context, feeds),
      // A leaf's MLAG peer may not pass on what a spine did.
      ...(family === EVPN_FAMILY
        ? listStarved(
            context,
            feeds.filter(({ from, to }) => !vteps.has(from) || !vteps.has(to)),
          )
        : []),
    ]
    const nodes = [...new Set(starved)].filter((hostname) => context.findIsland(hostname).size > 1)
    const reason = `no other BGP session supplies the same ${family === EVPN_FAMILY ? 'EVPN ' : ''}routes`
    return nodes.length > 0 ? { result: 'reconvergence', code: 'bgp', nodes, reason } : []
  })
}

function isLost(
  { failure, failed, ports, snapshot }: ImpactContext,
  session: BgpSession,
  peer: string,
): boolean {
  const { hostname, vrf, peerIp, peerName } = session
  if (failure.nodes.has(hostname) || failure.nodes.has(peer)) return true
  if (peerIp !== undefined)
    return (failed.findFate(hostname, vrf, peerIp) & (FATE.lost | FATE.stranded)) !== 0
  if (!ports.list(hostname).some((port) => failure.ports.has(port))) return false
  const names = [peerName, snapshot.findLink(hostname, peerName)?.parent ?? []].flat()
  const carriers = names.flatMap((name) => ports.find({ hostname, interface: String(name) }))
  return carriers.length > 0 && carriers.every((port) => failure.ports.has(port))
}

/** Lists the nodes to which only lost sessions lead from a node that stays up. */
function listStarved({ failure }: ImpactContext, feeds: readonly Feed[]): string[] {
  const index = (isLost: boolean) =>
    Map.groupBy(
      feeds.filter((feed) => feed.isLost === isLost),
      ({ from }) => from,
    )
  const lost = index(true)
  const kept = index(false)
  const served = new Map<string, ReadonlySet<string>>()
  return [...lost.keys()].flatMap((origin) => {
    if (failure.nodes.has(origin)) return []
    const waiting = new Set(lost.get(origin)!.map(({ to }) => to))
    for (const node of waiting)
      if (failure.nodes.has(node)) for (const { to } of lost.get(node) ?? []) waiting.add(to)
    for (const node of failure.nodes) waiting.delete(node)
    const reached = new Set([origin])
    const missing = new Set(waiting)
    for (const node of reached) {
      missing.delete(node)
      // What an earlier origin reaches, this one reaches through it.
      if (served.has(node)) for (const other of served.get(node)!) missing.delete(other)
      if (missing.size === 0) break
      for (const { to } of kept.get(node) ?? []) reached.add(to)
    }
    served.set(origin, waiting.difference(missing))
    return [...missing]
  })
}

/** iBGP does not pass routes along a chain, so the clients of a failed node need a peer in common. */
function listUnreflected({ failure }: ImpactContext, feeds: readonly Feed[]): string[] {
  const byPeer = Map.groupBy(
    feeds.filter(({ isInternal }) => isInternal),
    ({ from }) => from,
  )
  const audiences = [...byPeer].map(
    ([peer, own]) => new Set([peer, ...own.flatMap(({ to, isLost }) => (isLost ? [] : to))]),
  )
  return [...failure.nodes].flatMap((reflector) => {
    const clients = new Set(byPeer.get(reflector)?.map(({ to }) => to)).difference(failure.nodes)
    return clients.size < 2 || audiences.some((audience) => clients.isSubsetOf(audience)) ? [] : [...clients]
  })
}
