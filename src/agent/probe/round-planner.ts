import type { AssignedPair } from '../../protocol/agent/probe-assignment.ts'
import type { FpingRound } from './fping.ts'
import { LOSS_ROUND_MS, REGULAR_RATE } from './loss-verifier.ts'
import type { PairMonitor } from './pair-monitor.ts'

/** In requests per second: the regular and the extra ones together, and the extra ones alone. */
const MAX_TOTAL_RATE = 16.5
const MAX_EXTRA_RATE = 12
/** An agent with few pairs adds these rates, or a first loss would take minutes to occur. */
const PATROL_RATES_BY_PAIR_COUNT = [0, 2, 1.5, 1, 1, 1]
/**
 * A switch polices ICMP to itself, often at 100 packets a second, and after an interruption all its sources
 * test it at once. They share these rates.
 */
const TARGET_RATES = { host: Infinity, loopback: 80, vtep: 80, gateway: 48 }
/** A small network has a full mesh, with as many sources as pairs. A large one has up to this many. */
const MAX_FULL_MESH_PAIRS = 16
const MAX_SOURCES = 32
/** More would only delay the notice of a recovery. The other ends report further pairs. */
const MAX_CONFIRMED_PAIRS = 2
const LARGE_INTERVAL_MS = 500
const MAX_LARGE_TARGETS = 4

export interface MonitoredPair {
  readonly vrf: string
  readonly source: string
  readonly target: string
  /** Undefined for a gateway. */
  readonly kind?: AssignedPair['kind']
  readonly monitor: PairMonitor
}

export interface PlannedRound extends FpingRound {
  /** @param replies for each target, whether each of its requests was answered */
  record(replies: readonly (readonly boolean[])[], now: number): void
}

const findOldest = (pairs: readonly MonitoredPair[]) =>
  pairs.toSorted((a, b) => a.monitor.lastRoundAt - b.monitor.lastRoundAt)[0]

/** Selects the pair that gets the next round of extra requests, if any. */
export function planLossRound(
  all: readonly MonitoredPair[],
  now: number,
  flowProbeCount = 0,
): PlannedRound | undefined {
  const pairs = all.filter(({ monitor }) => monitor.isUp)
  const listBusy = () =>
    pairs.filter(({ monitor: { loss } }) => loss.isTesting || loss.lossPercent !== undefined)
  const regularRate = (all.length + flowProbeCount) * REGULAR_RATE
  const sources = all.length <= MAX_FULL_MESH_PAIRS ? all.length : MAX_SOURCES
  const findMaxRate = ({ kind }: MonitoredPair) =>
    Math.min(MAX_EXTRA_RATE, MAX_TOTAL_RATE - regularRate, TARGET_RATES[kind ?? 'gateway'] / sources)
  if (listBusy().length < MAX_CONFIRMED_PAIRS && !pairs.some(({ monitor }) => monitor.loss.isTesting)) {
    const count = ({ monitor }: MonitoredPair) => monitor.loss.countSuspicions(now)
    const [suspect] = pairs
      .filter((pair) => count(pair) > 0)
      .sort((a, b) => count(b) - count(a) || findMaxRate(b) - findMaxRate(a))
    suspect?.monitor.loss.startTest(findMaxRate(suspect), now)
  }
  const busy = findOldest(listBusy())
  if (busy) return toLossRound(busy, busy.monitor.loss.selectRate(findMaxRate(busy)))
  const patrolRate = PATROL_RATES_BY_PAIR_COUNT[all.length]
  const next = findOldest(pairs.filter(({ monitor }) => !monitor.loss.isRateLimited(now)))
  return next && patrolRate ? toLossRound(next, patrolRate) : undefined
}

function toLossRound({ vrf, source, target, monitor }: MonitoredPair, rate: number): PlannedRound {
  const count = Math.floor((rate * LOSS_ROUND_MS) / 1000)
  return {
    ...{ vrf, source, targets: [target], count, intervalMs: Math.floor(LOSS_ROUND_MS / count) },
    record: ([replies], now) => monitor.recordRound(replies!, now),
  }
}

/** Selects the most urgent large request, and others that one process can send with it. */
export function planSizeRound(
  pairs: readonly MonitoredPair[],
  findLocalMtu: (pair: MonitoredPair) => number,
  now: number,
): PlannedRound | undefined {
  const due = pairs
    .filter(({ monitor }) => monitor.tracker.isAnswering && monitor.size.dueAt <= now)
    .sort(
      ({ monitor: { size: a } }, { monitor: { size: b } }) =>
        Number(b.isConfirming) - Number(a.isConfirming) || a.dueAt - b.dueAt,
    )
    .flatMap((pair) => {
      const request = pair.monitor.size.planRequest(findLocalMtu(pair), now)
      return request ? { ...pair, request } : []
    })
  const [group] = Map.groupBy(due, ({ vrf, source, request }) =>
    JSON.stringify([vrf, source, request]),
  ).values()
  if (!group) return undefined
  const selected = group.slice(0, MAX_LARGE_TARGETS)
  const { vrf, source, request } = selected[0]!
  return {
    ...{ vrf, source, targets: selected.map(({ target }) => target) },
    ...{ count: 1, intervalMs: LARGE_INTERVAL_MS, size: request },
    record(replies, endedAt) {
      for (const [i, { monitor }] of selected.entries())
        monitor.size.record(request, replies[i]![0]!, monitor.tracker.isSteady, endedAt)
    },
  }
}
