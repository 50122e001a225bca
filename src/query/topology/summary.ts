import { DEVICE_STATE_LABELS } from '../../protocol/poller/device-state.ts'
import {
  assignFaultRoles,
  type FaultRole,
  findWorstState,
  type GroupLink,
  NODE_LEVELS,
  type NodeGroup,
  type NodeLevel,
  rankLinkState,
  type SummarizedTopology,
  type TopologyLink,
  type TopologyNode,
} from '../../protocol/query/topology.ts'
import { MAX_LOST_PATHS } from './faults.ts'
import { type AssessedTopology, compareByLoad } from './health.ts'

export const MAX_SUMMARY_LINKS = 5
/** A tier of up to this many nodes is shown node by node. A larger one shows only its worst nodes singly. */
const MAX_UNGROUPED_NODES = 6
const MAX_SINGLED_OUT_NODES = 3
/** A ring or a chain has as many tiers as nodes. The higher ones are shown as one. */
const MAX_TIER = 3

/** Reduces a topology to a size that does not depend on that of the network. */
export function summarizeTopology({
  nodes,
  links,
  loosePorts,
  lossyPaths,
  faults,
  isExplained,
  findAlertId,
}: AssessedTopology): Pick<
  SummarizedTopology,
  'links' | 'groups' | 'groupLinks' | 'groupPaths' | 'unexplained'
> {
  const severe = faults.filter(({ isSevere }) => isSevere)
  const roles = assignFaultRoles(severe)
  const members = groupNodes(nodes, links, roles)
  const indexes = new Map(members.flatMap((group, i) => group.map(({ hostname }) => [hostname, i] as const)))
  const listEnds = (link: TopologyLink) =>
    [indexes.get(link.hostname)!, indexes.get(link.peerHostname!)!].sort((a, b) => a - b)
  const groupLinks = [...Map.groupBy(links, (link) => listEnds(link).join()).values()].map(
    (all): GroupLink => {
      const state = findWorstState(all)
      const worst = all.find((link) => link.state === state)!
      const [from, to] = listEnds(worst) as [number, number]
      const hostname = worst.problems[0]?.hostname ?? worst.hostname
      return {
        from,
        to,
        links: all.length,
        state,
        hostname,
        reason: worst.reason,
        alertId: findAlertId(worst),
      }
    },
  )
  const notable = [...links, ...loosePorts].filter(
    (link) => link.state !== 'up' || link.bitsPerSecond !== null,
  )
  const paths = severe
    .flatMap(({ lostPaths }) => lostPaths)
    .map((ends) => ends.flatMap((name) => indexes.get(name) ?? []).sort((a, b) => a - b))
    .flatMap(([from, to]) => (from === undefined || to === undefined || from === to ? [] : { from, to }))
  notable.sort(compareByTrouble)
  const otherLinks = notable.filter((link) => link.state !== 'up' && findAlertId(link) === null)
  const otherPaths = lossyPaths.filter((path) => !isExplained(path))
  return {
    links: notable.slice(0, MAX_SUMMARY_LINKS),
    groups: members.map((group) => toGroup(group, roles)),
    groupLinks,
    groupPaths: [...new Map(paths.map((path) => [`${path.from} ${path.to}`, path])).values()].slice(
      0,
      MAX_LOST_PATHS,
    ),
    unexplained: {
      links: otherLinks.slice(0, MAX_SUMMARY_LINKS),
      linkCount: otherLinks.length,
      lossyPaths: otherPaths.slice(0, MAX_SUMMARY_LINKS),
      lossyPathCount: otherPaths.length,
    },
  }
}

const hasFaults = ({ problems }: TopologyLink) => problems.some(({ name }) => name !== 'utilization')

/** Worst first; then errors and drops before load; then the newest and the busiest. */
export const compareByTrouble = (a: TopologyLink, b: TopologyLink): number =>
  rankLinkState(b.state) - rankLinkState(a.state) ||
  Number(hasFaults(b)) - Number(hasFaults(a)) ||
  (b.since ?? 0) - (a.since ?? 0) ||
  compareByLoad(a, b)

const rankLevel = ({ level }: TopologyNode) => NODE_LEVELS.indexOf(level)
const capTier = ({ tier }: TopologyNode) => (tier === null ? null : Math.min(tier, MAX_TIER))

type Roles = ReadonlyMap<string, FaultRole>

function groupNodes(
  nodes: readonly TopologyNode[],
  links: readonly TopologyLink[],
  roles: Roles,
): TopologyNode[][] {
  const linkTrouble = new Map<string | null, number>()
  for (const { hostname, peerHostname, state } of links)
    for (const name of [hostname, peerHostname])
      linkTrouble.set(name, (linkTrouble.get(name) ?? 0) + rankLinkState(state))
  // A culprit comes before its victims. Having no agent is not a problem.
  const rankOwn = (node: TopologyNode) =>
    roles.get(node.hostname) === 'culprit'
      ? NODE_LEVELS.length
      : node.level === 'unknown'
        ? 0
        : rankLevel(node)
  const rankLinks = ({ hostname }: TopologyNode) => linkTrouble.get(hostname) ?? 0
  return [...Map.groupBy(nodes, capTier).values()].flatMap((tier) => {
    if (tier.length <= MAX_UNGROUPED_NODES) return tier.map((node) => [node])
    const worst = tier
      .filter((node) => rankOwn(node) + rankLinks(node) > 0)
      .sort((a, b) => rankOwn(b) - rankOwn(a) || rankLinks(b) - rankLinks(a))
      .slice(0, MAX_SINGLED_OUT_NODES)
    const singles = tier.filter((node) => worst.includes(node)).map((node) => [node])
    return [...singles, tier.filter((node) => !worst.includes(node))]
  })
}

function toGroup(members: readonly TopologyNode[], roles: Roles): NodeGroup {
  const worst = members.reduce((a, b) => (rankLevel(b) > rankLevel(a) ? b : a))
  const count = (level: NodeLevel) => members.filter((node) => node.level === level).length
  const countRole = (role: FaultRole) => members.filter(({ hostname }) => roles.get(hostname) === role).length
  return {
    tier: capTier(worst),
    hostname: members.length === 1 ? worst.hostname : null,
    levels: { good: count('good'), unknown: count('unknown'), warning: count('warning'), bad: count('bad') },
    roles: { culprit: countRole('culprit'), victim: countRole('victim') },
    worstHostname: worst.hostname,
    reason: describeNode(worst),
  }
}

/** Returns a node's worst problem, or an empty string. */
export function describeNode({ hostname, agentStatus, deviceState = 'ok', problems }: TopologyNode): string {
  if (deviceState !== 'ok') return `${hostname}: ${DEVICE_STATE_LABELS[deviceState]}`
  if (agentStatus === 'Rotten' || agentStatus === 'Waiting') return `${hostname}: agent is ${agentStatus}`
  return problems[0]?.message ?? (agentStatus === null ? `${hostname} has no agent` : '')
}
