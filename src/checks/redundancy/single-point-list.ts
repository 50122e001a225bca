import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { formatShortList } from '../../base/text/format/short-list.ts'
import { CablingIslands, OUTSIDE } from '../../network/analysis/cabling-islands.ts'
import { createFailure } from '../../network/analysis/failure.ts'
import { formatPort, PortMap } from '../../network/analysis/port-map.ts'
import { findRedundancy, type Redundancy } from '../../network/analysis/redundancy.ts'
import type { SinglePoint } from '../../network/analysis/single-points.ts'
import { findPaths } from '../../network/graph/path-model.ts'
import type { CheckListing } from '../engine/types.ts'
import { type DependentPairs, PairCounter } from './dependents.ts'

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
  async list(snapshot, hostnames, giveWay) {
    const selected = new Set<string | undefined>(hostnames)
    const ports = PortMap.of(snapshot)
    // A poll may move the graph on, so it is not read after giving way.
    const islands = new CablingIslands({ ...findPaths(snapshot), snapshot, ports })
    const points = [...(await collectPoints(findRedundancy(snapshot), giveWay))]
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
    const rows = points.slice(0, MAX_LISTED_POINTS).map(({ port, hostname, byHost }) => {
      const failure = port ? createFailure(ports, [], [port]) : createFailure(ports, [hostname])
      const findIsland = islands.split(failure)
      const mayReroute = islands.createRerouteTest(failure)
      const isCut = ({ destination: { owners, key }, sources: [source] }: DependentPairs) =>
        owners.length > 0
          ? !owners.some((owner) => mayReroute(source!, owner))
          : findIsland(source!).size === 1 || (key.text.endsWith('/0') && !mayReroute(source!, OUTSIDE))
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
async function collectPoints(destinations: readonly Redundancy[], giveWay: () => Promise<void> | undefined) {
  const counter = new PairCounter()
  const points = new Map<SinglePoint, Map<string, DependentPairs>>()
  for (const destination of destinations) {
    counter.add(destination)
    await giveWay()
  }
  for (const destination of destinations) {
    for (const [hostname, sources] of counter.group(destination, destination.dependent.keys()))
      for (const source of sources)
        for (const point of destination.dependent.get(source)!) {
          const byHost = points.get(point) ?? points.set(point, new Map()).get(point)!
          if (!byHost.has(hostname)) byHost.set(hostname, { destination, sources: [source] })
        }
    await giveWay()
  }
  return points
}
