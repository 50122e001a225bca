import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import { formatShortList } from '../../base/text/format/short-list.ts'
import { formatPort } from '../../network/cabling/ports.ts'
import { Baseline, formatLossId } from '../../network/expectations/baseline.ts'
import type { LagDetector } from '../../network/forwarding/lag-detector.ts'
import type { PathStop } from '../../network/forwarding/path.ts'
import { toUnknown, untraceableReasons } from '../../network/forwarding/path-outcomes.ts'
import { getFact, getTraits, identifyStop, isMissingData } from '../../network/forwarding/stop-traits.ts'
import type { FlowStop } from '../../network/graph/elements.ts'
import { type FlowEndpoint, findEndpoints, getEndpointName } from '../../network/graph/endpoints.ts'
import { findLastEdges } from '../../network/graph/last-edges.ts'
import { findPaths } from '../../network/graph/path-model.ts'
import { SourceSet } from '../../network/graph/source-set.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import {
  formatScope,
  type LostPairs,
  limitFlowNames,
  type TrafficLoss,
} from '../../protocol/alerts/diagnosis.ts'
import { selectVictims, toInternetLoss } from '../../protocol/alerts/victims.ts'
import { formatVrfSuffix } from '../../tables/core/event-builder.ts'
import { linkTable } from '../../tables/link/link.ts'
import type { FindingPart, HostTestOutcome, TestFinding } from '../engine/types.ts'
import {
  countPairs,
  type FailedFlow,
  FlowMerger,
  listDestinations,
  listLosses,
  listPairs,
} from './failed-pairs.ts'
import { isLinkAddressLoss } from './link-addresses.ts'
import {
  diagnoseDrop,
  findExpectedPrefix,
  formatSentence,
  groupIntoParts,
  isGap,
  isMissingRoute,
  listDistinct,
  listStopNodes,
} from './stop-diagnosis.ts'
import { isAwaitingData, listExits, toUnverifiedPart } from './unverified-paths.ts'

/** Each alert stores its losses. Without the parts, a second fault on their paths is critical too. */
const MAX_NAMES_IN_PARTS = 200

/** Groups failed pairs by the node and the reason where their packets die. */
export class CulpritTally {
  private readonly snapshot: NetworkState
  private readonly vteps: ReadonlyMap<string, FlowEndpoint>
  readonly flows: FailedFlow[] = []
  private readonly merger = new FlowMerger()
  private readonly checked = new Map<string, number>()
  /** The pairs that cross a device which does not provide the path. They are not counted. */
  private readonly untraced: FailedFlow[] = []
  private lag: LagDetector | undefined
  /** False if some destinations were skipped for lack of time. */
  isComplete = true
  /** The node of each address to which `MAX_REENTRIES` has kept some paths from being followed. */
  readonly leftOut = new Map<string, string>()
  /** By outside prefix, a part of it that a new rule discards. */
  readonly lostParts = new Map<string, string>()

  constructor(snapshot: NetworkState, vteps: readonly FlowEndpoint[]) {
    this.vteps = new Map(vteps.map((vtep) => [vtep.ip, vtep]))
    this.snapshot = snapshot
  }

  /** Counts checked pairs, under the host of their destination. */
  countPairs(hostname: string, pairs: number): void {
    this.checked.set(hostname, (this.checked.get(hostname) ?? 0) + pairs)
  }

  add(flow: FailedFlow): void {
    const { snapshot } = this
    const { hostname, stop } = flow.end
    if (flow.members.findFirst() === undefined) return
    if (stop.reason.code === 'not-provided') this.untraced.push(flow)
    else if (snapshot.polledHostnames.length === 0) this.addMerged(flow)
    else {
      this.lag ??= findPaths(snapshot).network.createLagDetector(snapshot)
      this.flows.push({
        ...flow,
        end: { hostname, stop: this.lag.doubt(hostname, stop, flow.destination.ip) },
      })
    }
  }

