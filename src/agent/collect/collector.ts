import type { CollectionFailure } from '../../model/queries/store-reader.ts'
import type { Log } from '../../platform/log.ts'
import type { SocketEndpoint, TableSource } from '../../tables/core/source.ts'
import type { Row, Table } from '../../tables/core/table.ts'
import type { LinuxTable } from '../../tables/linux/core/linux-table.ts'
import { ProcessWatch, SocketWatch } from '../sources/change-watch.ts'
import { NetlinkMonitor, TRIGGER_BY_KIND, TRIGGER_NAMES } from '../sources/netlink-monitor.ts'
import { CollectionHealth } from './collection-health.ts'
import type { RowSink } from './incremental-table.ts'
import { PollGroup } from './poll-group.ts'
import { toSourceKey } from './source-state.ts'
import { TableOrdering } from './table-ordering.ts'
import { ThrottledLog } from './throttled-log.ts'

export interface CollectorOptions {
  readonly tables: readonly LinuxTable[]
  /**
   * Receives every complete snapshot of a table, changed or not. If it throws, the error is logged (once an
   * hour per message) and the table is offered again after the next poll.
   */
  onRows(table: Table, rows: Row[]): void
  /** Receives incremental tables. Errors are handled as for `onRows`. */
  readonly sink: RowSink
  /** Called when the set of unreadable tables or one of the reasons changes. */
  onHealthChange?(): void
  readonly log: Log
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
 * Polls all sources every 15 s (expensive ones less often), and the affected sources immediately when netlink
 * or a watched daemon reports a change. Large tables are updated from netlink events (incremental-table.ts).
 * If a source fails, hangs or disappears, its tables keep their rows and become unreadable. A source that was
 * never installed yields no rows.
 */
export class Collector {
  private readonly options: CollectorOptions
  private readonly health: CollectionHealth
  private groups: readonly PollGroup[] = []
  private netlink: NetlinkMonitor | undefined
  private watches: readonly (SocketWatch | ProcessWatch)[] = []
  private pollTimer: NodeJS.Timeout | undefined

  constructor(options: CollectorOptions) {
    this.options = options
    this.health = new CollectionHealth(options.tables, () => options.onHealthChange?.())
  }

  /** Throws, without starting anything, if a table declares an unknown trigger. */
  start(): void {
    const {
      tables,
      log,
      onRows,
      sink,
      periodMs = 15_000,
      timeoutMs = 10_000,
      maxRows = 100_000,
    } = this.options
    const sources = tables.flatMap((table) => table.sources)
    const triggers = new Set(sources.flatMap((source) => source.triggers))
    for (const name of triggers) {
      if (!TRIGGER_NAMES.includes(name))
        throw new Error(
          `a table declares the unknown trigger '${name}'; valid triggers: ${TRIGGER_NAMES.join(', ')}`,
        )
    }
    for (const source of sources)
      if (source.kind === 'netlink') triggers.add(TRIGGER_BY_KIND[source.objectKind])
    const netlink = new NetlinkMonitor(
      triggers,
      {
        onEvents: (names, events) => {
          for (const group of this.groups) group.trigger(names)
          for (const group of this.groups) group.enqueueEvents(events)
        },
        onMissed: (names) => {
          for (const group of this.groups) group.resync(names)
        },
      },
      log,
      this.options.netlinkBufferBytes,
    )
    const ordering = new TableOrdering(
      tables,
      () => this.groups,
      () => netlink.drain(),
    )
    const emit = (table: LinuxTable, rows: Row[]) => {
      if (ordering.shouldDefer(table)) return
      onRows(table, rows)
      ordering.recordEmitted(table, rows)
    }
    const options = {
      ...{ timeoutMs, sink: sink, netlink: netlink, emit, maxRows, ordering: ordering },
      ...{ log: new ThrottledLog(log), health: this.health },
    }
    this.netlink = netlink
    this.groups = groupBySharedSources(tables).map((group) => new PollGroup(group, options))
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

  /** Number of rows over the row limit, per table. */
  get leftOut(): Readonly<Record<string, number>> {
    return this.health.leftOut
  }

  /** Polls everything now, or right after the current poll. */
  readAll(): void {
    for (const group of this.groups) group.pollAll()
  }

  /** Resolves when all subprocesses have exited. No rows are emitted after the call. */
  async stop(): Promise<void> {
    clearInterval(this.pollTimer)
    const { groups } = this
    this.groups = []
    this.netlink?.stop()
    await Promise.all([...this.watches, ...groups].map((one) => one.stop()))
  }

  private createWatches(sources: readonly TableSource[]): (SocketWatch | ProcessWatch)[] {
    const byDaemon = Map.groupBy(sources, (one) => JSON.stringify([getEventsEndpoint(one), one.watch]))
    return [...byDaemon.values()].flatMap((daemonSources): (SocketWatch | ProcessWatch)[] => {
      const [socket, watch] = [getEventsEndpoint(daemonSources[0]!), daemonSources[0]!.watch]
      const affected = new Set(daemonSources)
      const onChange = () => {
        for (const group of this.groups) group.markDue((source) => affected.has(source))
      }
      if (socket) return [new SocketWatch(socket, onChange)]
      return watch ? [new ProcessWatch(watch, onChange)] : []
    })
  }
}

/** Returns the endpoint that streams a source's change events, if it has one. */
function getEventsEndpoint(source: TableSource): SocketEndpoint | undefined {
  if (source.kind !== 'socket' || source.eventsPath === undefined) return undefined
  return { name: source.name, path: source.eventsPath, socket: source.socket, pidFile: source.pidFile }
}

/** Groups tables that share a source, directly or transitively. Each incremental table is its own group. */
function groupBySharedSources(tables: readonly LinuxTable[]): LinuxTable[][] {
  let groups: LinuxTable[][] = []
  for (const table of tables.filter(({ incremental }) => !incremental)) {
    const names = new Set(table.sources.map((source) => toSourceKey(source)))
    const sharing = groups.filter((group) =>
      group.some((other) => other.sources.some((source) => names.has(toSourceKey(source)))),
    )
    groups = [...groups.filter((group) => !sharing.includes(group)), [...sharing.flat(), table]]
  }
  return [...groups, ...tables.filter(({ incremental }) => incremental).map((table) => [table])]
}
