import type { CableBalanceState } from '../../tables/link/cable-balance.ts'
import { type Interval, IntervalHistory, MAX_INTERVALS } from './interval-history.ts'

export interface Verdict {
  readonly state: CableBalanceState
  readonly lossPercent?: number
  readonly reason?: string
}

/** An imbalance lasts if each third of a window has this share of it. A short window needs a large one. */
const WINDOWS = [
  { length: 3, minShare: 0.02 },
  { length: 6, minShare: 0.005 },
  { length: 9, minShare: 0.0025 },
  { length: 18, minShare: 0.0025 },
  { length: MAX_INTERVALS, minShare: 0.0025 },
]
const MIN_PACKETS_PER_THIRD = 3
/** A loss must be this many times the skew that the direction has shown. */
const NOISE_FACTOR = 3
/** Per interval, which halves the noise in two minutes. */
const NOISE_DECAY = 0.97
/** Two ends agree if they differ by no more than this share. */
const BALANCE_SHARE = 0.002
const MIN_BALANCE_INTERVALS = 3
/** Enough to show that two ports belong together, and for `normal` in the whole or the recent history. */
const MIN_PACKETS = { matched: 10, normal: 30, recent: 2000 }
/** The headers of a tunneled TCP segment, which is all that coalescing removes. */
const MAX_HEADER_BYTES = 160
/** Offloads come and go with the traffic. This many intervals, 15 minutes, keep that out of the log. */
const INCOMPARABLE_HOLD_INTERVALS = 180
const MIN_REPAIR_INTERVALS = 4
/** A repair needs so much traffic that the fault would have lost this many packets. */
const MIN_SPARED_PACKETS = 10
const LOSS_STEPS_PERCENT = [1, 2, 5, 10, 20, 50, 100]
/** The step changes once a measurement of enough packets differs from it by this factor. */
const STEP_CHANGE = { factor: 1.8, minLost: 30 }

const LEARNING: Verdict = { state: 'learning' }
const NORMAL: Verdict = { state: 'normal' }
const REASONS = {
  surplus: 'more packets arrive than were sent, as with segmentation offload or a shared segment',
  coalescing: 'the receiver merges packets before it counts them',
  shared: 'the sender also exchanges packets with a third device',
  unmatched: 'the counters of the two ends have never agreed',
}

/** The traffic since a lossy direction last lost packets. */
const startCleanRun = () => ({ length: 0, sent: 0, sentBytes: 0, missing: 0, firstSlack: 0 })

/** Evaluates one direction of a cable. README.md explains the rules. */
export class DirectionEstimator {
  verdict = LEARNING
  /** True once the two ends have counted the same packets. */
  private hasMatched = false
  private readonly history = new IntervalHistory()
  /** The largest recent surplus, in packets. Loss causes none, so no fault is learned as noise. */
  private noise = 0
  /** How many more bytes of each packet the sender counts, such as its checksum or VLAN tag. */
  private overheadBytes = 0
  private holdIntervals = 0
  /** The lost share of the packets, and the bytes that had to be sent for each lost one. */
  private fault = { share: 0, bytesPerLoss: 0 }
  private clean = startCleanRun()

  /** Continues from the verdict of another server. */
  adopt(verdict: Verdict): void {
    this.verdict = verdict
    this.hasMatched = verdict.state === 'normal' || verdict.state === 'lossy'
    this.holdIntervals = verdict.state === 'incomparable' ? INCOMPARABLE_HOLD_INTERVALS : 0
    this.fault = { share: (verdict.lossPercent ?? 1) / 100, bytesPerLoss: 0 }
  }

  /** Call it when intervals were missed, because skew cancels only between adjacent ones. */
  interrupt(): void {
    this.history.clear()
    this.clean = startCleanRun()
  }

  /** Drops the verdict, and keeps what was learned about the two ports. */
  reset(): void {
    this.interrupt()
    this.verdict = LEARNING
  }

  record(interval: Interval): void {
    this.history.add(interval)
    this.noise = Math.max(this.noise * NOISE_DECAY, -interval.missing - interval.slack)
  }

  /** Call it after both directions have recorded an interval. */
  evaluate(reverse: DirectionEstimator): void {
    if (this.verdict.state === 'lossy') {
      this.followFault(reverse)
      return
    }
    this.holdIntervals--
    const agrees = this.learnBalance()
    const length = this.findLastingLoss()
    const reason = length ? this.findDoubt(length, reverse) : this.hasLastingSurplus() && REASONS.surplus
    if (reason) this.becomeIncomparable(reason)
    else if (length) this.becomeLossy(length)
    else if (agrees && this.holdIntervals <= 0) this.verdict = NORMAL
  }

  /** Returns true if the two ends agree on enough packets to call the direction normal. */
  private learnBalance(): boolean {
    if (this.history.length < MIN_BALANCE_INTERVALS) return false
    const all = this.history.sum(this.history.length)
    // One bad reading at the start of the history must not hold a busy link back for minutes.
    const recent = this.history.sum(MIN_BALANCE_INTERVALS)
    this.hasMatched ||= [all, recent].some((window) => isBalanced(window, MIN_PACKETS.matched))
    const window = isBalanced(all, MIN_PACKETS.normal) ? all : recent
    if (window === recent && !isBalanced(recent, MIN_PACKETS.recent)) return false
    const { sent, sentBytes, missing, missingBytes } = window
    // Drivers differ by whole bytes, and the skew of a few packets must not pass for that.
    if (Math.abs(missing) * (sentBytes / sent) < sent / 4)
      this.overheadBytes = Math.round(missingBytes / sent)
    return true
  }

