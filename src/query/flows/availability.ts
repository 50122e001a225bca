import type { HistoryRange } from '../../history/read/change-scan.ts'
import { UNNAMED_FLOWS } from '../../protocol/alerts/diagnosis.ts'
import { mayIncludeNode } from '../../protocol/outages/node-list.ts'
import type { Outage } from '../../protocol/outages/outage.ts'
import type { IntentRule } from '../../settings/intent/schema.ts'
import type { OutageReport } from '../outages/read-outages.ts'

/** How a period divides for one flow. */
export interface Availability {
  readonly outageIds: readonly string[]
  readonly downMs: number
  readonly unknownMs: number
  /** The share of the known time without an outage; null if no time is known. */
  readonly ratio: number | null
}

type Span = readonly [start: number, end: number]

/** Measures flows against the record of outages. */
export class AvailabilityMeter {
  private readonly report: OutageReport
  private readonly range: HistoryRange
  private readonly spansByFlow: ReadonlyMap<string, readonly { outage: Outage; span: Span }[]>

  constructor(report: OutageReport, range: HistoryRange) {
    this.report = report
    this.range = range
    const all = report.outages.flatMap((outage) =>
      (outage.flows ?? []).flatMap(
        ({ names, start = outage.start.time, end = outage.end?.time ?? range.to }) =>
          names.map((name) => ({ name, outage, span: [start, end] as const })),
      ),
    )
    this.spansByFlow = Map.groupBy(all, ({ name }) => name)
  }

  /**
   * @param nodes its ends, and the nodes on its path
   * @param isBroken true if it is lost or unknown now
   */
  measure({ name, since, trace }: IntentRule, nodes: ReadonlySet<string>, isBroken: boolean): Availability {
    const { report, range } = this
    const own = this.spansByFlow.get(name) ?? []
    const isOwn = (node: string) => nodes.has(node)
    // For stored rows: the outages that release 0.3.0 recorded name no flows.
    const unnamed = report.outages.filter(
      (outage) =>
        (outage.flows?.some(({ names }) => names.includes(UNNAMED_FLOWS)) ??
          (since === undefined || trace)) &&
        outage.paths.some(({ from, to }) => mayIncludeNode(from, isOwn) && mayIncludeNode(to, isOwn)),
    )
    const gaps = report.gaps.filter(({ nodes: all, focus = all }) => !focus || mayIncludeNode(focus, isOwn))
    const down = own.map(({ span }) => span)
    const unknown: Span[] = [
      [0, since ?? 0],
      ...gaps.map(({ start, end = range.to }): Span => [start, end]),
      ...unnamed.map(({ start, end }): Span => [start.time, end?.time ?? range.to]),
    ]
    // An accepted or suppressed loss is not recorded.
    const lastEnd = [...down, ...unknown].reduce((latest, [, end]) => Math.max(latest, end), 0)
    if (isBroken) unknown.push([lastEnd, range.to])
    const downMs = this.sum(down)
    const notUpMs = this.sum([...down, ...unknown])
    const upMs = range.to - range.from - notUpMs
    return {
      outageIds: [...new Set(own.map(({ outage }) => outage.id))],
      downMs,
      unknownMs: notUpMs - downMs,
      ratio: upMs + downMs > 0 ? upMs / (upMs + downMs) : null,
    }
  }

  private sum(spans: readonly Span[]): number {
    let totalMs = 0
    let covered = this.range.from
    for (const [start, end] of spans.toSorted(([a], [b]) => a - b)) {
      totalMs += Math.max(0, Math.min(end, this.range.to) - Math.max(start, covered))
      covered = Math.max(covered, end)
    }
    return totalMs
  }
}