  private addMerged(flow: FailedFlow): void {
    // A gap is named by its address, and a declared or learned flow by its name.
    const isNamed = flow.flow || flow.loss || isGap(flow.end.stop, this.snapshot)
    const added = isNamed ? flow : this.merger.merge(flow)
    if (added) this.flows.push(added)
  }

  addPair(end: FlowStop, source: FlowEndpoint, destination: FlowEndpoint): void {
    this.add({ end, destination, sources: [source], members: SourceSet.of([source], () => true) })
  }

  /**
   * Returns the outcome for each host.
   * @param selected the checked hosts. A failure elsewhere is reported on one whose pairs it affects.
   */
  createEvaluator(selected: ReadonlySet<string>): (hostname: string) => HostTestOutcome {
    const isUnadvertised = this.createWithdrawalTest()
    const blamed = this.flows.map((flow) => {
      const isUnrouted = isUnadvertised(flow)
      const culprit = isUnrouted ? this.findUnrouted(flow).hostname : this.findCulprit(flow.end)
      const code = isUnrouted ? 'unadvertised' : flow.end.stop.reason.code
      return { flow, culprit, code }
    })
    const groups = Map.groupBy(blamed, ({ culprit, code }) => `${culprit}\t${code}`)
    const findings = [...groups].flatMap(([key, group]) => {
      const { culprit, code } = group[0]!
      const flows = group.map(({ flow }) => flow)
      const hostname = selected.has(culprit) ? culprit : findAffectedHost(flows, selected)
      if (hostname === undefined) return []
      const describe = (some: readonly FailedFlow[]) => {
        const reason =
          code === 'unadvertised' ? this.describeWithdrawal(some) : describeStops(some, this.snapshot)
        return toFinding(some, reason)
      }
      const finding = addLosses(describe(flows), flows, key)
      const listParts = () =>
        groupIntoParts(flows, (flow) => this.identifyPart(flow), `other ${culprit} ${code}`).map(
          ([subject, some]) => ({
            ...this.describePart(some),
            subject,
            finding: some.length === flows.length ? finding : describe(some),
          }),
        )
      const listDoubts = () => this.listUnverifiedParts(flows, key)
      return {
        hostname,
        finding: { ...finding, listParts: finding.verdict === 'failed' ? listParts : listDoubts },
      }
    })
    const byHost = Map.groupBy(findings, ({ hostname }) => hostname)
    const untraced = Map.groupBy(this.untraced, ({ destination }) => destination.hostname)
    return (hostname) => {
      const notApplicable = countPairs(untraced.get(hostname) ?? [])
      return {
        checked: Math.max(0, (this.checked.get(hostname) ?? 0) - notApplicable),
        findings: (byHost.get(hostname) ?? []).map(({ finding }) => finding),
        ...(notApplicable > 0 && { notApplicable }),
      }
    }
  }

  /** Returns one finding per destination, as if it were the only one, and the nodes that it involves. */
  listByDestination(): { destination: FlowEndpoint; finding: TestFinding; nodes: readonly string[] }[] {
    const all = this.flows.flatMap((flow) =>
      listDestinations(flow).map((destination) => ({ ...flow, destination, peers: [] })),
    )
    const groups = Map.groupBy(all, ({ destination }) => `${destination.vrf} ${destination.ip}`)
    return [...groups].map(([key, flows]) => ({
      destination: flows[0]!.destination,
      finding: addLosses(toFinding(flows, describeStops(flows, this.snapshot)), flows, key),
      nodes: [...new Set(flows.map(({ end }) => end.hostname))],
    }))
  }

  /** A pair that has never been verified may be unknown in a healthy network. */
  private listUnverifiedParts(all: readonly FailedFlow[], key: string): FindingPart[] {
    const flows = all.flatMap(({ verified, ...flow }) =>
      verified?.size && !isAwaitingData(flow.end.stop) ? { ...flow, members: verified } : [],
    )
    if (flows.length === 0) return []
    const ends = listPacketEnds(flows)
    const reason = describeStops(flows, this.snapshot)
    const { exit } = flows[0]!.end.stop
    const why =
      exit?.isHost === false ? `${formatPort(exit)} now routes to ${exit.ip}, which has no agent` : reason
    const what = `${listSorted(ends.from)} to ${listSorted(ends.to)}: ${why}`
    const exits = listExits(flows.map(({ end }) => end.stop))
    return [
      { ...toUnverifiedPart(key.replace('\t', ' '), what, ends), exits, finding: toFinding(flows, reason) },
    ]
  }

