import type { Row } from '../../../tables/core/table.ts'
import type { DropExtent } from '../../../tables/l3/packet-filter.ts'

/** A filter's packet counters. `passed` is undefined if the filter does not count what it lets through. */
export interface DropCounters {
  readonly dropped: number
  readonly passed?: number | undefined
  /** The filter's configuration. When it changes, earlier drops say nothing about the filter. */
  readonly settings: string
  /** True if the configuration says so, which the counters would only after traffic and another poll. */
  readonly dropsAll?: boolean
}

interface DropSample extends DropCounters {
  readonly at: number
  readonly drops: DropExtent
  readonly lastDropAt: number
}

/** In a shorter interval, a slow but working queue may pass nothing. */
const MIN_INTERVAL_MS = 1000
/** `some` lasts this long after a drop, so that occasional loss is not a stream of changes. */
const SOME_HOLD_MS = 300_000

/** Turns the counters of successive polls into the fields `drops` and `dropped`. */
export class DropTracker {
  private samples = new Map<string, DropSample>()

  /** Returns the fields for each key. Filters that are not listed are forgotten. */
  update(counters: ReadonlyMap<string, DropCounters>, at: number): Map<string, Row> {
    this.samples = new Map([...counters].map(([key, now]) => [key, advance(this.samples.get(key), now, at)]))
    return new Map(
      [...this.samples].map(([key, { drops, dropped }]) => [key, { drops, dropped: roundDown(dropped) }]),
    )
  }
}

function advance(previous: DropSample | undefined, counters: DropCounters, at: number): DropSample {
  if (counters.dropsAll) return { ...counters, at, drops: 'all', lastDropAt: at }
  const dropped = counters.dropped - (previous?.dropped ?? 0)
  if (previous?.settings !== counters.settings || dropped < 0) {
    const hasOnlyDropped = previous === undefined && counters.dropped > 0 && counters.passed === 0
    return { ...counters, at, drops: hasOnlyDropped ? 'all' : 'none', lastDropAt: at }
  }
  if (Math.abs(at - previous.at) < MIN_INTERVAL_MS) return previous
  const hasPassed = counters.passed === undefined || counters.passed !== previous.passed
  if (dropped > 0) return { ...counters, at, drops: hasPassed ? 'some' : 'all', lastDropAt: at }
  // An interval without traffic is no evidence of recovery.
  const isUnchanged = previous.drops === 'all' ? !hasPassed : at - previous.lastDropAt < SOME_HOLD_MS
  return { ...counters, at, drops: isUnchanged ? previous.drops : 'none', lastDropAt: previous.lastDropAt }
}

/** Rounds down to a power of ten. */
const roundDown = (count: number): number => (count < 1 ? 0 : 10 ** Math.floor(Math.log10(count)))
