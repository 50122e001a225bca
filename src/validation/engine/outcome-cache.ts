import { ChangeTracker } from '../../network/state/change-tracker.ts'
import type { CheckSnapshot } from '../../network/state/snapshot.ts'
import type { Table } from '../../tables/core/table.ts'
import { tables } from '../../tables/index.ts'
import type { CheckTest, HostTestOutcome } from './types.ts'

interface CachedOutcome {
  readonly outcome: HostTestOutcome
  readonly revision: number
  /** The hosts whose tables it read; undefined if it shares work with the other hosts. */
  readonly hosts: readonly string[] | undefined
}

interface CachedTest {
  /** All tables that any of its outcomes has read. */
  readonly tables: Set<Table>
  readonly outcomes: Map<string, CachedOutcome>
}

/** Keeps the outcome of each test on each host until something that it read changes. */
export class OutcomeCache {
  private readonly tracker = new ChangeTracker(tables.filter(({ isLarge }) => !isLarge))
  private tests = new WeakMap<CheckTest, CachedTest>()
  private snapshot: CheckSnapshot | undefined
  private revision = 0
  /** The revision of each table's last change, by host and on any host. */
  private readonly changes = new Map<Table, { last: number; readonly byHost: Map<string, number> }>()

  /** Like the test's own `createEvaluator`. */
  createEvaluator(
    test: CheckTest,
    snapshot: CheckSnapshot,
    hostnames: readonly string[],
  ): (hostname: string) => HostTestOutcome {
    // What these tests read is not in the small tables.
    if (test.load || test.selectRows || [...test.needs, ...(test.reads ?? [])].some(({ isLarge }) => isLarge))
      return test.createEvaluator(snapshot, hostnames)
    this.followChanges(snapshot)
    const cached = this.tests.get(test) ?? { tables: new Set<Table>(test.needs), outcomes: new Map() }
    this.tests.set(test, cached)
    for (const table of cached.tables) snapshot.noteRead(table, '')
    let evaluateHost: ((hostname: string) => HostTestOutcome) | undefined
    let isVolatile = false
    return (hostname) => {
      const known = cached.outcomes.get(hostname)
      if (known && this.isValid(known, cached.tables)) return known.outcome
      const hosts = test.isLocal ? new Set([hostname]) : undefined
      isVolatile &&= !test.isLocal
      const observer = {
        onRead(table: Table, host: string) {
          cached.tables.add(table)
          hosts?.add(host)
          isVolatile ||= table.isLarge === true
        },
        onClock() {
          isVolatile = true
        },
      }
      const outcome = snapshot.observe(observer, () => {
        evaluateHost ??= test.createEvaluator(snapshot)
        return evaluateHost(hostname)
      })
      if (isVolatile) cached.outcomes.delete(hostname)
      else cached.outcomes.set(hostname, { outcome, revision: this.revision, hosts: hosts && [...hosts] })
      return outcome
    }
  }

  private followChanges(snapshot: CheckSnapshot): void {
    if (snapshot === this.snapshot) return
    this.snapshot = snapshot
    this.revision++
    const changes = this.tracker.update(snapshot)
    if (!changes) {
      this.tests = new WeakMap()
      this.changes.clear()
    }
    for (const [hostname, changed] of changes ?? [])
      for (const table of changed) {
        const byHost = this.changes.get(table)?.byHost ?? new Map<string, number>()
        this.changes.set(table, { last: this.revision, byHost: byHost.set(hostname, this.revision) })
      }
  }

  private isValid({ revision, hosts }: CachedOutcome, read: ReadonlySet<Table>): boolean {
    for (const table of read) {
      const change = this.changes.get(table)
      if (!change || change.last <= revision) continue
      if (!hosts || hosts.some((host) => (change.byHost.get(host) ?? 0) > revision)) return false
    }
    // A test that has read no table depends on the agents alone.
    return read.size > 0
  }
}