  /** @param flows those that one object stops */
  describePart(flows: readonly FailedFlow[]): Pick<FindingPart, 'subject' | 'interface' | 'diagnosis'> {
    const part = { ...this.diagnose(flows), subject: this.identifyPart(flows[0]!) }
    const { flow, end } = flows[0]!
    if (!flow) return part
    const names = limitFlowNames(flows.map((one) => one.flow!.name))
    const node = this.findCulprit(end)
    const rule = getFact(end.stop, 'rule')
    const verb = names.length > 1 ? 'are' : 'is'
    const title = rule && { title: `${labelFlows(flows)} ${verb} dropped on ${node} by rule ${rule}` }
    const ports = flow.packet.protocol && { hasPorts: true as const }
    return { ...part, diagnosis: { ...part.diagnosis, flows: names, ...ports, ...title } }
  }

  private identifyPart(flow: FailedFlow): string {
    const { stop } = flow.end
    const { ip, vrf, name = ip } = this.findUnrouted(flow)
    return isGap(stop, this.snapshot) ? `${name}${formatVrfSuffix(vrf)}` : diagnoseDrop(stop).subject
  }

  private diagnose(flows: readonly FailedFlow[]): Pick<FindingPart, 'interface' | 'diagnosis'> {
    const first = flows[0]!
    const { stop } = first.end
    const unused = flows.every((flow) => isLinkAddressLoss(this.snapshot, flow)) && { receivers: [] }
    if (!isGap(stop, this.snapshot)) {
      const drop = diagnoseDrop(stop)
      const loss = { ...separateEnds(flows, this.snapshot), ...unused }
      return { ...drop, diagnosis: { ...drop.diagnosis, loss } }
    }
    const targets = flows.map((flow) => this.findUnrouted(flow))
    const anycast = findEndpoints(this.snapshot).routers.filter(({ ip }) => ip === targets[0]!.ip)
    const starts = flows.map(({ end }) => ({ hostname: end.hostname, vrf: getFact(end.stop, 'vrf') }))
    const within = findExpectedPrefix(this.snapshot, starts[0]!, targets[0]!.ip)
    // A frame that no port takes says nothing about the route to its destination.
    const isRouted = stop.reason.code !== 'mac-nowhere'
    const gap = {
      ...(within && { within }),
      ...findLastEdges(findPaths(this.snapshot).graphs, { ip: targets[0]!.ip, isPrefix: false }, starts),
      target: this.identifyPart(first),
      nodes: listDistinct(flows.map(({ end }) => end.hostname)),
      origins: listDistinct([...targets, ...anycast].map(({ hostname }) => hostname)),
      ...(isRouted && this.vteps.has(this.findUnrouted(first).ip) && { isUnderlay: true as const }),
    }
    const kind = 'vnis' in targets[0]! && !within && isRouted ? 'loopback-gap' : 'host-gap'
    const isLoop = stop.reason.code === 'routing-loop'
    return {
      diagnosis: {
        kind,
        loss: { ...separateScopes(flows), ...unused },
        gap,
        ...(isLoop && { title: `${stop.reason.sentence} for ${gap.target}` }),
      },
    }
  }

  /** Returns the address that has no route: the destination, the source for a reply, or a tunnel's VTEP. */
  private findUnrouted(flow: FailedFlow): FlowEndpoint {
    const { end, destination, sources, members } = flow
    return (
      this.vteps.get(getFact(end.stop, 'ip')) ??
      (isSourceLost(flow) ? sources[members.findFirst()!]! : destination)
    )
  }

  private describeWithdrawal(flows: readonly FailedFlow[]): string {
    const ips = listSorted(flows.map((flow) => this.findUnrouted(flow)).map(({ ip, name }) => name ?? ip))
    return `no route to ${ips} on ${listSorted(flows.map(({ end }) => end.hostname))}: not advertised, or filtered`
  }

