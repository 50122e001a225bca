import { setTimeout as delay } from 'node:timers/promises'
import type { ChangeAges, LinuxTableDefinition } from '../../collect/linux/core/linux-table.ts'
import type { TableSource } from '../../tables/core/source-definitions.ts'
import type { Row } from '../../tables/core/table.ts'
import type { RowSink } from '../pipeline-interfaces.ts'
import type { NetlinkEventQueue } from '../sources/netlink-monitor.ts'

/** Limit on deferring a dependent table, because flapping links always have pending changes. */
const MAX_DEFER_MS = 5000
/** Incremental tables wait less, because their events pile up meanwhile. */
const INCREMENTAL_WAIT = { maxMs: 1000, pollMs: 20 }

/** The scheduling operations that CausalOrdering uses. */
export interface PollScheduler {
  /** Returns true if the table was triggered and has not been emitted since. */
  hasPendingChanges(table: LinuxTableDefinition): boolean
  /** Polls the sources that depend on a table, after giving their daemons time to react. */
  pollDependents(tableName: string): void
}

interface TableOrderingDeps {
  readonly scheduler: PollScheduler
  readonly netlink: NetlinkEventQueue
  readonly sink: RowSink
}

/**
 * Makes the log show causes before effects: a link change is emitted before the sessions that it took down. A
 * snapshot of a dependent table is discarded while its dependency has pending changes, and is polled again
 * afterwards.
 */
export class CausalOrdering {
  private readonly tables: readonly LinuxTableDefinition[]
  private readonly deps: TableOrderingDeps
  /** The last emitted rows of each table that has dependents. */
  private readonly lastRowsJson = new Map<string, string>()
  /** Time of the first discarded snapshot, per table. */
  private readonly deferredSince = new Map<string, number>()

  constructor(tables: readonly LinuxTableDefinition[], deps: TableOrderingDeps) {
    this.tables = tables
    this.deps = deps
  }

  /** Passes a snapshot to the sink, unless it would overtake a pending change of a table it depends on. */
  emit(table: LinuxTableDefinition, rows: readonly Row[], dateChanges?: () => ChangeAges | undefined): void {
    if (this.shouldDefer(table)) return
    const ages = dateChanges?.()
    if (ages?.size) this.deps.sink.backdate?.(table, rows, ages)
    this.deps.sink.onRows(table, rows)
    this.recordEmitted(table, rows)
  }

  /**
   * Resolves when the rows of an incremental table may be emitted. On carrier loss, the kernel reports the
   * removed routes before the link change, and polling the link takes about 130 ms.
   */
  async waitForDependency({ incremental }: LinuxTableDefinition): Promise<void> {
    const dependency = this.tables.find(({ name }) => name === incremental?.dependsOn)
    if (!dependency) return
    const deadline = performance.now() + INCREMENTAL_WAIT.maxMs
    do {
      await delay(INCREMENTAL_WAIT.pollMs)
      this.deps.netlink.drain()
    } while (performance.now() < deadline && this.deps.scheduler.hasPendingChanges(dependency))
  }

  private shouldDefer({ name, sources }: LinuxTableDefinition): boolean {
    const dependencyNames = new Set(sources.flatMap(({ dependsOn }) => dependsOn?.table ?? []))
    if (dependencyNames.size === 0) return false
    this.deps.netlink.drain()
    const dependencies = this.tables.filter((table) => dependencyNames.has(table.name))
    const since = this.deferredSince.get(name) ?? performance.now()
    const isDeferred =
      performance.now() - since < MAX_DEFER_MS &&
      dependencies.some((table) => this.deps.scheduler.hasPendingChanges(table))
    if (isDeferred) this.deferredSince.set(name, since)
    else this.deferredSince.delete(name)
    return isDeferred
  }

  /** Polls the dependents of a table if it changed or if any snapshot was deferred. */
  private recordEmitted({ name }: LinuxTableDefinition, rows: readonly Row[]): void {
    const isDependent = ({ dependsOn, follows }: TableSource) => dependsOn?.table === name || follows === name
    if (!this.tables.some(({ sources }) => sources.some(isDependent))) return
    const previous = this.lastRowsJson.get(name)
    const current = JSON.stringify(rows)
    this.lastRowsJson.set(name, current)
    if (this.deferredSince.size > 0 || (previous !== undefined && previous !== current))
      this.deps.scheduler.pollDependents(name)
  }
}
