import { AGENT_POLL_INTERVAL_MS } from '../../../history/ingest/agent-status-recorder.ts'
import { getUncertaintyMs } from '../../../protocol/outages/uncertainty.ts'
import type { ReplayedChange } from './change-queue.ts'
import type { Outcome } from './outcome.ts'

/** The changes that one new trace follows. Times are in epoch ms. */
export interface Step {
  readonly from: number
  /** The time of the state that is traced. */
  readonly at: number
  /** Those to rows that the last trace read, with the time that each took to arrive. */
  readonly changes: readonly (ReplayedChange & { readonly delayMs: number })[]
  /** Set if data ends or resumes here, so that changes may be older than they look. */
  readonly edge?: 'agent' | 'history' | undefined
}

/** A time with one outcome. It lasts until the next interval. */
export interface PathInterval extends Outcome {
  readonly from: number
  readonly tracedAt: number
  /** Of `from`. */
  readonly uncertaintyMs: number
  /** The changes that began it, the most telling first. */
  readonly changes: readonly ReplayedChange[]
}

const MAX_CHANGES = 20
/** Of changes that arrive together, one to an earlier table is more likely the cause of the others. */
const TABLE_ORDER = ['link', 'address', 'ruleset', 'rule', 'forwarding', 'vxlan', 'tunnel', 'stp', 'route']

/** Collects outcomes, oldest first, and merges those that say the same. */
export class IntervalList {
  readonly intervals: PathInterval[] = []
  private firstPaths: string | undefined

  add(outcome: Outcome, { from, at, changes, edge }: Step): void {
    if (this.intervals.at(-1)?.from === from) this.intervals.pop()
    const previous = this.intervals.at(-1)
    if (previous && identify(previous) === identify(outcome)) return
    if (outcome.state === 'delivered') this.firstPaths ??= outcome.pathDigest
    const isRerouted = outcome.state === 'delivered' && outcome.pathDigest !== this.firstPaths
    const rank = ({ hostname, table }: ReplayedChange) => {
      const order = TABLE_ORDER.includes(table.name) ? TABLE_ORDER.indexOf(table.name) : TABLE_ORDER.length
      return 2 * order + (outcome.stops.has(hostname) || previous?.stops.has(hostname) ? 0 : 1)
    }
    const ranked = changes.toSorted((a, b) => rank(a) - rank(b)).slice(0, MAX_CHANGES)
    const isAtGap = edge !== undefined && [outcome, previous].some((one) => one?.state === 'unknown')
    const change = isAtGap ? undefined : ranked[0]
    const rows = {
      ...(change?.before && { before: change.before.row }),
      ...(change?.after && { after: change.after.row }),
    }
    this.intervals.push({
      ...outcome,
      state: isRerouted ? 'changed' : outcome.state,
      from: change?.at ?? from,
      tracedAt: at,
      uncertaintyMs: change
        ? getUncertaintyMs(change.table.name, rows) + change.delayMs
        : edge === 'agent'
          ? AGENT_POLL_INTERVAL_MS
          : 0,
      changes: isAtGap && outcome.state === 'unknown' ? [] : ranked,
    })
  }
}

/** The way to a drop or into a gap does not matter. */
function identify({ state, reasons, pathDigest, unverified }: Outcome): string {
  return JSON.stringify(reasons.length > 0 ? [state, reasons] : [pathDigest, unverified !== undefined])
}