  /** A reason names the faulty node, which is not always the last one on the path. */
  private findCulprit({ hostname, stop }: FlowStop): string {
    const named = getFact(stop, 'hostname')
    return this.snapshot.hasAgent(named) ? named : hostname
  }

  /**
   * If more nodes lack a route to a destination than a node lacks routes, the destination's route is not
   * getting out, and that node is healthy.
   */
  private createWithdrawalTest(): (flow: FailedFlow) => boolean {
    const missing = this.flows.filter(({ end }) => isMissingRoute(end.stop))
    const countDistinct = (toKey: (flow: FailedFlow) => string, toValue: (flow: FailedFlow) => string) =>
      new Map([...Map.groupBy(missing, toKey)].map(([key, flows]) => [key, new Set(flows.map(toValue)).size]))
    const toNode = ({ end }: FailedFlow) => end.hostname
    const toOwner = (flow: FailedFlow) => this.findUnrouted(flow).hostname
    const nodesByOwner = countDistinct(toOwner, toNode)
    const ownersByNode = countDistinct(toNode, toOwner)
    return (flow) =>
      isMissingRoute(flow.end.stop) && nodesByOwner.get(toOwner(flow))! > ownersByNode.get(toNode(flow))!
  }
}

/** A lost reply shows that its addressee is out of reach, unless the replier cannot reach its gateway. */
const isSourceLost = ({ isReply, end }: FailedFlow): boolean => isReply === true && !end.isBeforeGateway

function labelFlows(flows: readonly FailedFlow[]): string {
  const others = new Set(flows.map(({ flow }) => flow!.name)).size - 1
  return `${flows[0]!.flow!.label}${others > 0 ? ` and ${pluralize(others, 'other flow')}` : ''}`
}

const listEnds = (flows: readonly FailedFlow[]) => ({
  from: listSourceHosts(flows),
  to: listDistinct(flows.flatMap(listDestinations).map(getEndpointName)),
})

/** Lists the ends in the direction of the packets that stop, which for a reply is the opposite one. */
function listPacketEnds(flows: readonly FailedFlow[]): TrafficLoss {
  const requests = listEnds(flows.filter((flow) => !isSourceLost(flow)))
  const replies = listEnds(flows.filter(isSourceLost))
  return {
    from: listDistinct([...requests.from, ...replies.to]),
    to: listDistinct([...requests.to, ...replies.from]),
  }
}

function getScope({ sources, members }: FailedFlow): string {
  const { ip, vrf } = sources[members.findFirst()!]!
  return formatScope(ip, vrf)
}

/** The route to a VTEP carries other IP versions and VRFs. */
function separateScopes(flows: readonly FailedFlow[]): TrafficLoss {
  const loss = listPacketEnds(flows)
  if (!areFew([loss])) return loss
  const parts = [...Map.groupBy(flows, getScope)].map(([scope, some]) => ({ ...listPacketEnds(some), scope }))
  return { ...loss, ...(parts.length > 1 && areFew(parts) && { parts }) }
}

const areFew = (parts: readonly LostPairs[]): boolean =>
  parts.reduce((sum, { from, to }) => sum + from.length + to.length, 0) <= MAX_NAMES_IN_PARTS

/** If both directions are lost, the lists of ends overlap, and only the flows show which side is cut off. */
function separateEnds(flows: readonly FailedFlow[], snapshot: NetworkState): TrafficLoss {
  const loss = listEnds(flows)
  const groups = [...Map.groupBy(flows, ({ sources }) => sources).values()].flatMap((some) => [
    ...Map.groupBy(some, ({ members }) => members.key).values(),
  ])
  const isOneWay = new Set(loss.from).isDisjointFrom(new Set(loss.to))
  if (isOneWay && (groups.length === 1 || groups.length > MAX_NAMES_IN_PARTS)) return loss
  const parts = groups.map((some) => ({ ...listEnds(some), scope: getScope(some[0]!) }))
  const listed = areFew(parts) && { parts }
  if (isOneWay) return { ...loss, ...listed }
  const gateways = Baseline.of(snapshot.baseline).edges.gateways.map(({ ip }) => ip)
  return { ...(toInternetLoss(parts, gateways) ?? { ...loss, victims: selectVictims(parts) }), ...listed }
}

