import { naturalCompare } from '../base/text/format/natural-sort.ts'
import { isPointToPointSubnet, parsePrefix } from '../base/text/net/ip.ts'
import { identifyRoute, isInternet, isMeasuredLoss, type TrafficLoss } from '../protocol/alerts/diagnosis.ts'
import { SEVERITIES, type Severity } from '../protocol/alerts/notifications.ts'
import { selectVictims } from '../protocol/alerts/victims.ts'
import { memoizeByMembers } from './member-cache.ts'
import type { NetworkGraph } from './network-graph.ts'
import { getDiagnosis, getKind, type TrackedCondition } from './tracked-condition.ts'

const ENDS_OF_ONE_PATH = 2

/** What the conditions of an alert mean for users. */
export interface Impact {
  readonly severity: Severity
  /** The highest severity of a condition, whatever its impact. */
  readonly conditionSeverity: Severity
  /** The nodes that are cut off, end hosts first. */
  readonly affected: readonly string[]
  /** True if they have lost the Internet, and still reach most of each other. */
  readonly isInternetOutage: boolean
}

/** A spine that loses a link also loses its own path to that leaf, which no user notices. */
export function findUserLoss(member: TrackedCondition, graph: NetworkGraph): TrafficLoss | undefined {
  const { loss, hasPorts } = getDiagnosis(member.condition)
  const isByLink = !member.isOriginal || getKind(member) === 'link-down'
  if (!loss || (isByLink && !hasPorts && graph.isIncidental(loss))) return undefined
  const { senders = {}, receivers } = loss
  // No host is on the link between two routers.
  const isRouter = (name: string) => !graph.endHosts.has(name) && !parsePrefix(name)
  if (receivers?.length === 0 || (isPointToPointSubnet(loss.prefix ?? '') && receivers?.every(isRouter)))
    return undefined
  const listSenders = (node: string) => (Object.hasOwn(senders, node) ? senders[node]! : [])
  if (receivers)
    return { from: [...new Set([...loss.from.flatMap(listSenders), ...loss.from])], to: receivers }
  // The port of a host drops both directions, which makes every node a source and a destination.
  const host = [member.condition.hostname, member.condition.peer].find(
    (node = '') => graph.endHosts.has(node) && loss.from.includes(node) && loss.to.includes(node),
  )
  return host === undefined ? loss : { from: loss.from.filter((node) => node !== host), to: [host] }
}

/** Also counts the host that a flapping link cuts off, which the model does not show while the link is up. */
export function findPagedLoss(member: TrackedCondition, graph: NetworkGraph): TrafficLoss | undefined {
  return getKind(member) === 'link-flaps' ? graph.findHostLoss(member.condition) : findUserLoss(member, graph)
}

/** Takes at least one member. */
export const measureExtent = memoizeByMembers(assessImpact)

function assessImpact(members: readonly TrackedCondition[], graph: NetworkGraph): Impact {
  const conditionSeverity = SEVERITIES.findLast((level) =>
    members.some(({ condition }) => condition.severity === level),
  )!
  const losses = members.flatMap((member) => findPagedLoss(member, graph) ?? [])
  const faulty = findFaultyNodes(members)
  const isLocal = (node: string) => graph.listAttachments(node).some((name) => faulty.has(name))
  const spare = members.flatMap(({ condition }) => (getDiagnosis(condition).isSpare ? condition : []))
  const isOnSpareCable = ({ condition: { scope, hostname, interface: port } }: TrackedCondition) =>
    scope === 'link' && spare.some((other) => other.hostname === hostname && other.interface === port)
  // The bridge of such a port may go down with it.
  const isOnHostPort = (member: TrackedCondition) =>
    member.isOriginal
      ? (member.hasLostHost ?? member.isHostOff) && !getDiagnosis(member.condition).shutPort
      : member.condition.scope === 'link' && faulty.size > 0
  const isOnlyHosts = members.every(isOnHostPort)
  const isHarmless = members.every(isOnSpareCable) || (isOnlyHosts && !members.some((one) => one.hasLostHost))
  const hasNewLoss = members.some((member) => !member.repeats && findPagedLoss(member, graph))
  const senders = new Set(losses.flatMap(({ from, to }) => (to.some(isInternet) ? from : [])))
  const lostNodes = new Set(losses.flatMap(({ to }) => to.filter((name) => !parsePrefix(name))))
  return {
    severity: hasNewLoss ? 'CRITICAL' : isHarmless ? 'INFO' : isOnlyHosts ? 'WARNING' : conditionSeverity,
    conditionSeverity,
    isInternetOutage: senders.size > 2 * lostNodes.size,
    affected: selectVictims(narrowToDeadNodes(losses, members, graph), isLocal).sort(
      (a, b) => Number(graph.endHosts.has(b)) - Number(graph.endHosts.has(a)) || naturalCompare(a, b),
    ),
  }
}

