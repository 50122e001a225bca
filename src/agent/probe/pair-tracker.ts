import type { PROBE_STATES } from '../../tables/l3/probe.ts'

/** What the regular requests of a pair show. */
export interface PairResult {
  readonly state: (typeof PROBE_STATES)[number]
  readonly lossPercent: number | null
  readonly rttMs: number | null
}

/** Counted in probes and not in time, so that a pause of the agent or of fping is not an outage. */
const MISSES_UNTIL_DOWN = 4
/** One minute of probes. */
const LOSS_WINDOW = 24
const LOSS_STEPS_PERCENT = [0, 10, 25, 50, 75]
const STEADY_REPLIES = 2
/** The RTT is the minimum of this many replies, which removes scheduling and ARP delays. */
const RTT_WINDOW = 12
const RTT_STEPS_MS = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1000]
/** A value must be this factor below a boundary to move down a step. */
const HYSTERESIS = 1.5

const NEVER_ANSWERED: PairResult = { state: 'unknown', lossPercent: null, rttMs: null }
const DOWN: PairResult = { state: 'down', lossPercent: 100, rttMs: null }

/** Reduces the probes of one pair to a result that changes only when the network does. */
export class PairTracker {
  result: PairResult
  /** Since the last reply. */
  private misses = 0
  /** True for each lost probe. Outages are left out, so that a repaired pair is `ok` at once. */
  private losses: boolean[]
  private rtts: number[] = []

  /** @param result the result from before a restart */
  constructor(result: PairResult = NEVER_ANSWERED) {
    this.result = result
    const lost = result.state === 'lossy' ? Math.ceil((LOSS_WINDOW * (result.lossPercent ?? 0)) / 100) : 0
    this.losses = Array<boolean>(lost).fill(true)
  }

  /** True if the latest probe was answered. */
  get isAnswering(): boolean {
    return this.misses === 0 && this.rtts.length > 0
  }

  /** True if the latest probes were all answered. */
  get isSteady(): boolean {
    return this.isAnswering && !this.losses.slice(-STEADY_REPLIES).includes(true)
  }

  recordMiss(): void {
    if (++this.misses >= MISSES_UNTIL_DOWN && this.result.state !== 'unknown') this.result = DOWN
  }

  recordReply(rttMs: number): void {
    const wasUp = this.result.state === 'ok' || this.result.state === 'lossy'
    const lost = Array<boolean>(wasUp ? this.misses : 0).fill(true)
    this.misses = 0
    this.losses = [...this.losses, ...lost, false].slice(-LOSS_WINDOW)
    this.rtts = [...this.rtts, rttMs].slice(-RTT_WINDOW)
    const loss = (100 * this.losses.filter(Boolean).length) / LOSS_WINDOW
    const lossPercent = toStep(toLossStep, loss, wasUp ? this.result.lossPercent : null)
    const rtt = toStep(toRttStep, Math.min(...this.rtts), this.result.rttMs)
    if (lossPercent !== this.result.lossPercent || rtt !== this.result.rttMs)
      this.result = { state: lossPercent > 0 ? 'lossy' : 'ok', lossPercent, rttMs: rtt }
  }
}

const toLossStep = (percent: number): number => LOSS_STEPS_PERCENT.findLast((step) => step <= percent)!
const toRttStep = (ms: number): number => RTT_STEPS_MS.find((step) => ms < step) ?? RTT_STEPS_MS.at(-1)!

function toStep(round: (value: number) => number, value: number, current: number | null): number {
  return current === null
    ? round(value)
    : Math.max(round(value), Math.min(current, round(value * HYSTERESIS)))
}
