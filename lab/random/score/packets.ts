/** What the packets say about a change. Nothing here asks netq. */

import { getVersion } from '../network/draft.ts'
import {
  type Change,
  type ChangeEffect,
  type NetworkFacts,
  type NetworkState,
  type NodeFacts,
  PROBE_KINDS,
  type Probe,
  parseProbe,
} from '../recording.ts'

/** Lists the probes that a node sends: all kinds to the other endpoints, and pings to the other addresses. */
export function listProbes({ nodes, hasOnlyPings }: NetworkFacts, source: NodeFacts): Probe[] {
  const kinds = hasOnlyPings ? ['ping'] : PROBE_KINDS
  const others = source.isOutside ? [] : nodes.filter((node) => node !== source)
  const sendsBulk = source.takesBulkProbes && source.hasAgent
  const bulkTargets = sendsBulk ? others.flatMap(listBulkTargets) : []
  return source.endpoints.flatMap((from) => {
    const toProbes = (kind: string, targets: readonly string[]) =>
      targets.filter((to) => getVersion(to) === getVersion(from)).map((to) => `${kind} ${from} ${to}`)
    const endpoints = others.flatMap((node) => node.endpoints)
    const addresses = others.flatMap((node) => node.otherAddresses)
    return [
      ...toProbes('ping', addresses),
      ...kinds.flatMap((kind) => toProbes(kind, kind === 'bulk' ? bulkTargets : endpoints)),
    ]
  })
}

/** Of a router, one address on a link in each IP version. */
function listBulkTargets({ isHost, isOutside, endpoints, otherAddresses }: NodeFacts): readonly string[] {
  if (isHost) return endpoints
  return isOutside ? [] : [...Map.groupBy(otherAddresses, getVersion).values()].map(([first]) => first!)
}

/** Returns undefined if the address is no endpoint. */
const findOwner = ({ nodes }: NetworkFacts, ip: string): NodeFacts | undefined =>
  nodes.find(({ endpoints }) => endpoints.includes(ip))

export const listEndpointProbes = (facts: NetworkFacts): Probe[] =>
  facts.nodes.flatMap((node) => listProbes(facts, node)).filter((one) => findOwner(facts, parseProbe(one).to))

export function isEndpointPing(facts: NetworkFacts, probe: Probe): boolean {
  const { kind, to } = parseProbe(probe)
  return kind === 'ping' && findOwner(facts, to) !== undefined
}

/** True if a size is lost, and not just a port: a large ping, or the transfer on a connection that opens. */
export function isLargePacketLoss(lost: readonly Probe[]): boolean {
  return lost
    .map(parseProbe)
    .some(
      ({ kind, from, to }) => kind === 'large' || (kind === 'bulk' && !lost.includes(`tcp ${from} ${to}`)),
    )
}

/** Returns the names of the two nodes of a probe. */
export function listEnds({ nodes }: NetworkFacts, probe: Probe): string[] {
  const { from, to } = parseProbe(probe)
  const findNode = (ip: string) =>
    nodes.find((node) => [...node.endpoints, ...node.otherAddresses].includes(ip))!
  return [findNode(from).name, findNode(to).name]
}

/**
 * - `outage`: pings between endpoints are lost.
 * - `partial`: only large pings or TCP connections are.
 * - `agentless` and `withdrawal` are counted apart.
 */
export const CHANGE_CLASSES = ['outage', 'partial', 'harmless', 'agentless', 'withdrawal'] as const
export type ChangeClass = (typeof CHANGE_CLASSES)[number]

export interface PacketVerdict {
  readonly class: ChangeClass
  /** The probes between endpoints that were answered before, and no longer are. Pings come first. */
  readonly lost: readonly Probe[]
  /**
   * True if a link's or gateway's address is lost for some and still answers others, or if a container on
   * another node is cut off. It may page or not.
   */
  readonly hasSideLoss: boolean
}

export function classifyChange(
  facts: NetworkFacts,
  before: NetworkState,
  change: Change,
  { unanswered, withdrawn }: ChangeEffect,
): PacketVerdict {
  const earlier = new Set(before.unanswered)
  const now = new Set(unanswered)
  const hasLeft = change.family === 'departure'
  const all = [...now.difference(earlier)].filter(
    (probe) => !(hasLeft && listEnds(facts, probe).includes(change.node)),
  )
  const rank = (probe: Probe) => PROBE_KINDS.indexOf(parseProbe(probe).kind)
  const lost = all.filter((probe) => findOwner(facts, parseProbe(probe).to)).sort((a, b) => rank(a) - rank(b))
  const answered = facts.nodes.flatMap((node) => listProbes(facts, node)).filter((probe) => !now.has(probe))
  const alive = new Set(answered.map(parseProbe).flatMap(({ kind, to }) => (kind === 'ping' ? to : [])))
  const containers = facts.nodes.flatMap((node) =>
    node.isHost && node.name !== change.node ? node.otherAddresses : [],
  )
  const hasSideLoss = all
    .filter((probe) => !lost.includes(probe))
    .map(parseProbe)
    .some(({ to }) => alive.has(to) || containers.includes(to))
  const isWithdrawn = (probe: Probe) => probe.split(' ').some((word) => withdrawn.includes(word))
  const findClass = (): ChangeClass => {
    if (hasLeft && lost.length === 0) return 'harmless'
    if (!facts.nodes.find(({ name }) => name === change.node)!.hasAgent) return 'agentless'
    if (lost.length === 0) return 'harmless'
    if (lost.every(isWithdrawn)) return 'withdrawal'
    return rank(lost[0]!) === 0 ? 'outage' : 'partial'
  }
  return { class: findClass(), lost, hasSideLoss }
}
