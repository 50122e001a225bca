import type { ProbeImpairment } from '../../tables/l3/probe.ts'
import { countGaps, LossVerifier } from './loss-verifier.ts'
import { type PairResult, PairTracker } from './pair-tracker.ts'
import { SizeVerifier } from './size-verifier.ts'

const MAX_HELD_MISSES = 2

/** What is kept of a pair across a restart. */
export interface SavedPair extends PairResult {
  readonly sustainedLossPercent?: number | undefined
  readonly mtu?: number | undefined
  readonly losesLargePackets?: boolean | undefined
}

/** The fields of a `probe` row that describe its result. */
export interface PairFields extends PairResult {
  readonly impairment: ProbeImpairment | null
  readonly mtu: number | null
}

/** Combines what the regular, the extra and the large requests of one pair have shown. */
export class PairMonitor {
  readonly tracker: PairTracker
  readonly loss: LossVerifier
  readonly size: SizeVerifier
  /** When the last round of extra requests ended. */
  lastRoundAt = 0
  /** Regular requests that were lost during a test. They count if its round ends in an outage. */
  private heldMisses = 0
  private wasRoundSilent = false

  constructor(saved?: SavedPair) {
    this.tracker = new PairTracker(
      saved && { state: saved.state, lossPercent: saved.lossPercent, rttMs: saved.rttMs },
    )
    this.loss = new LossVerifier(saved?.sustainedLossPercent)
    this.size = new SizeVerifier(saved?.mtu, saved?.mtu !== undefined && saved.losesLargePackets)
  }

  get isUp(): boolean {
    const { state } = this.tracker.result
    return state === 'ok' || state === 'lossy'
  }

  get fields(): PairFields {
    const { result } = this.tracker
    const toFields = (impairment: ProbeImpairment | null, lossPercent = 0): PairFields => ({
      ...result,
      ...(impairment && { state: 'lossy', lossPercent: Math.max(lossPercent, result.lossPercent ?? 0) }),
      impairment,
      mtu: this.size.mtu ?? null,
    })
    if (!this.isUp) return toFields(null)
    if (this.loss.lossPercent !== undefined) return toFields('loss', this.loss.lossPercent)
    return this.size.isFailing ? toFields('large-packets', 100) : toFields(null)
  }

  get saved(): SavedPair {
    const { tracker, loss, size } = this
    const sizes = { mtu: size.mtu, losesLargePackets: size.isFailing }
    return { ...tracker.result, sustainedLossPercent: loss.lossPercent, ...sizes }
  }

  /** Records a regular request. `rttMs` is undefined if it was lost. */
  record(rttMs: number | undefined, now: number): void {
    const { tracker, loss } = this
    if (rttMs !== undefined) {
      tracker.recordReply(rttMs)
      loss.recordReply()
      return
    }
    // Extra requests may have used up a rate limit, at the expense of this one.
    const isDoubtful = loss.isTesting && this.heldMisses < MAX_HELD_MISSES && !this.wasRoundSilent
    if (isDoubtful) this.heldMisses++
    else if (!loss.isBackingOff(now)) this.recordMiss(now)
  }

  recordRound(replies: readonly boolean[], now: number): void {
    this.lastRoundAt = now
    this.wasRoundSilent = !replies.includes(true)
    if (this.isUp) this.loss.recordRound(replies, now)
    if (countGaps(replies) <= 1 && !replies.at(-1))
      for (let i = 0; i < this.heldMisses; i++) this.recordMiss(now)
    this.heldMisses = 0
  }

  private recordMiss(now: number): void {
    this.tracker.recordMiss()
    if (this.isUp) this.loss.recordMiss(now)
    else this.loss.reset()
  }
}
