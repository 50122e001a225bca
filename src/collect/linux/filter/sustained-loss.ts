import { toLossStep } from '../../../tables/l3/probe.ts'
import type { DropCounters } from './drop-tracker.ts'

/** Two polls of a configured qdisc, with room for their jitter. */
const MIN_PERIOD_MS = 9000
/** A burst must last over 30 s to touch this many periods. */
const LOSSY_PERIODS = 5
const CLEAN_PERIODS = 2
/** TCP fills any queue, but backs off long before it loses this share. The first is for each period. */
const MIN_PERIOD_SHARE = 0.01
const MIN_TOTAL_SHARE = 0.04
const MIN_DROPS = 10

interface Period {
  readonly dropped: number
  readonly offered: number
}

const isLossy = ({ dropped, offered }: Period): boolean =>
  dropped > 0 && dropped >= MIN_PERIOD_SHARE * offered

/** Tells the lasting loss of one queue or policer from its bursts, and from ordinary congestion. */
export class SustainedLossMeter {
  /** In coarse steps; null without lasting loss. */
  percent: number | null = null
  private start: (DropCounters & { readonly at: number }) | undefined
  private periods: Period[] = []

  update(counters: DropCounters, at: number): this {
    const { start } = this
    const dropped = counters.dropped - (start?.dropped ?? 0)
    const passed = (counters.passed ?? 0) - (start?.passed ?? 0)
    if (start?.settings !== counters.settings || dropped < 0 || at < start.at) {
      this.periods = []
      this.percent = null
    } else if (at - start.at < MIN_PERIOD_MS) return this
    // The kernel may wrap its count of packets at 32 bits.
    else if (passed >= 0) this.addPeriod({ dropped, offered: dropped + passed })
    this.start = { ...counters, at }
    return this
  }

  private addPeriod(period: Period): void {
    const periods = [...this.periods, period].slice(-LOSSY_PERIODS)
    this.periods = periods
    const sum = (field: keyof Period) => periods.reduce((total, one) => total + one[field], 0)
    const share = sum('dropped') / sum('offered')
    const isLasting =
      periods.length === LOSSY_PERIODS && periods.every(isLossy) && sum('dropped') >= MIN_DROPS
    if (isLasting && share >= MIN_TOTAL_SHARE)
      // It moves down only when well below its step.
      this.percent = Math.max(toLossStep(100 * share), Math.min(this.percent ?? 0, toLossStep(200 * share)))
    else if (!periods.slice(-CLEAN_PERIODS).some(isLossy) || share < MIN_TOTAL_SHARE / 2) this.percent = null
  }
}
