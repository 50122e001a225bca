import { AFTERMATH_MS } from '../../protocol/alerts/timing.ts'
import { mayIncludeNode, shortenNodes, toNodeList, uniteNodes } from '../../protocol/outages/node-list.ts'
import type { OutageState, PathCoverage, RecordingGap } from '../../protocol/outages/outage.ts'
import type { UnverifiedPaths } from './loss-selection.ts'
import { createRowId, expireRows } from './recent-rows.ts'

/** Records the times and the nodes for which outages are unknown. */
export class GapRecorder {
  readonly rows: Map<string, RecordingGap>
  evaluatedUntil: number | undefined
  /** All nodes of each open gap, since a row names only the first. */
  private readonly openNodes = new Map<string, readonly string[]>()

  constructor({ gaps, recordedUntil }: OutageState) {
    this.rows = new Map(gaps)
    this.evaluatedUntil = recordedUntil
  }

  step(coverage: PathCoverage | undefined, unverified: UnverifiedPaths, now: number): void {
    expireRows(this.rows, ({ end }) => end, now)
    if (!coverage) return
    const start = this.evaluatedUntil ?? 0
    if (coverage.since > start) this.add({ start, end: coverage.since, reason: 'not-recorded' }, now)
    this.evaluatedUntil = coverage.until
    for (const [reason, gaps] of Map.groupBy(coverage.gaps, (gap) => gap.reason)) {
      const nodes = uniteNodes(gaps.flatMap((gap) => gap.nodes ?? []))
      const starts = gaps.map((gap) => gap.start)
      const ends = gaps.map((gap) => gap.end ?? now)
      const range = { start: Math.min(...starts), end: Math.max(...ends) }
      this.add({ ...range, reason, ...(nodes.count > 0 && { nodes: shortenNodes(nodes) }) }, now)
    }
    this.followUnknownHosts(new Map(coverage.unknownHosts), 'no-data', now)
    this.followUnknownHosts(new Map(unverified.ends), 'unverified', now)
    for (const [id, gap] of this.rows) {
      if (gap.reason !== 'unverified' || gap.end !== undefined) continue
      const focus = shortenNodes(uniteNodes([gap.focus ?? toNodeList([]), toNodeList(unverified.focus)]))
      if (focus.count !== gap.focus?.count) this.rows.set(id, { ...gap, focus })
    }
  }

  private followUnknownHosts(
    unknown: Map<string, number>,
    reason: RecordingGap['reason'],
    now: number,
  ): void {
    for (const [id, gap] of [...this.rows]) {
      if (gap.end !== undefined || gap.reason !== reason) continue
      const { nodes = toNodeList([]) } = gap
      const known = this.openNodes.get(id)
      const isMember = (name: string) =>
        known?.includes(name) ?? mayIncludeNode(nodes, (other) => other === name)
      const remaining = [...unknown.keys()].filter(isMember)
      for (const name of remaining) unknown.delete(name)
      if (remaining.length === 0) {
        this.rows.set(id, { ...gap, end: now })
        this.openNodes.delete(id)
        continue
      }
      this.openNodes.set(id, remaining)
      if (remaining.length === nodes.count) continue
      const returned = known ? toNodeList(new Set(known).difference(new Set(remaining))) : nodes
      this.add({ ...gap, end: now, nodes: shortenNodes(returned) }, now)
      this.rows.set(id, { ...gap, nodes: shortenNodes(toNodeList(remaining)) })
    }
    for (const hosts of Map.groupBy(unknown, ([, since]) => Math.floor(since / AFTERMATH_MS)).values()) {
      const names = hosts.map(([name]) => name)
      const start = Math.min(now, ...hosts.map(([, since]) => since))
      this.openNodes.set(this.add({ start, reason, nodes: shortenNodes(toNodeList(names)) }, now), names)
    }
  }

  private add(gap: RecordingGap, now: number): string {
    const id = createRowId(this.rows, now)
    this.rows.set(id, gap)
    return id
  }
}