  /** Returns the length of the shortest window in which packets kept getting lost. */
  private findLastingLoss(): number | undefined {
    return this.findLasting(({ lost }) => lost, NOISE_FACTOR * this.noise)
  }

  private hasLastingSurplus(): boolean {
    return this.findLasting(({ missing }) => -missing, 0) !== undefined
  }

  private findLasting(count: (interval: Interval) => number, noise: number): number | undefined {
    const { history } = this
    return WINDOWS.find(({ length, minShare }) => {
      if (length > history.length) return false
      for (let third = 0; third < 3; third++) {
        const part = history.sum(length / 3, (third * length) / 3)
        if (count(part) < Math.max(MIN_PACKETS_PER_THIRD, minShare * part.sent)) return false
      }
      const whole = history.sum(length)
      return count(whole) > whole.slack + noise
    })?.length
  }

  /** Returns why the packets that a window lacks may not be lost. */
  private findDoubt(length: number, reverse: DirectionEstimator): string | undefined {
    if (!this.hasMatched && !reverse.hasMatched) return REASONS.unmatched
    const whole = this.history.sum(length)
    if (this.hasThirdParty(length, reverse)) return REASONS.shared
    const bytesPerMissing = (whole.missingBytes - this.overheadBytes * whole.sent) / whole.missing
    const isHeadersOnly = bytesPerMissing < Math.min(MAX_HEADER_BYTES, (0.8 * whole.sentBytes) / whole.sent)
    return isHeadersOnly ? REASONS.coalescing : undefined
  }

  /** A third device that takes packets also answers them, if only with one acknowledgment in 50. */
  private hasThirdParty(length: number, reverse: DirectionEstimator): boolean {
    if (reverse.history.length < length) return false
    const { missing, slack } = reverse.history.sum(length)
    return -missing > slack + Math.max(MIN_PACKETS_PER_THIRD, this.history.sum(length).lost / 50)
  }

  private becomeIncomparable(reason: string): void {
    if (this.verdict.state !== 'incomparable') this.verdict = { state: 'incomparable', reason }
    this.holdIntervals = INCOMPARABLE_HOLD_INTERVALS
  }

  /** Leaves out the first third of a window, whose healthy traffic may outweigh all that TCP sends later. */
  private measurePercent(length: number): number {
    const { sent, lost } = this.history.sum((2 * length) / 3)
    return (100 * lost) / sent
  }

  private becomeLossy(length: number): void {
    const { sent, sentBytes, lost, missing, missingBytes } = this.history.sum(length)
    const share = lost / sent
    // Counted in bytes too, because small packets that arrive do not show that large ones would.
    const bytesPerLoss = missingBytes / missing > 1.5 * (sentBytes / sent) ? sentBytes / lost : 0
    this.fault = { share, bytesPerLoss }
    this.clean = startCleanRun()
    this.verdict = { state: 'lossy', lossPercent: toLossStep(this.measurePercent(length)) }
  }

  private followFault(reverse: DirectionEstimator): void {
    const { clean, fault, history } = this
    const latest = history.sum(1)
    if (clean.length++ === 0) clean.firstSlack = latest.slack
    clean.sent += latest.sent
    clean.sentBytes += latest.sentBytes
    clean.missing += latest.missing
    const slack = Math.max(clean.firstSlack, latest.slack) + this.noise
    if (clean.missing > slack + BALANCE_SHARE * clean.sent) {
      this.clean = startCleanRun()
      this.remeasure(reverse)
      return
    }
    const spared = fault.share * clean.sent
    const isRepaired =
      clean.length >= MIN_REPAIR_INTERVALS &&
      spared >= MIN_SPARED_PACKETS &&
      clean.sentBytes >= MIN_SPARED_PACKETS * fault.bytesPerLoss &&
      Math.max(0, clean.missing) + slack <= spared / 2
    if (!isRepaired) return
    this.interrupt()
    this.holdIntervals = 0
    this.verdict = NORMAL
  }

  private remeasure(reverse: DirectionEstimator): void {
    const length = this.findLastingLoss()
    if (!length) return
    if (this.hasThirdParty(length, reverse)) {
      this.becomeIncomparable(REASONS.shared)
      return
    }
    const ratio = Math.max(1, this.measurePercent(length)) / this.verdict.lossPercent!
    const isOff = Math.max(ratio, 1 / ratio) > STEP_CHANGE.factor
    if (isOff && this.history.sum(length).lost >= STEP_CHANGE.minLost) this.becomeLossy(length)
  }
}

const isBalanced = ({ sent, missing }: Interval, minPackets: number): boolean =>
  sent >= minPackets && Math.abs(missing) <= BALANCE_SHARE * sent

/** Returns the nearest step on a logarithmic scale. Only a nearly total loss is 100 %. */
function toLossStep(percent: number): number {
  if (percent >= 90) return 100
  const distance = (step: number) => Math.abs(Math.log(step / Math.min(percent, 50)))
  return LOSS_STEPS_PERCENT.reduce((best, step) => (distance(step) < distance(best) ? step : best))
}
