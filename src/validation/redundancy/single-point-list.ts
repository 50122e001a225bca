import { CablingIslands } from '../../network/analysis/cabling-islands.ts'
import { createFailure } from '../../network/analysis/failure.ts'
import { formatPort, PortMap } from '../../network/analysis/port-map.ts'
import { findRedundancy } from '../../network/analysis/redundancy.ts'
import type { SinglePoint } from '../../network/analysis/single-points.ts'
import { findPaths } from '../../network/graph/path-model.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { formatShortList } from '../../text/format/short-list.ts'
import type { CheckListing } from '../engine/types.ts'
import { type DependentPairs, groupByDependent } from './dependents.ts'

/** Each takes a search of the cabling. */
const MAX_LISTED_POINTS = 500

export const singlePointList: CheckListing = {
  name: 'singlePoints',
  title: 'Single points of failure',
  columns: {
    hostname: 'Hostname',
    interface: 'Interface',
    peer: 'Peer',
    result: 'If It Fails',
    dependents: 'Dependents',
  },
  list(snapshot, hostnames) {
    const [selected, ports] = [new Set<string | undefined>(hostnames), PortMap.of(snapshot)]
    const points = [...collectPoints(snapshot)]
      .map(([point, byHost]) => {
        const port = typeof point === 'string' ? undefined : point
        return { port, hostname: port?.hostname ?? String(point), byHost }
      })
      .filter(({ port, hostname, byHost }) =>
        [hostname, port?.peer?.hostname, ...byHost.keys()].some((name) => selected.has(name)),
      )
      .sort(
        (a, b) =>
          b.byHost.size - a.byHost.size ||
          naturalCompare(a.hostname, b.hostname) ||
          naturalCompare(a.port?.interface ?? '', b.port?.interface ?? ''),
      )
    let islands: CablingIslands | undefined
    const rows = points.slice(0, MAX_LISTED_POINTS).map(({ port, hostname, byHost }) => {
      islands ??= new CablingIslands(findPaths(snapshot), ports, snapshot.hostnames)
      const findIsland = islands.split(
        port ? createFailure(ports, [], [port]) : createFailure(ports, [hostname]),
      )
      const isCut = ({ destination: { owners }, sources: [source] }: DependentPairs) =>
        owners.length > 0
          ? !owners.some((owner) => findIsland(source!).has(owner))
          : findIsland(source!).size === 1
      const cut = [...byHost].flatMap(([name, pair]) => (isCut(pair) ? name : []))
      return {
        hostname,
        interface: port?.interface ?? null,
        peer: port?.peer ? formatPort(port.peer) : null,
        result: cut.length > 0 ? 'cut' : 'reconvergence',
        dependents: formatShortList((cut.length > 0 ? cut : [...byHost.keys()]).sort(naturalCompare)),
      }
    })
    return { rows, total: points.length }
  },
}

/** Returns the nodes that depend on each point, each with one of its pairs. */
function collectPoints(snapshot: NetworkState): Map<SinglePoint, Map<string, DependentPairs>> {
  const points = new Map<SinglePoint, Map<string, DependentPairs>>()
  for (const [hostname, groups] of groupByDependent(findRedundancy(snapshot)))
    for (const { destination, sources } of groups)
      for (const source of sources)
        for (const point of destination.dependent.get(source)!) {
          const byHost = points.get(point) ?? points.set(point, new Map()).get(point)!
          if (!byHost.has(hostname)) byHost.set(hostname, { destination, sources: [source] })
        }
  return points
}
