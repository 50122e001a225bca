import { setTimeout as delay } from 'node:timers/promises'
import type { Row, Table } from '../../tables/core/table.ts'
import type { PollGroup } from './poll-group.ts'

/** So long what hangs on a table may wait for its news, in milliseconds: links that flap have some always. */
const PATIENCE_MS = 5000
/** The same for a table that is followed, whose news pile up meanwhile, and how often it is looked. */
const FOLLOWED = { patienceMs: 1000, lookMs: 20 }

/**
 * The order in which tables are told of: a link first, then the sessions that it took along (`hangsOn`). What
 * was read of a session while there is news of links to come is left out, and read again after that. So the
 * log has the cause before its effects, however the programs were read.
 */
export class TableOrdering {
  private readonly tables: readonly Table[]
  private readonly groups: () => readonly Pick<PollGroup, 'hasPendingChanges' | 'pollDependents'>[]
  private readonly fetch: () => void
  /** The rows, as JSON, of the tables on which others hang. */
  private readonly last = new Map<string, string>()
  /** Since when readings of a table were left out. */
  private readonly waiting = new Map<string, number>()

  /**
   * @param groups those that read these tables
   * @param fetch has the groups hear what the kernel has said until now
   */
  constructor(
    tables: readonly Table[],
    groups: () => readonly Pick<PollGroup, 'hasPendingChanges' | 'pollDependents'>[],
    fetch: () => void,
  ) {
    this.tables = tables
    this.groups = groups
    this.fetch = fetch
  }

  /** Whether a reading of this table comes before the news that it hangs on. */
  shouldDefer({ name, sources }: Table): boolean {
    const causes = new Set(sources.flatMap(({ dependsOn }) => dependsOn?.table ?? []))
    if (causes.size === 0) return false
    this.fetch()
    const awaited = this.tables.filter((table) => causes.has(table.name))
    const since = this.waiting.get(name) ?? performance.now()
    const isEarly =
      performance.now() - since < PATIENCE_MS &&
      awaited.some((table) => this.groups().some((group) => group.hasPendingChanges(table)))
    if (isEarly) this.waiting.set(name, since)
    else this.waiting.delete(name)
    return isEarly
  }

  /**
   * Resolves when the rows of a followed table may be told. Where a port loses its carrier, the kernel says
   * first that routes have gone, and then why; and the link has to be read, which took 130 ms (measured).
   */
  async waitForDependency({ incremental }: Table): Promise<void> {
    const cause = this.tables.find(({ name }) => name === incremental?.dependsOn)
    if (!cause) return
    const end = performance.now() + FOLLOWED.patienceMs
    do {
      await delay(FOLLOWED.lookMs)
      this.fetch()
    } while (performance.now() < end && this.groups().some((group) => group.hasPendingChanges(cause)))
  }

  /** Has what hangs on this table be read, if the table is not as it was, or that has waited for it. */
  recordEmitted({ name }: Table, rows: readonly Row[]): void {
    const isAwaited = this.tables.some(({ sources }) =>
      sources.some(({ dependsOn }) => dependsOn?.table === name),
    )
    if (!isAwaited) return
    const [before, now] = [this.last.get(name), JSON.stringify(rows)]
    this.last.set(name, now)
    if (this.waiting.size > 0 || (before !== undefined && before !== now))
      for (const group of this.groups()) group.pollDependents(name)
  }
}
