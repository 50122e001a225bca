import { toLossStep } from '../../tables/l3/probe.ts'
import { PROBE_PERIOD_MS } from './fping.ts'

/** Extra requests are sent in rounds of this length, to one pair at a time. */
export const LOSS_ROUND_MS = 4000
const ROUND_SECONDS = LOSS_ROUND_MS / 1000
/** The regular requests of one pair, per second. */
export const REGULAR_RATE = 1000 / PROBE_PERIOD_MS

/** A sequential probability ratio test of 5% loss against 0.5%. Scores are log-likelihood ratios. */
const LOSS_SCORE = Math.log(0.05 / 0.005)
const REPLY_SCORE = Math.log(0.95 / 0.995)
const CONFIRMING_SCORE = 11
const DISMISSING_SCORE = -2.5
/** These keep a few bad seconds from deciding the test. */
const MAX_GAPS_PER_ROUND = 4
const MIN_LOSSY_ROUNDS = 4
const MAX_ROUNDS = 20
/** The first round is repeated this often while an interruption lasts. */
const MAX_INTERRUPTED_ROUNDS = 2
/** A lost request that could not be followed up within this time is forgotten. */
const SUSPICION_MS = 30_000
/** At a loss of 5%, 0.2% of the losses are followed by this many replies. */
const REPLIES_UNTIL_CLEAR = 120

/** The burst that the rate limits of nftables and iptables allow by default. */
const LIMITER_BURST = 5
/** The test runs at this share of the rate at which the target has been seen to answer. */
const SAFE_SHARE = 0.8
/** In requests per second. */
const MIN_TEST_RATE = 1
const SLOW_RATE = 2.5
/** Loss from a limit that several sources share ends when they slow down, and real loss does not. */
const SLOWDOWN_FACTOR = 0.8
/** A fast round that loses more, in several gaps, may have met a rate limit. */
const HEAVY_SHARE = 0.25
/** After such a round: the time for all sources to back off, and the time for which tests stay slow. */
const BACKOFF_MS = 10_000
const LIMITED_MS = 600_000

/** Counts the runs of consecutive lost requests. One interruption is one gap, however long. */
export const countGaps = (replies: readonly boolean[]): number =>
  replies.filter((isAnswered, i) => !isAnswered && replies[i - 1] !== false).length

interface LossTest {
  score: number
  rounds: number
  lossyRounds: number
  sent: number
  lost: number
  /** The requests per second of the next round; undefined until the first has measured the target. */
  rate: number | undefined
  /** It follows up loss that has continued without extra requests, so heavy loss is real. */
  readonly isSecondTry: boolean
}

/**
 * Decides whether a pair loses packets for good, which the regular requests are too few to tell. A lost
 * request starts a test. So that it does not take a limit on ICMP for loss, its first round measures how many
 * replies the target gives, the others stay below that, and heavy loss must recur without extra requests.
 */
export class LossVerifier {
  /** The confirmed loss; undefined if there is none. */
  lossPercent: number | undefined
  private test: LossTest | undefined
  /** The times of the gaps that no test has followed up. */
  private suspicions: number[] = []
  private limitedAt = -Infinity
  private safeRate = SLOW_RATE
  private repliesInARow = 1

  /** @param lossPercent the confirmed loss from before a restart */
  constructor(lossPercent?: number) {
    this.lossPercent = lossPercent
  }

  get isTesting(): boolean {
    return this.test !== undefined
  }

  /** True if extra requests may recently have met a rate limit. */
  isRateLimited(now: number): boolean {
    return now - this.limitedAt < LIMITED_MS
  }

  /** True while the extra requests of other agents may still exhaust that limit. */
  isBackingOff(now: number): boolean {
    return now - this.limitedAt < BACKOFF_MS
  }

  /** Counts the recent gaps that call for a test. Near a rate limit, one interruption does not. */
  countSuspicions(now: number): number {
    const { length } = this.suspicions.filter((at) => now - at < SUSPICION_MS)
    return length === 1 && this.isRateLimited(now) ? 0 : length
  }

  recordReply(): void {
    this.repliesInARow++
  }

  recordMiss(now: number): void {
    const isNewGap = this.repliesInARow > 0
    this.repliesInARow = 0
    if (!isNewGap || this.test || this.lossPercent !== undefined || this.isBackingOff(now)) return
    this.suspicions = [...this.suspicions.filter((at) => now - at < SUSPICION_MS), now]
  }

  /** @param maxRate the most requests per second that the pair may get */
  startTest(maxRate: number, now: number): void {
    const isSecondTry = this.isRateLimited(now)
    // A slow round cannot measure the target.
    const rate = isSecondTry ? SLOW_RATE : maxRate < 2 * SLOW_RATE ? maxRate : undefined
    const score = LOSS_SCORE * (isSecondTry ? 2 : 1)
    this.test = { score, rounds: 0, lossyRounds: Number(isSecondTry), sent: 0, lost: 0, rate, isSecondTry }
    this.safeRate = rate ?? SLOW_RATE
    this.suspicions = []
  }

  /** An outage says nothing about the loss after it. */
  reset(): void {
    this.suspicions = []
    this.test = undefined
    this.lossPercent = undefined
  }

  /** Returns the requests per second of the next round. */
  selectRate(maxRate: number): number {
    if (this.test) return Math.min(maxRate, this.test.rate ?? maxRate)
    // A pair that still loses packets is watched slowly, and one that may have recovered at full speed.
    const mayHaveRecovered = this.repliesInARow >= 2 * SLOW_RATE * ROUND_SECONDS
    return Math.min(maxRate, this.safeRate, mayHaveRecovered ? maxRate : SLOW_RATE)
  }

  /** @param replies whether each request of a round was answered */
  recordRound(replies: readonly boolean[], now: number): void {
    const lastLoss = replies.lastIndexOf(false)
    if (lastLoss >= 0) this.recordMiss(now)
    this.repliesInARow += replies.length - 1 - lastLoss
    if (this.test) this.advanceTest(this.test, replies, now)
    else if (this.repliesInARow >= REPLIES_UNTIL_CLEAR) this.lossPercent = undefined
  }

  private advanceTest(test: LossTest, replies: readonly boolean[], now: number): void {
    const answered = replies.filter(Boolean).length
    const gaps = countGaps(replies)
    test.rounds++
    if (1 - answered / replies.length > HEAVY_SHARE && !test.isSecondTry) {
      if (gaps > 1) this.limitedAt = now
      if (gaps > 1 || test.rounds > MAX_INTERRUPTED_ROUNDS) this.test = undefined
      return
    }
    test.score += Math.min(gaps, MAX_GAPS_PER_ROUND) * LOSS_SCORE + answered * REPLY_SCORE
    test.lossyRounds += Number(gaps > 0)
    test.sent += replies.length
    test.lost += replies.length - answered
    if (test.rate === undefined) {
      const measuredRate = (answered - LIMITER_BURST) / ROUND_SECONDS
      this.safeRate = Math.max(MIN_TEST_RATE, SAFE_SHARE * measuredRate - REGULAR_RATE)
      test.rate = this.safeRate
    } else if (gaps > 0) test.rate = Math.min(test.rate, Math.max(SLOW_RATE, test.rate * SLOWDOWN_FACTOR))
    if (test.score >= CONFIRMING_SCORE && test.lossyRounds >= MIN_LOSSY_ROUNDS) {
      this.lossPercent = toLossStep((100 * test.lost) / test.sent)
      this.limitedAt = -Infinity
      this.test = undefined
    } else if (test.score <= DISMISSING_SCORE || test.rounds >= MAX_ROUNDS) this.test = undefined
  }
}
