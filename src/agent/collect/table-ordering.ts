import { setTimeout as delay } from 'node:timers/promises'
import type { Row, Table } from '../../tables/core/table.ts'
import type { PollGroup } from './poll-group.ts'

/** So long what hangs on a table may wait for its news, in milliseconds: links that flap have some always. */
const MAX_DEFER_MS = 5000
/** The same for a table that is followed, whose news pile up meanwhile, and how often it is looked. */
const INCREMENTAL_WAIT = { maxMs: 1000, pollMs: 20 }

/**
 * The order in which tables are told of: a link first, then the sessions that it took along (`hangsOn`). What
 * was read of a session while there is news of links to come is left out, and read again after that. So the
 * log has the cause before its effects, however the programs were read.
 */
export class TableOrdering {
  private readonly tables: readonly Table[]
  private readonly groups: () => readonly Pick<PollGroup, 'hasPendingChanges' | 'pollDependents'>[]
  private readonly drainNetlink: () => void
  /** The rows, as JSON, of the tables on which others hang. */
  private readonly lastRowsJson = new Map<string, string>()
  /** Since when readings of a table were left out. */
  private readonly deferredSince = new Map<string, number>()

  /**
   * @param groups those that read these tables
   * @param drainNetlink has the groups hear what the kernel has said until now
   */
  constructor(
    tables: readonly Table[],
    groups: () => readonly Pick<PollGroup, 'hasPendingChanges' | 'pollDependents'>[],
    drainNetlink: () => void,
  ) {
    this.tables = tables
    this.groups = groups
    this.drainNetlink = drainNetlink
  }

  /** Whether a reading of this table comes before the news that it hangs on. */
  shouldDefer({ name, sources }: Table): boolean {
    const dependencyNames = new Set(sources.flatMap(({ dependsOn }) => dependsOn?.table ?? []))
    if (dependencyNames.size === 0) return false
    this.drainNetlink()
    const dependencies = this.tables.filter((table) => dependencyNames.has(table.name))
    const since = this.deferredSince.get(name) ?? performance.now()
    const isDeferred =
      performance.now() - since < MAX_DEFER_MS &&
      dependencies.some((table) => this.groups().some((group) => group.hasPendingChanges(table)))
    if (isDeferred) this.deferredSince.set(name, since)
    else this.deferredSince.delete(name)
    return isDeferred
  }

  /**
   * Resolves when the rows of a followed table may be told. Where a port loses its carrier, the kernel says
   * first that routes have gone, and then why; and the link has to be read, which took 130 ms (measured).
   */
  async waitForDependency({ incremental }: Table): Promise<void> {
    const dependency = this.tables.find(({ name }) => name === incremental?.dependsOn)
    if (!dependency) return
    const deadline = performance.now() + INCREMENTAL_WAIT.maxMs
    do {
      await delay(INCREMENTAL_WAIT.pollMs)
      this.drainNetlink()
    } while (
      performance.now() < deadline &&
      this.groups().some((group) => group.hasPendingChanges(dependency))
    )
  }

  /** Has what hangs on this table be read, if the table is not as it was, or that has waited for it. */
  recordEmitted({ name }: Table, rows: readonly Row[]): void {
    const hasDependents = this.tables.some(({ sources }) =>
      sources.some(({ dependsOn }) => dependsOn?.table === name),
    )
    if (!hasDependents) return
    const [previous, current] = [this.lastRowsJson.get(name), JSON.stringify(rows)]
    this.lastRowsJson.set(name, current)
    if (this.deferredSince.size > 0 || (previous !== undefined && previous !== current))
      for (const group of this.groups()) group.pollDependents(name)
  }
}
