import { formatAge } from '../../base/text/format/duration.ts'
import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { formatTable } from '../../base/text/format/table.ts'
import { formatSiUnits } from '../../base/text/format/units.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import {
  CABLE_STATES,
  type FullTopology,
  type LinkState,
  type SummarizedTopology,
  type TopologyLink,
} from '../../protocol/query/topology.ts'
import { summarizeHostsForWarning } from '../core/agent-warnings.ts'
import { buildResultJson, createHostFilter, defineQuery } from '../core/handler.ts'
import { toHeaders } from '../core/result-columns.ts'
import { formatKnown, formatPercent } from '../samples/sample-query.ts'
import { TopologyCache, type TopologySnapshot } from './cache.ts'
import type { AssessedTopology } from './health.ts'
import { NODE_TITLES, TOPOLOGY_SCHEMA } from './schema.ts'
import { compareByTrouble, describeNode, MAX_SUMMARY_LINKS, summarizeTopology } from './summary.ts'

const MAX_LINKS = 100_000
const MAX_LOSSY_PATHS = 100

const sharedCaches = new WeakMap<object, TopologyCache>()

function getCache(key: object | undefined): TopologyCache {
  if (!key) return new TopologyCache(false)
  if (!sharedCaches.has(key)) sharedCaches.set(key, new TopologyCache(true))
  return sharedCaches.get(key)!
}

/** Handles `show topology`: the links and nodes, with what is wrong with each. */
export const topologyHandler = defineQuery(
  builtinQueries.topology,
  TOPOLOGY_SCHEMA,
  async ({ hostname, selectedHosts, args }, sources, at) => {
    const snapshot = await getCache(sources.cacheKey).read(sources, at, args.around === true)
    const selected =
      hostname === undefined ? snapshot : selectHosts(snapshot, createHostFilter({ hostname, selectedHosts }))
    const { nodes, links, lossyPaths, faults } = selected
    const isSummary = args.summary === true
    const toAge = (time: number) => Math.max(0, at - time) / 1000
    const content: FullTopology | SummarizedTopology = {
      ...(isSummary ? summarizeTopology(selected) : { links: links.slice(0, MAX_LINKS), nodes, faults }),
      lossyPaths: lossyPaths.slice(0, isSummary ? MAX_SUMMARY_LINKS : MAX_LOSSY_PATHS),
      counts: {
        nodes: nodes.length,
        links: countByState(links),
        measuredLinks: links.filter(({ bitsPerSecond }) => bitsPerSecond !== null).length,
        lossyPaths: lossyPaths.length,
      },
      checksComplete: snapshot.state.areAlertsEvaluated && snapshot.omittedConditions === 0,
      pending: snapshot.pending,
      unavailable: snapshot.unavailable,
      ageSeconds: toAge(snapshot.time),
      trafficAgeSeconds: snapshot.trafficTime === undefined ? null : toAge(snapshot.trafficTime),
    }
    const warnings = buildWarnings(snapshot)
    if (hostname !== undefined && nodes.length === 0)
      warnings.push(queryWarnings.create('unknown-host', { hostname }))
    if (args.json !== true) return { text: formatTopology(content, selected), warnings }
    const isTruncated = !isSummary && links.length > MAX_LINKS
    const freshness = { health: snapshot.state.health, at: snapshot.time }
    return { json: buildResultJson(content, { isTruncated }, warnings, freshness), warnings }
  },
)

/** Selects the matching hosts, their links and their neighbors. */
function selectHosts(all: AssessedTopology, matches: (hostname: string) => boolean): AssessedTopology {
  const isSelected = ({ hostname, peerHostname }: Pick<TopologyLink, 'hostname' | 'peerHostname'>) =>
    matches(hostname) || (peerHostname !== null && matches(peerHostname))
  const links = all.links.filter(isSelected)
  const ends = new Set(links.flatMap(({ hostname, peerHostname }) => [hostname, peerHostname]))
  const nodes = all.nodes.filter(({ hostname }) => ends.has(hostname) || matches(hostname))
  const alertIds = new Set(
    [...nodes, ...links].flatMap(({ problems }) => problems.map(({ alertId }) => alertId)),
  )
  return {
    ...all,
    nodes,
    links,
    faults: all.faults.filter(({ alertId }) => alertIds.has(alertId)),
    loosePorts: all.loosePorts.filter(isSelected),
    lossyPaths: all.lossyPaths.filter(isSelected),
  }
}

function countByState(links: readonly TopologyLink[]): Record<LinkState, number> {
  const counts = Object.fromEntries(CABLE_STATES.map((state) => [state, 0])) as Record<LinkState, number>
  for (const { state } of links) counts[state]++
  return counts
}

function buildWarnings(snapshot: TopologySnapshot): QueryWarning[] {
  const { state, pending, omittedConditions: conditions, truncatedHosts } = snapshot
  const truncated = summarizeHostsForWarning(truncatedHosts, (hostname) => ({ hostname }))
  return [
    ...snapshot.warnings,
    ...(state.alerts.live ? [] : [queryWarnings.create('alerts-unverified')]),
    ...(conditions > 0 ? [queryWarnings.create('topology-conditions-omitted', { conditions })] : []),
    ...(truncatedHosts.length > 0 ? [queryWarnings.create('topology-neighbors-omitted', truncated)] : []),
    ...(pending.length > 0 ? [queryWarnings.create('topology-pending', { parts: pending.join(', ') })] : []),
  ]
}

/** Worst first, and the links that are up by name. */
const compareForListing = (a: TopologyLink, b: TopologyLink): number =>
  (a.state === 'up' && b.state === 'up' ? 0 : compareByTrouble(a, b)) ||
  naturalCompare(a.hostname, b.hostname) ||
  naturalCompare(a.interface, b.interface)

function formatTopology(content: FullTopology | SummarizedTopology, { nodes }: AssessedTopology): string {
  const { links, counts, ageSeconds } = content
  const states = CABLE_STATES.filter((state) => state === 'up' || counts.links[state] > 0)
  const totals = states.map((state) => `${counts.links[state]} ${state}`).join(', ')
  const age = ageSeconds >= 1 ? ` (read ${formatAge(ageSeconds * 1000)} ago)` : ''
  // A summary is already in order.
  const linkCells = ('groups' in content ? links : links.toSorted(compareForListing)).map((link) => [
    ...[link.hostname, link.interface, link.peerHostname ?? '-', link.peerInterface ?? '-', link.state],
    formatKnown(link.bitsPerSecond, (bits) => formatSiUnits(bits, 'bit/s')),
    formatKnown(link.utilization, formatPercent),
    link.reason || '-',
  ])
  const nodeCells = nodes
    .filter(({ level }) => level === 'bad' || level === 'warning')
    .map((node) => [node.hostname, describeNode(node)])
  return [
    `Nodes: ${counts.nodes}. Links: ${totals}${age}\n`,
    ...(linkCells.length > 0 ? [formatTable(toHeaders(TOPOLOGY_SCHEMA.columns), linkCells)] : []),
    ...(nodeCells.length > 0 ? [formatTable(Object.values(NODE_TITLES), nodeCells)] : []),
  ].join('\n')
}
