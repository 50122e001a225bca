import type { StoredRow } from '../../tables/core/table.ts'
import { probeTable } from '../../tables/l3/probe.ts'
import { retransmissionTable } from '../../tables/l3/retransmission.ts'
import { describeWiring } from '../cabling/wiring.ts'
import type { NetworkState } from '../state/network-state.ts'
import { type CableBalance, listCableBalances } from './cable-balances.ts'
import { MAX_FOLLOWED_MEASUREMENTS, MeasurementMapper } from './measurements.ts'
import { findPacketLosses, isConfirmed, type PacketLoss } from './packet-losses.ts'
import type { Place } from './places.ts'
import { isAnsweredProbe, isFailingProbe, listProbeEnds } from './probe-pairs.ts'

/** From worst to best. `unwatched` means that no sign would be certain to show a loss. */
export const LINK_LOSS_STATES = ['lossy', 'candidate', 'suspected', 'unwatched', 'ok'] as const
/** That of the worse direction. A direction that has sent too little to be measured is `idle`. */
export const COUNTER_SIGNS = ['lossy', 'incomparable', 'idle', 'learning', 'normal'] as const
/** `possible`: probes cross it only if ECMP selects it. `not-evaluated`: too many pairs to follow. */
export const PROBE_SIGNS = ['lossy', 'ok', 'possible', 'none', 'not-evaluated', 'off'] as const
/** Agents do not report which paths their healthy connections take, so `on` holds for the whole network. */
export const RETRANSMISSION_SIGNS = ['lossy', 'on', 'off'] as const

/** What each sign of loss says about one cable. */
export interface LinkSigns {
  readonly cable: Place
  readonly state: (typeof LINK_LOSS_STATES)[number]
  readonly counters: (typeof COUNTER_SIGNS)[number]
  readonly probes: (typeof PROBE_SIGNS)[number]
  readonly retransmissions: (typeof RETRANSMISSION_SIGNS)[number]
  /** The directions that have been measured. */
  readonly balances: readonly CableBalance[]
  /** The loss for which it is a candidate, if any. */
  readonly loss: PacketLoss | undefined
}

/**
 * Lists the cables between monitored nodes that have an end on one of these.
 * @param snapshot with the rows of `selectReachabilityRows`
 */
export function listLinkSigns(snapshot: NetworkState, hostnames: ReadonlySet<string>): LinkSigns[] {
  const mapper = new MeasurementMapper(snapshot)
  const measured = listCableBalances(snapshot).map((balance) => mapper.mapCable(balance))
  const balancesByCable = Map.groupBy(measured, ({ places }) => [...places][0]!)
  const wired = describeWiring(snapshot)
    .links.filter(([, , peer]) => snapshot.hasHost(peer))
    .map(([hostname, port, peer, peerPort]) =>
      mapper.places.getCable({ hostname, interface: port }, { hostname: peer, interface: peerPort }),
    )
  // Confirmed losses come last, and so replace the suspicions of the same cable.
  const losses = findPacketLosses(snapshot, mapper).sort(
    (a, b) => Number(isConfirmed(a)) - Number(isConfirmed(b)),
  )
  const lossByPlace = new Map(
    losses.flatMap((loss) => loss.candidates.map((place) => [place, loss] as const)),
  )
  const findProbeSign = createProbeSignFinder(snapshot, mapper, hostnames)
  const isTcpMeasured = snapshot.allRows(retransmissionTable).length > 0
  return [...new Set([...wired, ...balancesByCable.keys(), ...lossByPlace.keys()])]
    .filter(({ ends }) => ends?.some(({ hostname }) => hostnames.has(hostname)))
    .map((cable) => {
      const loss = lossByPlace.get(cable)
      const balances = (balancesByCable.get(cable) ?? []).map(({ balance }) => balance)
      const counters = findCounterSign(balances)
      const probes = loss?.probes.length ? 'lossy' : findProbeSign(cable)
      const retransmissions = loss?.retransmissions.length ? 'lossy' : isTcpMeasured ? 'on' : 'off'
      const isWatched = counters === 'normal' || probes === 'ok'
      const state = loss ? classifyLoss(loss) : isWatched ? 'ok' : 'unwatched'
      return { cable, state, counters, probes, retransmissions, balances, loss }
    })
}

function classifyLoss(loss: PacketLoss): LinkSigns['state'] {
  if (!isConfirmed(loss)) return 'suspected'
  return loss.candidates.length === 1 ? 'lossy' : 'candidate'
}

function findCounterSign(balances: readonly CableBalance[]): LinkSigns['counters'] {
  const states = [0, 1].map((direction) => balances[direction]?.state ?? 'idle')
  return COUNTER_SIGNS.find((sign) => states.includes(sign))!
}

function createProbeSignFinder(
  snapshot: NetworkState,
  mapper: MeasurementMapper,
  hostnames: ReadonlySet<string>,
): (cable: Place) => LinkSigns['probes'] {
  const rows = snapshot.allRows(probeTable)
  if (rows.length === 0) return () => 'off'
  const passing = rows.filter(({ row }) => isAnsweredProbe(row) && !isFailingProbe(row))
  const isOwn = (pair: StoredRow): boolean => listProbeEnds(pair).some((name) => hostnames.has(name))
  const { own = [], others = [] } = Object.groupBy(passing, (pair) => (isOwn(pair) ? 'own' : 'others'))
  const followed = mapper.mapProbes([...own, ...others].slice(0, MAX_FOLLOWED_MEASUREMENTS))
  const certain = new Set(followed.flatMap((probe) => [...probe.certain]))
  const possible = new Set(followed.flatMap((probe) => [...probe.places]))
  return (cable) => {
    if (certain.has(cable)) return 'ok'
    if (possible.has(cable)) return 'possible'
    return followed.length < passing.length ? 'not-evaluated' : 'none'
  }
}
