/** What the connections between two addresses did in one interval, taken together. */
export interface TrafficSample {
  /** Data segments, including retransmissions. */
  sent: number
  /** Retransmissions that the receiver has not reported as duplicates. */
  lost: number
  /** The part of `sent` that belongs to connections that fill a queue on their path. */
  sentIntoQueue: number
  /** The connections that sent anything or are stalled. */
  connections: number
  /** The connections whose retransmissions keep going unanswered. */
  stalled: number
}

export const createTrafficSample = (): TrafficSample => ({
  sent: 0,
  lost: 0,
  sentIntoQueue: 0,
  connections: 0,
  stalled: 0,
})

export const WINDOW_SAMPLES = 8
/** A link that fails over, or one burst, spoils fewer samples. */
const MIN_LOSSY_SAMPLES = 4
const MIN_LOST_SEGMENTS = 10
/** The loss has ended once at most one of this many samples has half the threshold. */
const RECOVERY_SAMPLES = 6
/** Low, because the connections on a lossy ECMP path slow down, and the others then dilute their loss. */
const MIN_LOSS_RATIO = 0.0002
const THRESHOLD_FACTOR = 3
/** Without congestion no more is normal, however slowly the loss has grown. */
const MAX_NORMAL_RATIO = 0.001
/** The weight of a sample halves after about 140 later ones. */
const DECAY = 0.995
const LOSS_STEPS_PERCENT = [1, 2, 5, 10, 25, 50, 100]

/** The share of the segments that is usually lost. */
class NormalLoss {
  samples = 0
  private sent = 0
  private lost = 0

  get ratio(): number {
    return this.sent > 0 ? this.lost / this.sent : 0
  }

  learn({ sent, lost }: TrafficSample, intervals: number): void {
    this.samples += intervals
    this.sent = this.sent * DECAY ** intervals + sent
    this.lost = this.lost * DECAY ** intervals + lost
  }
}

const isCongested = ({ sent, sentIntoQueue }: TrafficSample): boolean => 2 * sentIntoQueue > sent

const sumBy = (samples: readonly TrafficSample[], count: (sample: TrafficSample) => number): number =>
  samples.reduce((sum, sample) => sum + count(sample), 0)

/**
 * Decides whether the traffic between two addresses loses clearly more than is normal for it.
 *
 * TCP finds the capacity of a path by losing packets, so congestion has a normal of its own, which its first
 * samples set. Otherwise the normal starts at zero, so that a fault is found even if it is older than the
 * agent. Nothing is learned from the samples that lead to a report, or while it lasts.
 */
export class LossTracker {
  /** Undefined unless the traffic is lossy. */
  lossPercent: number | undefined
  private window: TrafficSample[] = []
  private readonly normal = new NormalLoss()
  private congestedNormal = new NormalLoss()
  private samplesSinceUnqueuedLoss = Infinity
  private samplesAtStep = 0

  /** Takes the sum of several intervals in which nothing was retransmitted. */
  recordQuiet(sample: TrafficSample, intervals: number): void {
    if (this.lossPercent === undefined) this.learn(sample, intervals)
  }

  record(measured: TrafficSample): void {
    const sample = this.ruleOutCongestion(measured)
    const isFirstCongestion =
      this.lossPercent === undefined && isCongested(sample) && this.congestedNormal.samples < WINDOW_SAMPLES
    if (isFirstCongestion) this.learn(sample, 1)
    this.window.push(isFirstCongestion ? { ...sample, sent: 0, lost: 0, sentIntoQueue: 0 } : sample)
    const oldest = this.window.length > WINDOW_SAMPLES ? this.window.shift() : undefined
    if (this.lossPercent === undefined) {
      if (this.hasLossBegun()) this.updateStep()
      else if (oldest) this.learn(oldest, 1)
    } else if (this.hasLossEnded()) {
      this.lossPercent = undefined
      this.window = []
    } else if (++this.samplesAtStep >= WINDOW_SAMPLES && this.isLossy(sample)) this.updateStep()
  }

  /**
   * Congestion does not explain a loss that has just occurred without a queue too. The round trips of a host
   * that is short of CPU look like a queue in most samples (measured).
   */
  private ruleOutCongestion(sample: TrafficSample): TrafficSample {
    this.samplesSinceUnqueuedLoss++
    if (!isCongested(sample) && sample.lost >= MIN_LOST_SEGMENTS && this.isLossy(sample)) {
      this.samplesSinceUnqueuedLoss = 0
      if (this.congestedNormal.samples < WINDOW_SAMPLES) this.congestedNormal = new NormalLoss()
    }
    return this.samplesSinceUnqueuedLoss < WINDOW_SAMPLES ? { ...sample, sentIntoQueue: 0 } : sample
  }

  private learn(sample: TrafficSample, intervals: number): void {
    if (sample.sent === 0 || sample.stalled > 0) return
    const normal = isCongested(sample) ? this.congestedNormal : this.normal
    normal.learn(sample, intervals)
  }

  /** Returns the number of lost segments up to which a sample is normal. */
  private computeAllowance(sample: TrafficSample): number {
    const congestedRatio = isCongested(sample) ? this.congestedNormal.ratio : 0
    const ratio = Math.max(Math.min(this.normal.ratio, MAX_NORMAL_RATIO), congestedRatio)
    return sample.sent * Math.max(MIN_LOSS_RATIO, THRESHOLD_FACTOR * ratio)
  }

  private isLossy(sample: TrafficSample, thresholdShare = 1): boolean {
    return sample.stalled > 0 || sample.lost > thresholdShare * this.computeAllowance(sample)
  }

  /** Returns the samples from the first lossy one on. */
  private listSinceOnset(): TrafficSample[] {
    return this.window.slice(this.window.findIndex((sample) => this.isLossy(sample)))
  }

  private hasLossBegun(): boolean {
    if (!this.isLossy(this.window.at(-1)!)) return false
    const lossy = this.window.filter((sample) => this.isLossy(sample))
    if (lossy.length < MIN_LOSSY_SAMPLES) return false
    if (lossy.filter(({ stalled }) => stalled > 0).length >= MIN_LOSSY_SAMPLES) return true
    const samples = this.listSinceOnset()
    const lost = sumBy(samples, (sample) => sample.lost)
    return lost >= MIN_LOST_SEGMENTS && lost > sumBy(samples, (sample) => this.computeAllowance(sample))
  }

  private hasLossEnded(): boolean {
    return this.window.slice(-RECOVERY_SAMPLES).filter((sample) => this.isLossy(sample, 0.5)).length <= 1
  }

  /** Moves to the nearest step, once the loss is half or twice the current one. */
  private updateStep(): void {
    const samples = this.listSinceOnset()
    const computeShare = (part: keyof TrafficSample, whole: keyof TrafficSample) =>
      sumBy(samples, (sample) => sample[part]) / (sumBy(samples, (sample) => sample[whole]) || 1)
    // A stalled connection sends next to nothing, so it counts as a share of the connections.
    const percent = 100 * Math.max(computeShare('lost', 'sent'), computeShare('stalled', 'connections'))
    const measureDistance = (step: number) => Math.abs(Math.log2(Math.max(1, percent) / step))
    if (this.lossPercent !== undefined && measureDistance(this.lossPercent) < 0.95) return
    this.lossPercent = LOSS_STEPS_PERCENT.toSorted((a, b) => measureDistance(a) - measureDistance(b))[0]
    this.samplesAtStep = 0
  }
}