/** A route that several nodes lack is not getting out, also if each has it in another VRF. */
function findFaultyNodes(members: readonly TrackedCondition[]): Set<string> {
  const faults = members.flatMap(({ isOriginal, condition }) => (isOriginal ? condition : []))
  const byRoute = Map.groupBy(faults, (condition) => {
    const { gap } = getDiagnosis(condition)
    return gap?.origins.length === 1 ? identifyRoute(gap) : condition
  })
  return new Set(
    byRoute.values().map(([first, ...others]) => {
      const isWidespread = others.some(({ hostname }) => hostname !== first!.hostname)
      return isWidespread ? getDiagnosis(first!).gap!.origins[0]! : first!.hostname
    }),
  )
}

/**
 * Counts the nodes at either end of a lost path. Probes repeat what the model shows, in both directions and
 * for up to a minute longer, so they count only in an alert that has had no other loss.
 * @param current those of an alert's members that hold, or have only just ended
 */
export function countLostEnds(
  current: readonly TrackedCondition[],
  members: readonly TrackedCondition[],
  graph: NetworkGraph,
): number {
  // The effects of a cable that passes nothing appear over minutes, as ARP and MAC entries expire.
  if (current.some(({ condition }) => getDiagnosis(condition).isSevered)) return graph.nodeCount
  const isModeled = (member: TrackedCondition) => !isMeasuredLoss(getKind(member))
  const hasModeledLoss = members.some((member) => isModeled(member) && findPagedLoss(member, graph))
  const counted = hasModeledLoss ? current.filter(isModeled) : current
  const lossy = counted.filter((member) => findPagedLoss(member, graph))
  const total = lossy.filter((member) => isModeled(member) || getDiagnosis(member.condition).isUnanswered)
  const losses = total.map((member) => findPagedLoss(member, graph)!)
  const endCount = new Set(losses.flatMap(({ from, to }) => [...from, ...to])).size
  // The paths across one lossy place are found one by one, over minutes. That is no spread.
  return Math.max(endCount, lossy.length > total.length ? ENDS_OF_ONE_PATH : 0)
}

/**
 * The cable to a dead leaf drops both directions, so both ends of its loss mix the leaf with healthy nodes.
 * Reduces such a loss to the leaf and what is behind it.
 */
function narrowToDeadNodes(
  losses: readonly TrafficLoss[],
  members: readonly TrackedCondition[],
  graph: NetworkGraph,
): readonly TrafficLoss[] {
  const dead = new Set(
    members.flatMap((member) => (getKind(member) === 'node-down' ? member.condition.hostname : [])),
  ).difference(graph.transitRouters)
  if (dead.size === 0) return losses
  const main = graph.findMainComponent(dead)
  const isBehind = (node: string) =>
    !main.has(node) || graph.listAttachments(node).some((name) => dead.has(name))
  return losses.map((loss) => {
    if (!loss.from.some((node) => dead.has(node))) return loss
    // The graph has no host without an agent.
    const victims = new Set(loss.victims ?? loss.from)
    const ends = [...new Set([...loss.from, ...loss.to])]
    return { from: ends.filter((name) => (parsePrefix(name) ? victims.has(name) : isBehind(name))), to: [] }
  })
}
