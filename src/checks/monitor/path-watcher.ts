import { copyText } from '../../base/text/text-cache.ts'
import { getLastContact } from '../../network/state/agent-liveness.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import type { TestReport } from '../../protocol/checks/continuous-checks.ts'
import { toNodeList } from '../../protocol/outages/node-list.ts'
import type { PathCoverage, RecordingGap } from '../../protocol/outages/outage.ts'
import { POLL_INTERVALS_MS } from '../../protocol/poller/poll-status.ts'
import type { AgentRecord } from '../../protocol/read-model.ts'
import type { LoggedChange } from './live-model.ts'
import { DECIDING_TABLES, isDeciding, type JournalSummary, PathJournal } from './path-journal.ts'

/** A change that is older on arrival comes from an agent's spool, and the model has been wrong meanwhile. */
const LATE_CHANGE_MS = 10_000

/** Dates the results of the tests of paths, and knows for which times and nodes there are none. */
export class PathWatcher {
  private readonly journals = new Map<string, PathJournal>()
  private since: number | undefined
  private agents: ReadonlyMap<string, AgentRecord> = new Map()
  private unknownHosts: PathCoverage['unknownHosts'] = []
  /** By reason and node. */
  private readonly gaps = new Map<string, RecordingGap>()

  /** @param inputs the names under which a test may have read the row */
  noteChange(change: LoggedChange, inputs: readonly string[]): void {
    const readers = [...this.journals.values()].filter((journal) => journal.reads(inputs))
    const { hostname, key, row, changed, taken } = change
    if (readers.length === 0) return
    // A slice would keep its whole log entry in memory.
    const copy = { ...change, key: copyText(key), row: row && copyText(row) }
    for (const journal of readers) journal.add(copy)
    const isPolled = this.agents.get(hostname)?.info.device !== undefined
    if (isDeciding(change) && taken - changed > LATE_CHANGE_MS + (isPolled ? POLL_INTERVALS_MS.tables : 0))
      this.addGap({ start: changed, end: taken, reason: 'late-data', nodes: toNodeList([hostname]) })
  }

  /** An agent that restarts reports only the net change. */
  noteAgents(agents: readonly AgentRecord[], at: number): void {
    const unknown = new Map(this.unknownHosts)
    for (const { hostname, info } of agents) {
      const previous = this.agents.get(hostname)
      // A device that moves to another poller misses no more than between two polls.
      if (
        !info.device &&
        previous?.info.agentStart &&
        info.agentStart > previous.info.agentStart &&
        !unknown.has(hostname)
      )
        this.addGap({ start: previous.seen, end: at, reason: 'agent-restart', nodes: toNodeList([hostname]) })
    }
    this.agents = new Map(agents.map((agent) => [agent.hostname, agent]))
  }

  /** Call when changes may have been missed. */
  forgetResults(): void {
    this.journals.clear()
    this.since = undefined
  }

  /** Call before a test runs. Returns undefined for its first run. */
  summarize(id: string, at: number): JournalSummary | undefined {
    const summary = this.journals.get(id)?.summarize(at)
    if (summary?.gap) this.addGap(summary.gap)
    return summary
  }

  recordRun(
    { id, isPartial }: TestReport,
    snapshot: NetworkState,
    inputs: ReadonlySet<string>,
    isPending = false,
  ): void {
    if (isPartial) this.journals.delete(id)
    else this.journals.set(id, new PathJournal(snapshot, inputs, isPending))
  }

  /** @param report of the test that follows all pairs */
  recordUnknownHosts(report: TestReport, snapshot: NetworkState): void {
    const reported = new Set(report.unknownHosts)
    this.unknownHosts = [...this.agents.values()].flatMap((agent) => {
      const { hostname, info } = agent
      const seen = getLastContact(agent)
      const failures = DECIDING_TABLES.flatMap((table) =>
        snapshot.identifyRows(table, hostname) || !snapshot.provides([table], hostname)
          ? []
          : (info.unreadable?.[table.name]?.since ?? snapshot.at),
      )
      if (failures.length === 0 && !reported.has(hostname)) return []
      return [[hostname, Math.min(seen || snapshot.at, ...failures)] as const]
    })
  }

  /** Returns undefined unless all these tests have a complete result. */
  takeCoverage(ids: readonly string[], at: number): PathCoverage | undefined {
    for (const id of this.journals.keys()) if (!ids.includes(id)) this.journals.delete(id)
    if (ids.length === 0 || !ids.every((id) => this.journals.has(id))) {
      this.since = undefined
      return undefined
    }
    this.since = Math.min(this.since ?? at, at)
    const until = Math.min(at, ...ids.map((id) => this.journals.get(id)!.pendingSince ?? at))
    const gaps = [...this.gaps.values()]
    this.gaps.clear()
    return { since: this.since, until: Math.max(this.since, until), unknownHosts: this.unknownHosts, gaps }
  }

  private addGap(gap: RecordingGap): void {
    const key = `${gap.reason} ${gap.nodes?.names ?? ''}`
    this.gaps.set(key, { ...gap, start: Math.min(gap.start, this.gaps.get(key)?.start ?? gap.start) })
  }
}
