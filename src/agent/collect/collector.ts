import type { Logger } from '../../base/platform/log.ts'
import type { LinuxTableDefinition } from '../../collect/linux/core/linux-table.ts'
import type { UnseenSubjects } from '../../protocol/agent/missing-tools.ts'
import type { CollectionFailure } from '../../protocol/read-model.ts'
import type { KernelEvent, TableSource } from '../../tables/core/source-definitions.ts'
import type { RowSink, RowSource, SourceListener } from '../pipeline-interfaces.ts'
import { createChangeWatch, type DaemonChangeWatch, toWatchKey } from '../sources/change-watch.ts'
import { type KernelEventListener, listPollTriggers, NetlinkMonitor } from '../sources/netlink-monitor.ts'
import { LOCAL_NODE, type NodeAccess } from '../sources/node-access.ts'
import { ThrottledLog } from '../throttled-log.ts'
import { CausalOrdering, type PollScheduler } from './causal-ordering.ts'
import { CollectionHealth } from './collection-health.ts'
import { TablePollGroup } from './poll-group.ts'
import { toSourceKey } from './source-poll-state.ts'

export interface TableCollectorOptions {
  readonly tables: readonly LinuxTableDefinition[]
  readonly sink: RowSink
  readonly log: Logger
  readonly onSourceRead?: SourceListener
  /** Default: the node that this process runs on. */
  readonly node?: NodeAccess
  /** Interval of the periodic poll; default 15 s. */
  readonly periodMs?: number
  /** Timeout per source; default 10 s. */
  readonly timeoutMs?: number
  /** Row limit per table; default 100,000. */
  readonly maxRows?: number
  /** Default 32 MB. */
  readonly netlinkBufferBytes?: number
}

/**
 * The collect stage. Polls all sources every 15 s (expensive ones less often), and the affected sources
 * immediately when netlink or a watched daemon reports a change. Rows go from a TablePollGroup through
 * CausalOrdering, or through a KernelObjectCache for large tables, to the sink. If a source fails, hangs or
 * disappears, its tables keep their rows and become unreadable. A source that was never installed has no
 * rows.
 */
export class TableCollector implements RowSource, KernelEventListener, PollScheduler {
  private readonly options: TableCollectorOptions
  private readonly health: CollectionHealth
  private groups: readonly TablePollGroup[] = []
  private netlink: NetlinkMonitor | undefined
  private watches: readonly DaemonChangeWatch[] = []
  private pollTimer: NodeJS.Timeout | undefined

  constructor(options: TableCollectorOptions) {
    this.options = options
    this.health = new CollectionHealth(options.tables, () => options.sink.onHealthChange())
  }

  /** Throws, without starting anything, if a table declares an unknown trigger. */
  start(): void {
    const { options, health } = this
    const {
      tables,
      sink,
      log,
      onSourceRead,
      node = LOCAL_NODE,
      periodMs = 15_000,
      timeoutMs = 10_000,
      maxRows = 100_000,
    } = options
    const sources = tables.flatMap((table) => table.sources)
    const triggers = listPollTriggers(sources)
    const netlink = new NetlinkMonitor(triggers, this, log, options.netlinkBufferBytes, node.enter)
    const ordering = new CausalOrdering(tables, { scheduler: this, netlink, sink })
    const shared = {
      node,
      timeoutMs,
      maxRows,
      netlink,
      ordering,
      sink,
      health,
      onSourceRead,
      log: new ThrottledLog(log),
    }
    this.netlink = netlink
    this.groups = groupBySharedSources(tables).map((group) => new TablePollGroup(group, shared))
    this.watches = this.createWatches(sources)
    for (const watch of this.watches) watch.ensureStarted()
    this.pollTimer = setInterval(() => {
      for (const group of this.groups) group.pollPeriodic()
      for (const watch of this.watches) watch.ensureStarted()
    }, periodMs)
    // Subscribe to netlink before the first poll, so that no change is missed in between.
    if (triggers.size === 0) this.readAll()
    else void netlink.start().then(() => this.readAll())
  }

  get unreadable(): Readonly<Record<string, CollectionFailure>> {
    return this.health.unreadable
  }

  get unseen(): UnseenSubjects {
    return this.health.unseen
  }

  get leftOut(): Readonly<Record<string, number>> {
    return this.health.leftOut
  }

  /** Polls everything now, or right after the current poll. */
  readAll(): void {
    for (const group of this.groups) group.pollAll()
  }

  /** Polls sources whose output may have changed, after the debounce. */
  pollSources(sources: readonly TableSource[]): void {
    for (const group of this.groups) group.markDue((source) => sources.includes(source))
  }

  /** Resolves when all subprocesses have exited. No rows are emitted after the call. */
  async stop(): Promise<void> {
    clearInterval(this.pollTimer)
    const { groups } = this
    this.groups = []
    this.netlink?.stop()
    await Promise.all([...this.watches, ...groups].map((task) => task.stop()))
  }

  onEvents(triggers: ReadonlySet<string>, events: readonly KernelEvent[]): void {
    // Triggers come first, so that events wait for the polls that they depend on.
    for (const group of this.groups) group.trigger(triggers)
    for (const group of this.groups) group.enqueueEvents(events)
  }

  onMissed(triggers: ReadonlySet<string>): void {
    for (const group of this.groups) group.resync(triggers)
  }

  hasPendingChanges(table: LinuxTableDefinition): boolean {
    return this.groups.some((group) => group.hasPendingChanges(table))
  }

  pollDependents(tableName: string): void {
    for (const group of this.groups) group.pollDependents(tableName)
  }

  /** Creates one watch per daemon that announces its changes. */
  private createWatches(sources: readonly TableSource[]): DaemonChangeWatch[] {
    return [...Map.groupBy(sources, toWatchKey).values()].flatMap((watched) => {
      return createChangeWatch(watched[0]!, () => this.pollSources(watched), this.options.node) ?? []
    })
  }
}

/** Groups tables that share a source, directly or transitively. Each incremental table is its own group. */
function groupBySharedSources(tables: readonly LinuxTableDefinition[]): LinuxTableDefinition[][] {
  let groups: LinuxTableDefinition[][] = []
  for (const table of tables.filter(({ incremental }) => !incremental)) {
    const names = new Set(table.sources.map(toSourceKey))
    const sharing = groups.filter((group) =>
      group.some((other) => other.sources.some((source) => names.has(toSourceKey(source)))),
    )
    groups = [...groups.filter((group) => !sharing.includes(group)), [...sharing.flat(), table]]
  }
  return [...groups, ...tables.filter(({ incremental }) => incremental).map((table) => [table])]
}
