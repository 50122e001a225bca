import type { CollectionFailure } from '../../model/queries/store-reader.ts'
import type { Log } from '../../platform/log.ts'
import { newsSocketOf } from '../../tables/core/script.ts'
import type { Row, Table, TableSource } from '../../tables/core/table.ts'
import { ProcessWatch, SocketWatch } from '../sources/change-watch.ts'
import { NetlinkMonitor, TRIGGER_BY_KIND, TRIGGER_NAMES } from '../sources/netlink-monitor.ts'
import { CollectionHealth } from './collection-health.ts'
import type { RowSink } from './incremental-table.ts'
import { PollGroup } from './poll-group.ts'
import { toSourceKey } from './source-state.ts'
import { TableOrdering } from './table-ordering.ts'
import { ThrottledLog } from './throttled-log.ts'

export interface CollectorOptions {
  readonly tables: readonly Table[]
  /**
   * A complete reading of one table, changed or not. What it throws is logged (the same sentence once an
   * hour), and the table is offered again with its next reading.
   */
  onRows(table: Table, rows: Row[]): void
  /** Takes the tables that follow what the kernel says; what it throws is treated alike. */
  readonly sink: RowSink
  /** Told when the tables that cannot be read, or the reasons for it, are others than before. */
  onHealthChange?(): void
  readonly log: Log
  /** Every program is read this often even if nothing seems to have changed; default 15000 ms. */
  readonly periodMs?: number
  /** How long a program may run, default 10000 ms. */
  readonly timeoutMs?: number
  /** How many rows of a table are collected at most, default 100,000. */
  readonly maxRows?: number
  /** How much of what it says the kernel keeps until it is fetched, in bytes; default 32 MB. */
  readonly netlinkBufferBytes?: number
}

/**
 * Reads the tables' programs: all of them every 15 s (costly ones more rarely), and those concerned at once
 * when the kernel, or a daemon that is asked, says that something changed. Of tables that may be large it
 * makes again only the rows that the kernel says have changed (incremental-table.ts). A program that fails, hangs, or
 * is missing after it was there leaves its tables as they were, and they are unreadable; one that was never
 * installed has no rows.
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

  /** Throws one sentence if a table names a trigger that does not exist; nothing is then started. */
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
    for (const { lists } of sources) if (lists) triggers.add(TRIGGER_BY_KIND[lists.kind])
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
    const emit = (table: Table, rows: Row[]) => {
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
    // The first reading waits until the kernel is heard, so that nothing falls in between.
    if (triggers.size === 0) this.readAll()
    else void netlink.start().then(() => this.readAll())
  }

  /** The tables that cannot be read, by name. */
  get unreadable(): Readonly<Record<string, CollectionFailure>> {
    return this.health.unreadable
  }

  /** How many rows of each table are not collected, by name. */
  get leftOut(): Readonly<Record<string, number>> {
    return this.health.leftOut
  }

  /** Reads everything now, or right after the reading that is going on. */
  readAll(): void {
    for (const group of this.groups) group.pollAll()
  }

  /** Resolves when no program of the collector's runs any more; nothing is given to onRows after the call. */
  async stop(): Promise<void> {
    clearInterval(this.pollTimer)
    const { groups } = this
    this.groups = []
    this.netlink?.stop()
    await Promise.all([...this.watches, ...groups].map((one) => one.stop()))
  }

  private createWatches(sources: readonly TableSource[]): (SocketWatch | ProcessWatch)[] {
    const byDaemon = Map.groupBy(sources, (one) => JSON.stringify([newsSocketOf(one), one.watch]))
    return [...byDaemon.values()].flatMap((daemonSources): (SocketWatch | ProcessWatch)[] => {
      const [socket, watch] = [newsSocketOf(daemonSources[0]!), daemonSources[0]!.watch]
      const affected = new Set(daemonSources)
      const onChange = () => {
        for (const group of this.groups) group.markDue((source) => affected.has(source))
      }
      if (socket) return [new SocketWatch(socket, onChange)]
      return watch ? [new ProcessWatch(watch, onChange)] : []
    })
  }
}

/** Tables that share a program, directly or through others, are one group. A followed one is by itself. */
function groupBySharedSources(tables: readonly Table[]): Table[][] {
  let groups: Table[][] = []
  for (const table of tables.filter(({ incremental }) => !incremental)) {
    const names = new Set(table.sources.map((source) => toSourceKey(source.argv)))
    const sharing = groups.filter((group) =>
      group.some((other) => other.sources.some((source) => names.has(toSourceKey(source.argv)))),
    )
    groups = [...groups.filter((group) => !sharing.includes(group)), [...sharing.flat(), table]]
  }
  return [...groups, ...tables.filter(({ incremental }) => incremental).map((table) => [table])]
}
