import { SKEW_MS, STABLE_MS } from '../protocol/alerts/timing.ts'
import { POLL_INTERVALS_MS } from '../protocol/poller/poll-status.ts'
import type { AgentRecord } from '../protocol/read-model.ts'

/** A node's links and sessions, or all its tables. */
export type Input = keyof typeof POLL_INTERVALS_MS

type Marks = ReadonlyMap<string, Partial<Record<Input, number>>>

/** A poll shows a change only if the device has had time to converge on it. */
const getMarginMs = (input: Input): number => (input === 'state' ? SKEW_MS : STABLE_MS)

/** The longest that a change takes to show in this input of any node. */
export const getMaxLagMs = (input: Input): number => POLL_INTERVALS_MS[input] + getMarginMs(input)

/**
 * The times through which the inputs of alerts have been observed. An agent reports each change as it
 * happens. A poller reports when its last polls began, and its schedule stands in if it is older or late.
 */
export class Watermarks {
  /** The checks have evaluated the store through this time. Infinite if there is nothing to wait for. */
  checks = Infinity
  private marks: Marks = new Map()
  private unevaluated: { readonly marks: Marks; readonly readAt: number } | undefined

  /** The new marks count once the checks have seen the rows that came before them. */
  offer(nodes: readonly Pick<AgentRecord, 'hostname' | 'info' | 'skew'>[], readAt: number): void {
    const marks = new Map(
      nodes.flatMap(({ hostname, info: { device }, skew }) => {
        const times = Object.entries(device?.observed ?? {}).map(([input, time = 0]) => [input, time + skew])
        return device ? [[hostname, Object.fromEntries(times)] as const] : []
      }),
    )
    this.marks = new Map(marks.keys().map((hostname) => [hostname, this.marks.get(hostname) ?? {}]))
    if (!this.unevaluated || this.unevaluated.readAt > readAt) this.unevaluated = { marks, readAt }
  }

  advance(checks: number): void {
    this.checks = checks
    if (!this.unevaluated || checks < this.unevaluated.readAt) return
    const { marks } = this.unevaluated
    this.marks = new Map(this.marks.keys().map((hostname) => [hostname, marks.get(hostname) ?? {}]))
    this.unevaluated = undefined
  }

  /** True if the node's watermarks trail the present. */
  readonly lags = (hostname: string): boolean => this.marks.has(hostname)

  /** Returns the earliest watermark of these nodes; by default of all. */
  findEarliest(input: Input, now: number, hostnames: Iterable<string> = this.marks.keys()): number {
    let earliest = now
    for (const hostname of hostnames) {
      const marks = this.marks.get(hostname)
      if (marks) earliest = Math.min(earliest, (marks[input] ?? 0) - getMarginMs(input))
    }
    return Math.max(earliest, now - getMaxLagMs(input))
  }
}