/** The source of the first flow comes first. */
function listSourceHosts(flows: readonly FailedFlow[]): string[] {
  const all = [...Map.groupBy(flows, ({ sources }) => sources)].flatMap(([sources, [first, ...others]]) => {
    const members = others.reduce((union, flow) => union.addAll(flow.members), first!.members.clone())
    return [sources[first!.members.findFirst()!]!, ...members.list().map((i) => sources[i]!)]
  })
  return listDistinct(all.map(getEndpointName))
}

const listSorted = (items: readonly string[]) => formatShortList([...new Set(items)].sort(naturalCompare))

/** A stop may have been found a while ago, so the age of stale data is looked up again. */
function describeStop(stop: PathStop, snapshot: NetworkState): string {
  const hostname = getFact(stop, 'hostname')
  const isSilent = stop.reason.code === 'not-current' && !snapshot.isFresh(hostname)
  const why = isSilent ? snapshot.explainUnknown([linkTable], hostname) : undefined
  if (why) return toUnknown(untraceableReasons.create('not-current', { hostname, why })).reason.sentence
  return formatSentence(stop)
}

function describeStops(flows: readonly FailedFlow[], snapshot: NetworkState): string {
  const stops = new Map(flows.map(({ end: { stop } }) => [identifyStop(stop), stop]))
  const sentences = new Set(stops.values().map((stop) => describeStop(stop, snapshot)))
  const [first, ...others] = [...sentences].sort(naturalCompare)
  const lead = flows.every(({ isReply }) => isReply) ? 'on the return path, ' : ''
  return `${lead}${first}${others.length > 0 ? ' (and similar)' : ''}`
}

function toFinding(flows: readonly FailedFlow[], reason: string): TestFinding {
  const pairs = countPairs(flows)
  const { sources, members, destination, end, flow } = flows[0]!
  const source = sources[members.findFirst()!]!
  const pair = `${getEndpointName(source)} to ${destination.name ?? destination.ip}${formatVrfSuffix(source.vrf)}`
  const example = flow ? labelFlows(flows) : pair
  const verdict = end.stop.verdict === 'dropped' ? 'failed' : 'unknown'
  const pathStop = { code: end.stop.reason.code }
  const examplePath = { from: getEndpointName(source), to: destination.ip, vrf: source.vrf, ...flow?.packet }
  const about = { pairs: String(pairs), example }
  if (getTraits(end.stop).awaitsPoll)
    return { verdict, about, reason, pathStop, examplePath, isPending: true }
  const stopped = isMissingRoute(end.stop) ? listDistinct(flows.map((flow) => flow.end.hostname)) : []
  const namedNodes = listDistinct([...listStopNodes(end.stop), ...stopped.sort(naturalCompare)])
  return {
    verdict,
    about,
    reason,
    namedNodes,
    pathStop,
    examplePath,
    listPairs: () => flows.flatMap(listPairs),
  }
}

/** Lets an operator accept a finding. */
function addLosses(finding: TestFinding, flows: readonly FailedFlow[], key: string): TestFinding {
  // Missing data is not a loss. Accepting it would remove pairs that may well work.
  if (finding.isPending || isMissingData(flows[0]!.end.stop)) return finding
  const losses = flows.flatMap(listLosses)
  if (losses.length === 0) return finding
  const about = { ...finding.about, lossId: formatLossId(key, losses) }
  return { ...finding, about, listLosses: () => losses }
}

function findAffectedHost(flows: readonly FailedFlow[], selected: ReadonlySet<string>): string | undefined {
  for (const flow of flows) {
    const ends = [...listDestinations(flow), ...flow.members.list().map((i) => flow.sources[i]!)]
    const found = ends.find(({ hostname }) => selected.has(hostname))
    if (found) return found.hostname
  }
  return undefined
}
