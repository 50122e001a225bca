import type { Table } from '../../tables/core/table.ts'
import { tables } from '../../tables/index.ts'
import { IdentityCache } from '../memo/identity-cache.ts'
import { Checkpoint, Input } from '../memo/memo.ts'
import { ChangeTracker } from './change-tracker.ts'
import type { NetworkState } from './network-state.ts'

/** The arrays are indexed by host number, because there is one result per test and host. */
interface CachedComputation {
  /** All tables that any of its results has read. */
  readonly tables: Set<Table>
  /** True if any of its results has depended on which nodes there are. */
  readsMembership: boolean
  /** The results are valid as of this moment. */
  checkpoint: Checkpoint
  readonly results: unknown[]
  /** Of a local computation: the other hosts whose tables a result has read, if any. */
  readonly peers: (readonly number[] | undefined)[]
}

/** A node that has left keeps its number, so the cache starts over at this many numbers for each node. */
const MAX_NUMBERS_PER_NODE = 2

/** Marks a result that has to be computed. A result itself may be undefined. */
const OUTDATED = Symbol('outdated')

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
  private readonly computations = new IdentityCache<Computation, CachedComputation>()
  private state: object | undefined
  private numbers = new Map<string, number>()
  private hostCount = 0
  private readonly membership = new Input()
  /** For each table that has changed: its rows on any host, and by host number. */
  private readonly inputs = new Map<Table, { readonly any: Input; readonly byHost: Map<number, Input> }>()

  /** Returns `compute` with a cache. A result that reads a large table or the time is not kept. */
  createReader<T>(
    computation: Computation,
    snapshot: NetworkState,
    compute: (hostname: string) => T,
  ): (hostname: string) => T {
    this.followChanges(snapshot)
    const { needs, isLocal } = computation
    const cached = this.computations.get(computation, () => ({
      tables: new Set(needs),
      readsMembership: false,
      checkpoint: new Checkpoint(),
      results: [],
      peers: [],
    }))
    this.dropOutdated(cached, isLocal === true)
    const { results, peers } = cached
    const { numbers } = this
    for (const table of cached.tables) snapshot.noteRead(table, '')
    let isVolatile = false
    const evaluate = (hostname: string, number: number) => {
      const others = new Set<number>()
      isVolatile &&= !isLocal
      const observer = {
        ignoresHosts: !isLocal,
        onRead: (table: Table, host: string) => {
          cached.tables.add(table)
          if (isLocal && host !== hostname) others.add(toNumber(numbers, host))
          isVolatile ||= table.isLarge === true
        },
        onClock() {
          isVolatile = true
        },
        onMembership() {
          cached.readsMembership = true
        },
      }
      const value = snapshot.observe(observer, () => compute(hostname))
      while (results.length <= number) peers[results.push(OUTDATED) - 1] = undefined
      // A computation that has read no table depends on the agents alone.
      results[number] = isVolatile || cached.tables.size === 0 ? OUTDATED : value
      peers[number] = others.size > 0 ? [...others] : undefined
      return value
    }
    return (hostname) => {
      const number = toNumber(numbers, hostname)
      const known = number < results.length ? results[number] : OUTDATED
      return known === OUTDATED ? evaluate(hostname, number) : (known as T)
    }
  }

  private followChanges(snapshot: NetworkState): void {
    if (snapshot.identifyState('small') === this.state) return
    this.state = snapshot.identifyState('small')
    const { unobserved } = snapshot
    if (this.numbers.size > MAX_NUMBERS_PER_NODE * unobserved.hostCount) {
      this.computations.clear()
      this.inputs.clear()
      this.numbers = new Map()
    }
    const changes = this.tracker.update(unobserved)
    const hasDeparture = changes.keys().some((hostname) => !unobserved.hasAgent(hostname))
    if (hasDeparture || unobserved.hostCount !== this.hostCount) this.membership.markChanged()
    this.hostCount = unobserved.hostCount
    for (const [hostname, changed] of changes)
      for (const table of changed) this.markChanged(table, toNumber(this.numbers, hostname))
  }

  private markChanged(table: Table, number: number): void {
    if (!this.inputs.has(table)) this.inputs.set(table, { any: new Input(), byHost: new Map() })
    const { any, byHost } = this.inputs.get(table)!
    if (!byHost.has(number)) byHost.set(number, new Input())
    byHost.get(number)!.markChanged()
    any.markChanged()
  }

  private dropOutdated(cached: CachedComputation, isLocal: boolean): void {
    const { tables, checkpoint, results, peers } = cached
    cached.checkpoint = new Checkpoint()
    if (cached.readsMembership && checkpoint.isOutdatedBy(this.membership)) results.fill(OUTDATED)
    const outdated = [...tables]
      .flatMap((table) => this.inputs.get(table) ?? [])
      .filter(({ any }) => checkpoint.isOutdatedBy(any))
    if (outdated.length === 0) return
    const changed = new Set<number>()
    for (const { byHost } of outdated)
      for (const [number, input] of byHost) if (checkpoint.isOutdatedBy(input)) changed.add(number)
    const isChanged = (number: number) => changed.has(number)
    for (let number = 0; number < results.length; number++)
      if (!isLocal || isChanged(number) || peers[number]?.some(isChanged)) results[number] = OUTDATED
  }
}

function toNumber(numbers: Map<string, number>, hostname: string): number {
  if (!numbers.has(hostname)) numbers.set(hostname, numbers.size)
  return numbers.get(hostname)!
}
