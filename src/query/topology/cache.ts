import { errorMessage } from '../../base/platform/log.ts'
import { truncatePrintable } from '../../base/text/format/table.ts'
import { isUnexpectedError } from '../../http/unexpected-error.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import { SLOW_TOPOLOGY_PARTS, type SlowTopologyPart } from '../../protocol/query/topology.ts'
import type { QueryDataSources } from '../core/handler.ts'
import { buildTopologyGraph } from './graph.ts'
import { type AssessedTopology, assessTopology } from './health.ts'
import {
  readTopologyState,
  readTraffic,
  recallLostNeighbors,
  type TopologyState,
  type Traffic,
} from './inputs.ts'

/** Up to this size every part is read quickly, so a query waits for all of them. */
export const MAX_AGENTS_OF_SMALL_NETWORK = 100

/** When a part is read again. In a large network, the previous result is served for up to `maxAgeMs`. */
const LIFETIMES = {
  state: { smallMs: 1000, largeMs: 8000, maxAgeMs: 25_000 },
  history: { smallMs: 60_000, largeMs: 120_000, maxAgeMs: 240_000 },
  traffic: { smallMs: 5000, largeMs: 25_000, maxAgeMs: 60_000 },
} as const
type Lifetime = (typeof LIFETIMES)[keyof typeof LIFETIMES]

const RETRY_INTERVAL_MS = 5000
const MAX_PROBLEM_CHARS = 500

/** The outcome of a read that began at `time`, in epoch milliseconds. */
type Reading<T> = { readonly time: number } & (
  | { readonly value: T; readonly error?: undefined }
  | { readonly value?: undefined; readonly error: unknown }
)

/** One input, with at most one read in flight. */
class CachedPart<T> {
  private readonly lifetime: Lifetime
  private latest: Reading<T> | undefined
  private inFlight: Promise<Reading<T>> | undefined

  constructor(lifetime: Lifetime) {
    this.lifetime = lifetime
  }

  /** Returns the latest reading, unless it is too old. A clock that was set back outdates it as well. */
  get(now: number): Reading<T> | undefined {
    return this.latest && Math.abs(now - this.latest.time) <= this.lifetime.maxAgeMs ? this.latest : undefined
  }

  /** Reads again if that is due. Never rejects. */
  async refresh(now: number, isLarge: boolean, read: () => Promise<T>): Promise<Reading<T>> {
    const { latest, lifetime } = this
    const usualMs = isLarge ? lifetime.largeMs : lifetime.smallMs
    const intervalMs = latest?.error === undefined ? usualMs : Math.min(lifetime.smallMs, RETRY_INTERVAL_MS)
    const isDue = !latest || Math.abs(now - latest.time) >= intervalMs
    return isDue ? this.reload(now, read) : (this.inFlight ?? latest)
  }

  /** Reads again, unless a read is in flight. Never rejects. */
  reload(now: number, read: () => Promise<T>): Promise<Reading<T>> {
    this.inFlight ??= read()
      .then(
        (value): Reading<T> => ({ time: now, value }),
        (error: unknown): Reading<T> => ({ time: now, error }),
      )
      .then((reading) => {
        this.latest = reading
        this.inFlight = undefined
        return reading
      })
    return this.inFlight
  }
}

export interface TopologySnapshot extends AssessedTopology {
  readonly state: TopologyState
  readonly warnings: readonly QueryWarning[]
  readonly pending: readonly SlowTopologyPart[]
  readonly unavailable: readonly SlowTopologyPart[]
  /** When the state and the traffic were read, in epoch milliseconds. */
  readonly time: number
  readonly trafficTime: number | undefined
}

/**
 * Shares the result between queries, so that its cost does not grow with the number of open consoles. It
 * reads only when it is queried. In a large network, it reads in the background and serves what it has.
 */
export class TopologyCache {
  private readonly state = new CachedPart<TopologyState>(LIFETIMES.state)
  private readonly history = new CachedPart<readonly QueryWarning[]>(LIFETIMES.history)
  private readonly traffic = new CachedPart<Traffic>(LIFETIMES.traffic)
  private built: { readonly inputs: readonly unknown[]; readonly snapshot: TopologySnapshot } | undefined
  private readonly isShared: boolean

  /** @param isShared false for a cache that serves one query, which must wait for every part */
  constructor(isShared: boolean) {
    this.isShared = isShared
  }

  /** Rejects if the state cannot be read. */
  async read(sources: QueryDataSources, at: number, isPast = false): Promise<TopologySnapshot> {
    const isLarge = (state: TopologyState | undefined) =>
      this.isShared && (state?.agents.length ?? 0) > MAX_AGENTS_OF_SMALL_NETWORK
    const cached = this.state.get(at)
    // A query that has to wait for a large network gets its neighbors and alerts first.
    const maxAgentsInFull = this.isShared && !cached?.value ? MAX_AGENTS_OF_SMALL_NETWORK : undefined
    const refreshed = this.state.refresh(at, isLarge(cached?.value), () =>
      readTopologyState(sources, at, maxAgentsInFull),
    )
    const { value: state, error, time } = cached && isLarge(cached.value) ? cached : await refreshed
    if (!state) throw error
    if (!isLarge(state)) await this.refreshSlowParts(sources, state, at, false, isPast)
    // After the reply, which the reads would delay.
    else
      setImmediate(async () => {
        if (this.state.get(at)?.value?.isPartial)
          await this.state.reload(at, () => readTopologyState(sources, at))
        await this.refreshSlowParts(sources, state, at, true, isPast)
      })
    return this.build(state, time, at)
  }

  private async refreshSlowParts(
    sources: QueryDataSources,
    { agents, neighbors }: TopologyState,
    at: number,
    isLarge: boolean,
    isPast: boolean,
  ): Promise<void> {
    const hostnames = agents.map(({ hostname }) => String(hostname))
    await Promise.all([
      this.history.refresh(at, isLarge, () => recallLostNeighbors(sources, neighbors, at)),
      this.traffic.refresh(at, isLarge, () => readTraffic(sources, hostnames, at, isPast)),
    ])
  }

  private build(state: TopologyState, time: number, at: number): TopologySnapshot {
    const parts = {
      history: this.history.get(at),
      traffic: this.traffic.get(at),
    }
    const inputs = [state, ...Object.values(parts)]
    if (this.built?.inputs.every((input, i) => input === inputs[i])) return this.built.snapshot
    const names = ['history', 'traffic'] as const
    const unavailable = names.filter((part) => parts[part]?.error !== undefined)
    const explain = (part: keyof typeof parts) => {
      const { error } = parts[part]!
      if (isUnexpectedError(error)) throw error
      const problem = truncatePrintable(errorMessage(error), MAX_PROBLEM_CHARS)
      return queryWarnings.create('topology-unavailable', { part, problem })
    }
    const graph = buildTopologyGraph({ ...state, cables: state.listCables() })
    const snapshot = {
      ...assessTopology(graph, state, parts.traffic?.value ?? new Map()),
      state,
      time,
      unavailable,
      trafficTime: parts.traffic?.value && parts.traffic.time,
      pending: SLOW_TOPOLOGY_PARTS.filter((part) =>
        part === 'ports' || part === 'blueprint' ? state.isPartial : !parts[part],
      ),
      warnings: [...state.warnings, ...(parts.history?.value ?? []), ...unavailable.map(explain)],
    }
    this.built = { inputs, snapshot }
    return snapshot
  }
}
