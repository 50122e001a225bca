import type { StoredRow, Table } from '../../tables/core/table.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { probeTable } from '../../tables/l3/probe.ts'
import { retransmissionTable } from '../../tables/l3/retransmission.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import type { NetworkState } from '../state/network-state.ts'
import { CABLE_BALANCE_TABLES, type CableBalance, listCableBalances } from './cable-balances.ts'
import { type Location, locateLoss } from './locate.ts'
import {
  type CableMeasurement,
  listLossyCables,
  listRetransmissions,
  MAX_FOLLOWED_MEASUREMENTS,
  type Measurement,
  MeasurementMapper,
  type PathMeasurement,
} from './measurements.ts'
import { type Place, PlaceIndex } from './places.ts'
import { getProbeSymptom, type LossSymptom, listFailingProbes, listProbeEnds } from './probe-pairs.ts'

/** The small tables that `findPacketLosses` reads, apart from those of the forwarding graph. */
export const PACKET_LOSS_TABLES: readonly Table[] = [
  probeTable,
  addressTable,
  lldpTable,
  retransmissionTable,
  ...CABLE_BALANCE_TABLES,
]

/** A cable that loses less does not explain a probe that gets no reply at all. */
const MIN_SILENCING_LOSS_PERCENT = 25

/** One fault that loses packets, with the measurements that it explains. */
export interface PacketLoss {
  /** Each of these alone would explain the measurements. */
  readonly candidates: readonly Place[]
  /** The directions in which the counters show it. There is then one candidate: their cable. */
  readonly counters: readonly CableBalance[]
  /** True if there are several candidates, and the counters of one may yet show the loss. */
  readonly awaitsCounters: boolean
  readonly probes: readonly PathMeasurement[]
  readonly retransmissions: readonly PathMeasurement[]
}

/** Probes repeat their measurement until they are sure. A passive sign needs a second one that agrees. */
export const isConfirmed = ({ probes, counters, retransmissions }: PacketLoss): boolean =>
  probes.length > 0 || (counters.length > 0 && retransmissions.length > 0)

/** False if no loss can be confirmed, so that the graph is not needed. */
export const mayConfirmLoss = (snapshot: NetworkState): boolean =>
  listFailingProbes(snapshot).length > 0 ||
  (listLossyCables(snapshot).length > 0 && listRetransmissions(snapshot).length > 0)

/**
 * Locates the loss that probes, cable counters and TCP retransmissions show, whether confirmed or suspected.
 * @param snapshot with the rows of `selectReachabilityRows`
 */
export function findPacketLosses(
  snapshot: NetworkState,
  mapper = new MeasurementMapper(snapshot),
): PacketLoss[] {
  const counted = listCableBalances(snapshot)
    .filter(({ state }) => state !== 'incomparable')
    .map((balance) => mapper.mapCable(balance))
  const cables = counted.filter(({ balance }) => balance.state === 'lossy')
  const failing = Map.groupBy(listFailingProbes(snapshot), ({ row }) => getProbeSymptom(row))
  const locateSymptom = (symptom: LossSymptom): Location<Measurement>[] => {
    const probes = mapper.mapProbes(failing.get(symptom) ?? [])
    // A few answered pings say nothing about a loss of a few percent, and large ones are sent rarely.
    if (symptom !== 'all') return locateLoss<Measurement>([...cables, ...probes])
    const silencing = cables.filter(({ balance }) => (balance.lossPercent ?? 0) >= MIN_SILENCING_LOSS_PERCENT)
    return locateLoss<Measurement>([...silencing, ...probes], findCleared(snapshot, mapper, probes))
  }
  const located = mergeLocations((['all', 'some', 'large'] as const).flatMap(locateSymptom))
  // Congestion also causes retransmissions, so they confirm a place that other signs name, and move none.
  const retransmissions = mapper.mapRetransmissions(listRetransmissions(snapshot))
  const confirmed = located.map(({ candidates, evidence }) => {
    const agreeing = retransmissions.filter(({ places }) => candidates.some((place) => places.has(place)))
    return { candidates, evidence: [...evidence, ...agreeing] }
  })
  const explained = new Set(confirmed.flatMap(({ evidence }) => evidence))
  const suspected = locateLoss(retransmissions.filter((one) => !explained.has(one)))
  const countedCables = new Set(counted.flatMap(({ places }) => [...places]))
  return [...confirmed, ...suspected].map((location) => toPacketLoss(location, countedCables))
}

/** Returns the places of some unanswered probes that an answered probe is certain to cross. */
function findCleared(
  snapshot: NetworkState,
  mapper: MeasurementMapper,
  unanswered: readonly PathMeasurement[],
): Set<Place> {
  if (unanswered.length === 0) return new Set()
  const nodes = new Set(unanswered.flatMap(({ places }) => [...places].flatMap(({ hostnames }) => hostnames)))
  const answered = snapshot.allRows(probeTable).filter(({ row }) => row.state === 'ok')
  // A node that nothing reaches may be unable to report that its own probes have failed.
  const cutOff = new Set(unanswered.map(({ stored }) => stored.row.targetHostname)).difference(
    new Set(answered.map(({ row }) => row.targetHostname)),
  )
  const isWitness = (pair: StoredRow): boolean =>
    !cutOff.has(pair.hostname) &&
    (answered.length <= MAX_FOLLOWED_MEASUREMENTS || listProbeEnds(pair).some((name) => nodes.has(name)))
  return new Set(mapper.mapProbes(answered.filter(isWitness)).flatMap(({ certain }) => [...certain]))
}

/** One place can lose all packets of one pair, and some of another. */
function mergeLocations(locations: readonly Location<Measurement>[]): Location<Measurement>[] {
  const alike = Map.groupBy(locations, ({ candidates }) => candidates.map(({ name }) => name).join('\n'))
  return [...alike.values()].map((group) => ({
    candidates: group[0]!.candidates,
    evidence: [...new Set(group.flatMap(({ evidence }) => evidence))],
  }))
}

function toPacketLoss(
  { candidates, evidence }: Location<Measurement>,
  counted: ReadonlySet<Place>,
): PacketLoss {
  const cables = evidence.filter((one): one is CableMeasurement => one.sign === 'counters')
  const paths = evidence.filter((one): one is PathMeasurement => one.sign !== 'counters')
  return {
    candidates,
    counters: cables.map(({ balance }) => balance),
    awaitsCounters: candidates.length > 1 && candidates.some((place) => counted.has(place)),
    probes: paths.filter(({ sign }) => sign === 'probes'),
    retransmissions: paths.filter(({ sign }) => sign === 'retransmissions'),
  }
}

/** Returns the fewest nodes of which each lossy path has one as an end. */
export function listVictims({ probes, retransmissions }: PacketLoss): string[] {
  const places = new PlaceIndex()
  const evidence = [...probes, ...retransmissions].map(({ ends }) => ({
    places: new Set(ends.map((hostname) => places.getNode(hostname))),
  }))
  return locateLoss(evidence).flatMap(({ candidates }) => candidates.map(({ name }) => name))
}
