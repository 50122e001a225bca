import type { Unreadable } from '../../model/queries/store-reader.ts'
import type { Log } from '../../platform/log.ts'
import { newsSocketOf } from '../../tables/core/script.ts'
import type { Row, Source, Table } from '../../tables/core/table.ts'
import { Kernel, triggerNames, triggerOf } from '../sources/netlink-monitor.ts'
import { ProgramNews } from '../sources/process-watch.ts'
import { DaemonNews } from '../sources/socket-watch.ts'
import { Readability } from './collection-health.ts'
import type { Parts } from './incremental-table.ts'
import { Group } from './poll-group.ts'
import { programKey } from './source-state.ts'
import { Succession } from './table-ordering.ts'
import { Reporter } from './throttled-log.ts'

export interface CollectorOptions {
  readonly tables: readonly Table[]
  /**
   * A complete reading of one table, changed or not. What it throws is logged (the same sentence once an
   * hour), and the table is offered again with its next reading.
   */
  onRows(table: Table, rows: Row[]): void
  /** Takes the tables that follow what the kernel says; what it throws is treated alike. */
  readonly parts: Parts
  /** Told when the tables that cannot be read, or the reasons for it, are others than before. */
  onReadability?(): void
  readonly log: Log
  /** Every program is read this often even if nothing seems to have changed; default 15000 ms. */
  readonly periodMs?: number
  /** How long a program may run, default 10000 ms. */
  readonly timeoutMs?: number
  /** How many rows of a table are collected at most, default 100,000. */
  readonly most?: number
  /** How much of what it says the kernel keeps until it is fetched, in bytes; default 32 MB. */
  readonly keptBytes?: number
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
  private readonly readability: Readability
  private groups: readonly Group[] = []
  private kernel: Kernel | undefined
  private daemons: readonly (DaemonNews | ProgramNews)[] = []
  private clock: NodeJS.Timeout | undefined

  constructor(options: CollectorOptions) {
    this.options = options
    this.readability = new Readability(options.tables, () => options.onReadability?.())
  }

  /** Throws one sentence if a table names a trigger that does not exist; nothing is then started. */
  start(): void {
    const { tables, log, onRows, parts, periodMs = 15_000, timeoutMs = 10_000, most = 100_000 } = this.options
    const sources = tables.flatMap((table) => table.sources)
    const triggers = new Set(sources.flatMap((source) => source.triggers))
    for (const name of triggers) {
      if (!triggerNames.includes(name))
        throw new Error(`a table names the trigger '${name}', which is not one of ${triggerNames.join(', ')}`)
    }
    for (const { lists } of sources) if (lists) triggers.add(triggerOf[lists.kind])
    const kernel = new Kernel(
      triggers,
      {
        said: (names, news) => {
          for (const group of this.groups) group.trigger(names)
          for (const group of this.groups) group.follow(news)
        },
        missed: (names) => {
          for (const group of this.groups) group.missed(names)
        },
      },
      log,
      this.options.keptBytes,
    )
    const succession = new Succession(
      tables,
      () => this.groups,
      () => kernel.fetch(),
    )
    const emit = (table: Table, rows: Row[]) => {
      if (succession.isEarly(table)) return
      onRows(table, rows)
      succession.told(table, rows)
    }
    const options = {
      ...{ timeoutMs, parts, kernel, emit, most, succession },
      ...{ reporter: new Reporter(log), readability: this.readability },
    }
    this.kernel = kernel
    this.groups = groupsOf(tables).map((group) => new Group(group, options))
    this.daemons = this.daemonsOf(sources)
    for (const daemon of this.daemons) daemon.look()
    this.clock = setInterval(() => {
      for (const group of this.groups) group.readInTurn()
      for (const daemon of this.daemons) daemon.look()
    }, periodMs)
    // The first reading waits until the kernel is heard, so that nothing falls in between.
    if (triggers.size === 0) this.readAll()
    else void kernel.start().then(() => this.readAll())
  }

  /** The tables that cannot be read, by name. */
  get unreadable(): Readonly<Record<string, Unreadable>> {
    return this.readability.unreadable
  }

  /** How many rows of each table are not collected, by name. */
  get leftOut(): Readonly<Record<string, number>> {
    return this.readability.leftOut
  }

  /** Reads everything now, or right after the reading that is going on. */
  readAll(): void {
    for (const group of this.groups) group.readAll()
  }

  /** Resolves when no program of the collector's runs any more; nothing is given to onRows after the call. */
  async stop(): Promise<void> {
    clearInterval(this.clock)
    const { groups } = this
    this.groups = []
    this.kernel?.stop()
    await Promise.all([...this.daemons, ...groups].map((one) => one.stop()))
  }

  private daemonsOf(sources: readonly Source[]): (DaemonNews | ProgramNews)[] {
    const byDaemon = Map.groupBy(sources, (one) => JSON.stringify([newsSocketOf(one), one.watch]))
    return [...byDaemon.values()].flatMap((its): (DaemonNews | ProgramNews)[] => {
      const [socket, watch] = [newsSocketOf(its[0]!), its[0]!.watch]
      const concerned = new Set(its)
      const said = () => {
        for (const group of this.groups) group.makeDue((source) => concerned.has(source))
      }
      if (socket) return [new DaemonNews(socket, said)]
      return watch ? [new ProgramNews(watch, said)] : []
    })
  }
}

/** Tables that share a program, directly or through others, are one group. A followed one is by itself. */
function groupsOf(tables: readonly Table[]): Table[][] {
  let groups: Table[][] = []
  for (const table of tables.filter(({ followed }) => !followed)) {
    const names = new Set(table.sources.map((source) => programKey(source.argv)))
    const sharing = groups.filter((group) =>
      group.some((other) => other.sources.some((source) => names.has(programKey(source.argv)))),
    )
    groups = [...groups.filter((group) => !sharing.includes(group)), [...sharing.flat(), table]]
  }
  return [...groups, ...tables.filter(({ followed }) => followed).map((table) => [table])]
}
