/**
 * Whether a packet filter drops more than its alert has paged for. A count of nodes would miss that: a rule
 * that drops all traffic to one host already has every node at one end of its loss.
 */

import { formatNames } from '../base/text/format/names.ts'
import type { StoredAlert } from '../protocol/alerts/alert.ts'
import type { LostTraffic } from '../protocol/alerts/alert-losses.ts'
import { limitFlowNames, UNNAMED_FLOWS } from '../protocol/alerts/diagnosis.ts'
import { BATCH_MS, OUTAGE_WAIT_MS } from '../protocol/alerts/timing.ts'
import { findUserLoss } from './impact.ts'
import { condenseLosses, type ExactLoss, listExactLosses } from './lost-traffic.ts'
import type { NetworkGraph } from './network-graph.ts'
import { getDiagnosis, isOpen, selectSmallerEnd, type TrackedCondition } from './tracked-condition.ts'

const MAX_NAMES_IN_UPDATE = 2

type FilterFields = Pick<StoredAlert, 'filteredFlows' | 'filteredLosses' | 'furtherDropsAt'>

/** What the packet filters of one alert drop now, beside what its pages stand for. */
export class FilterDrops {
  private readonly alert: StoredAlert
  private readonly flows: readonly string[]
  private readonly losses: readonly ExactLoss[]
  /** A loss with `victims` does not say whether they still reach each other. */
  private readonly amongVictims: readonly ExactLoss[]
  /** Describes what no page stands for yet. */
  private readonly further: string | undefined

  constructor(alert: StoredAlert, members: readonly TrackedCondition[], graph: NetworkGraph) {
    const filters = members.filter((member) => isOpen(member) && getDiagnosis(member.condition).isFilter)
    const lossy = filters.filter((member) => findUserLoss(member, graph))
    this.alert = alert
    this.flows = limitFlowNames(filters.flatMap(({ condition }) => getDiagnosis(condition).flows ?? []))
    this.losses = lossy.flatMap(listExactLosses)
    this.amongVictims = lossy.flatMap(listAmongVictims)
    this.further = this.describeFurtherFlows() ?? this.describeFurtherHosts()
  }

  /** Returns the text for a page about further drops, if one is due. */
  findUpdate(now: number): string | undefined {
    const { furtherDropsAt = now, notification } = this.alert
    // While routing converges, other traffic passes the filter for a moment.
    if (now - furtherDropsAt < OUTAGE_WAIT_MS) return undefined
    // A script adds a host to a blocklist every few seconds.
    if (notification && now - notification.time < BATCH_MS) return undefined
    return this.further
  }

  /**
   * Returns the fields of the row. Nothing is forgotten, so a host that comes and goes pages only once.
   * @param isReported true if a page stands for all that is dropped now
   */
  toRowFields(isReported: boolean, now: number): FilterFields {
    const { filteredFlows, filteredLosses, furtherDropsAt = now } = this.alert
    const known = { ...(filteredFlows && { filteredFlows }), ...(filteredLosses && { filteredLosses }) }
    if (this.further !== undefined && !isReported) return { ...known, furtherDropsAt }
    const hasFlows = this.further !== undefined && this.flows.length > 0
    const hasLosses = this.losses.length > 0 && (this.further !== undefined || !filteredLosses)
    return {
      ...known,
      ...(hasFlows && { filteredFlows: limitFlowNames([...(filteredFlows ?? []), ...this.flows]) }),
      ...(hasLosses && {
        filteredLosses: condenseLosses([...(filteredLosses ?? []), ...this.losses, ...this.amongVictims]),
      }),
    }
  }

  /** The last rule of a chain has paged for port 5432. An edit above it now leaves port 443 to it. */
  private describeFurtherFlows(): string | undefined {
    const { filteredFlows: known = [] } = this.alert
    if (known.includes(UNNAMED_FLOWS)) return undefined
    const added = this.flows.filter((name) => !known.includes(name))
    if (added.length === 0) return undefined
    return `now also drops ${formatNames(added, MAX_NAMES_IN_UPDATE, 'other flow')}`
  }

  /** `ip daddr @blocked drop` has paged for server01. Now server02 is added to that set. */
  private describeFurtherHosts(): string | undefined {
    const { filteredLosses: known } = this.alert
    // The first losses are those of the page, also if the filter is found only after its probes have paged.
    if (!known) return undefined
    for (const loss of this.losses) {
      const ends = findUnknownEnds(loss, known)?.map((names) => formatNames(names, MAX_NAMES_IN_UPDATE))
      if (ends) return `now also drops traffic between ${ends.join(' and ')}`
    }
    return undefined
  }
}

function listAmongVictims(member: TrackedCondition): ExactLoss[] {
  const { victims, parts } = getDiagnosis(member.condition).loss!
  if (!victims || parts) return []
  return listExactLosses(member).map((loss) => ({ ...loss, from: victims, to: victims }))
}

/** Returns the two ends of the pairs of a loss that no known loss has, in either direction. */
function findUnknownEnds(loss: ExactLoss, known: readonly LostTraffic[]): string[][] | undefined {
  const sides = known
    .filter(({ protocol, partial }) => protocol === loss.protocol && partial === loss.partial)
    .map(({ from, to }) => [from && new Set(from), to && new Set(to)] as const)
    .flatMap(([from, to]) => [
      { near: from, far: to },
      { near: to, far: from },
    ])
  const shorter = selectSmallerEnd(loss)
  const longer = shorter === loss.from ? loss.to : loss.from
  const hosts: string[] = []
  const peers = new Set<string>()
  for (const host of shorter) {
    // An end that is null stands for any node.
    const knownPeers = sides.filter(({ near }) => near?.has(host) ?? true).map(({ far }) => far)
    if (knownPeers.includes(null)) continue
    const added = longer.filter((peer) => peer !== host && !knownPeers.some((names) => names!.has(peer)))
    if (added.length > 0) hosts.push(host)
    for (const peer of added) peers.add(peer)
  }
  return hosts.length > 0 ? [hosts, [...peers]] : undefined
}
