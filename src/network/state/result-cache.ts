import type { Table } from '../../tables/core/table.ts'
import { tables } from '../../tables/index.ts'
import { ChangeTracker } from './change-tracker.ts'
import type { NetworkState } from './network-state.ts'

interface CachedResult {
  readonly value: unknown
  readonly revision: number
  /** The hosts whose tables it read; undefined if it shares work with the other hosts. */
  readonly hosts: readonly string[] | undefined
}

interface CachedComputation {
  /** All tables that any of its results has read. */
  readonly tables: Set<Table>
  readonly results: Map<string, CachedResult>
}

/** Something that has a result for each host, such as a test. */
interface Computation {
  /** The tables that every result depends on. */
  readonly needs: readonly Table[]
  /** A result depends only on the rows that are read while it is computed. */
  readonly isLocal?: true
}

/**
 * Caches what follows from the small tables of a host and of a few others, such as its neighbors. A result
 * that is reused does not report the hosts that it read, so a local test must not use it.
 */
export function trackByHost<T>(
  compute: (snapshot: NetworkState, hostname: string) => T,
): (snapshot: NetworkState) => (hostname: string) => T {
  const computation = { needs: [], isLocal: true } as const
  return (snapshot) =>
    snapshot.keep(ResultCache).createReader(computation, snapshot, (hostname) => compute(snapshot, hostname))
}

/** Keeps a result per computation and host until something that it read changes. */
export class ResultCache {
  private readonly tracker = new ChangeTracker(tables.filter(({ isLarge }) => !isLarge))
  private computations = new WeakMap<Computation, CachedComputation>()
  private state: object | undefined
  private revision = 0
  /** The revision of each table's last change, by host and on any host. */
  private readonly changes = new Map<Table, { last: number; readonly byHost: Map<string, number> }>()

  /** Returns `compute` with a cache. A result that reads a large table or the time is not kept. */
  createReader<T>(
    computation: Computation,
    snapshot: NetworkState,
    compute: (hostname: string) => T,
  ): (hostname: string) => T {
    this.followChanges(snapshot)
    const { needs, isLocal } = computation
    const cached = this.computations.get(computation) ?? { tables: new Set(needs), results: new Map() }
    this.computations.set(computation, cached)
    for (const table of cached.tables) snapshot.noteRead(table, '')
    let isVolatile = false
    return (hostname) => {
      const known = cached.results.get(hostname)
      if (known && this.isValid(known, cached.tables)) return known.value
      const hosts = isLocal ? new Set([hostname]) : undefined
      isVolatile &&= !isLocal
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
      const value = snapshot.observe(observer, () => compute(hostname))
      if (isVolatile) cached.results.delete(hostname)
      else cached.results.set(hostname, { value, revision: this.revision, hosts: hosts && [...hosts] })
      return value
    }
  }

  private followChanges(snapshot: NetworkState): void {
    if (snapshot.identifyState('small') === this.state) return
    this.state = snapshot.identifyState('small')
    this.revision++
    const changes = this.tracker.update(snapshot)
    if (!changes) {
      this.computations = new WeakMap()
      this.changes.clear()
    }
    for (const [hostname, changed] of changes ?? [])
      for (const table of changed) {
        const byHost = this.changes.get(table)?.byHost ?? new Map<string, number>()
        this.changes.set(table, { last: this.revision, byHost: byHost.set(hostname, this.revision) })
      }
  }

  private isValid({ revision, hosts }: CachedResult, read: ReadonlySet<Table>): boolean {
    for (const table of read) {
      const change = this.changes.get(table)
      if (!change || change.last <= revision) continue
      if (!hosts || hosts.some((host) => (change.byHost.get(host) ?? 0) > revision)) return false
    }
    // A computation that has read no table depends on the agents alone.
    return read.size > 0
  }
}
