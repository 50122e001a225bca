import type { Random } from '../../../../lab/faults/random.ts'
import { PROBE_PERIOD_MS } from '../../../../src/agent/probe/fping.ts'
import { PairMonitor } from '../../../../src/agent/probe/pair-monitor.ts'
import {
  type MonitoredPair,
  type PlannedRound,
  planLossRound,
  planSizeRound,
} from '../../../../src/agent/probe/round-planner.ts'
import type { SizeRequest } from '../../../../src/agent/probe/size-verifier.ts'
import { isFailingProbe } from '../../../../src/network/loss/probe-pairs.ts'

/** A fake network. It is asked in the order of time, and returns true if a request is answered. */
export type FakePath = (pair: number, now: number, size?: SizeRequest) => boolean

export interface AgentOptions {
  readonly localMtu?: number
  readonly kind?: 'host' | 'loopback'
}

const STEP_MS = 10
const TIMEOUT_MS = 1000

/** Runs callbacks in the order of a simulated time. */
export class SimulatedClock {
  now = 0
  /** By step of time. */
  private readonly events = new Map<number, (() => void)[]>()

  after(delayMs: number, run: () => void): void {
    const step = Math.round((this.now + Math.max(0, delayMs)) / STEP_MS)
    this.events.get(step)?.push(run) ?? this.events.set(step, [run])
  }

  runUntil(end: number, isDone = () => false): void {
    for (; this.now < end && (this.now % 500 > 0 || !isDone()); this.now += STEP_MS) {
      for (const run of this.events.get(this.now / STEP_MS) ?? []) run()
      this.events.delete(this.now / STEP_MS)
    }
  }
}

/** The agent's real planners and monitors, with the timing of `Prober` and a fake in place of fping. */
export class SimulatedAgent {
  readonly pairs: readonly MonitoredPair[]
  readonly sentAt: number[] = []
  /** As of the last tick, when the agent publishes its rows. */
  isFailing = false
  hasFailed = false
  private readonly clock: SimulatedClock
  private readonly path: FakePath

  constructor(
    clock: SimulatedClock,
    random: Random,
    pairCount: number,
    path: FakePath,
    { localMtu = 1500, kind = 'host' }: AgentOptions = {},
  ) {
    this.clock = clock
    this.path = path
    this.pairs = Array.from({ length: pairCount }, (_, i) => ({
      ...{ vrf: 'default', source: 'source', target: String(i), kind },
      monitor: new PairMonitor(),
    }))
    const offsetMs = random.next() * PROBE_PERIOD_MS
    for (const [i, { monitor }] of this.pairs.entries())
      this.repeat(offsetMs + (0.9 * PROBE_PERIOD_MS * i) / pairCount, () => {
        if (this.send(i)) monitor.record(0.1, clock.now)
        else clock.after(TIMEOUT_MS, () => monitor.record(undefined, clock.now))
      })
    this.repeat(offsetMs, () => {
      this.isFailing = this.pairs.some(({ monitor }) => isFailingProbe({ ...monitor.fields }))
      this.hasFailed ||= this.isFailing
    })
    clock.after(offsetMs, () => this.runRounds(() => planLossRound(this.pairs, clock.now)))
    clock.after(offsetMs, () => this.runRounds(() => planSizeRound(this.pairs, () => localMtu, clock.now)))
  }

  private send(pair: number, size?: SizeRequest): boolean {
    this.sentAt.push(this.clock.now)
    return this.path(pair, this.clock.now, size)
  }

  private repeat(delayMs: number, run: () => void): void {
    this.clock.after(delayMs, () => {
      run()
      this.repeat(PROBE_PERIOD_MS, run)
    })
  }

  private runRounds(plan: () => PlannedRound | undefined): void {
    const { clock } = this
    const round = plan()
    if (!round) {
      clock.after(PROBE_PERIOD_MS, () => this.runRounds(plan))
      return
    }
    const { targets, count, intervalMs, size } = round
    const replies = targets.map((): boolean[] => [])
    let endsAt = clock.now + count * targets.length * intervalMs
    const sendNext = (n: number) => {
      const i = n % targets.length
      const isAnswered = this.send(Number(targets[i]), size)
      replies[i]!.push(isAnswered)
      if (!isAnswered) endsAt = Math.max(endsAt, clock.now + TIMEOUT_MS)
      if (n + 1 < count * targets.length) return clock.after(intervalMs, () => sendNext(n + 1))
      clock.after(endsAt - clock.now, () => {
        round.record(replies, clock.now)
        this.runRounds(plan)
      })
    }
    sendNext(0)
  }
}
