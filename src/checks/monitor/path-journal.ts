import { PER_NODE_TABLES } from '../../network/forwarding/network-tables.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { getSamplingIntervalMs, SAMPLING_LAG_MS } from '../../network/state/sampling.ts'
import { type Boundary, MIN_OUTAGE_MS, type RecordingGap } from '../../protocol/outages/outage.ts'
import { EVENT_UNCERTAINTY_MS, getUncertaintyMs } from '../../protocol/outages/uncertainty.ts'
import { POLL_INTERVALS_MS } from '../../protocol/poller/poll-status.ts'
import { parseStoredRow } from '../../store/read/stored-row.ts'
import type { Table } from '../../tables/core/table.ts'
import { findTable } from '../../tables/index.ts'
import { probeTable } from '../../tables/l3/probe.ts'
import { routeTable } from '../../tables/l3/route.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { CONVERGENCE_TIME_MS } from '../reachability/required-pairs.ts'
import type { LoggedChange } from './live-model.ts'

const MAX_CHANGES = 20_000
/** Each costs a run of the test, which delays its alerts. */
const MAX_REPLAYED_STATES = 3

/** Sessions, LLDP and probes follow a change of forwarding or explain it, and so do not date it. */
export const DECIDING_TABLES: readonly Table[] = [...PER_NODE_TABLES, routeTable].filter(
  (table) => table !== probeTable && table !== lldpTable,
)

/** The large tables also hold the neighbors and MAC addresses of the next hops. */
export function isDeciding(change: LoggedChange): boolean {
  const table = findTable(change.table)!
  return table.isLarge === true || DECIDING_TABLES.includes(table)
}

/** What happened to the rows of a test between two of its runs. */
export interface JournalSummary {
  /** The states that lasted long enough to be an outage, and were over before the test could run. */
  readonly missed: readonly { readonly snapshot: NetworkState; readonly changedAt: Boundary }[]
  /** When the present state came about. */
  readonly changedAt: Boundary
  readonly gap?: RecordingGap
}

/** Collects the changes to the inputs of one test of paths, from one run until the next. */
export class PathJournal {
  private readonly snapshot: NetworkState
  private readonly inputs: ReadonlySet<string>
  private readonly changes: LoggedChange[] = []

  /** How long a failure may have been held back. */
  private readonly waitMs: number

  /**
   * @param snapshot the state that the run has seen
   * @param isPending true if the run has left a drop undecided until a device is polled again
   */
  constructor(snapshot: NetworkState, inputs: ReadonlySet<string>, isPending = false) {
    this.waitMs = isPending ? SAMPLING_LAG_MS + POLL_INTERVALS_MS.state : 0
    this.snapshot = snapshot
    this.inputs = inputs
  }

  /** The arrival of the first change, if any. */
  get pendingSince(): number | undefined {
    return this.changes[0]?.taken
  }

  reads(inputs: readonly string[]): boolean {
    return inputs.some((input) => this.inputs.has(input))
  }

  /** A full journal still keeps the newest change, for its time. */
  add(change: LoggedChange): void {
    this.changes[Math.min(this.changes.length, MAX_CHANGES)] = change
  }

  summarize(at: number): JournalSummary {
    const { changes } = this
    // Only time has passed, or a setting has changed.
    if (changes.length === 0)
      return {
        missed: [],
        changedAt: { time: at, uncertaintyMs: Math.max(CONVERGENCE_TIME_MS, this.waitMs) },
      }
    const toBoundary = (some: readonly LoggedChange[]) => findBoundary(some, this.snapshot, this.waitMs)
    const steps = splitAtMissedStates(changes)
    const start = changes[0]!.taken
    const end = changes.at(-1)!.taken
    const hasOverflowed = changes.length > MAX_CHANGES && end - start >= MIN_OUTAGE_MS
    if (hasOverflowed || steps.length - 1 > MAX_REPLAYED_STATES)
      return { missed: [], changedAt: toBoundary(changes), gap: { start, end, reason: 'too-many-changes' } }
    let { snapshot } = this
    const missed = steps.slice(0, -1).map((step) => {
      snapshot = snapshot.patch(step.map(toRowEdit))
      return { snapshot, changedAt: toBoundary(step) }
    })
    return { missed, changedAt: toBoundary(steps.at(-1)!) }
  }
}

/** Cuts in the middle of the life of each row that was replaced after a while, when its effects are in. */
function splitAtMissedStates(changes: readonly LoggedChange[]): LoggedChange[][] {
  const arrivals = new Map<string, number>()
  const cuts: number[] = []
  for (const { hostname, table, key, taken } of changes.filter(isDeciding)) {
    const id = `${hostname}\t${table}\t${key}`
    const since = arrivals.get(id) ?? taken
    if (taken - since >= MIN_OUTAGE_MS && since > (cuts.at(-1) ?? 0)) cuts.push((since + taken) / 2)
    arrivals.set(id, taken)
  }
  return [...Map.groupBy(changes, ({ taken }) => cuts.findIndex((cut) => taken <= cut)).values()]
}

/** Any of the changes may have decided the result. */
function findBoundary(all: readonly LoggedChange[], snapshot: NetworkState, waitMs: number): Boundary {
  const changes = all.some(isDeciding) ? all.filter(isDeciding) : all
  const times = [...new Set(changes.map(({ changed }) => changed))].sort((a, b) => a - b)
  const time = times[times.length >> 1]!
  const getDistanceMs = (change: LoggedChange) => {
    // A row of a large table says nothing about how it is collected, and there may be thousands.
    const after = findTable(change.table)!.isLarge ? undefined : toRowEdit(change).after?.row
    const uncertaintyMs = snapshot.isPolled(change.hostname)
      ? getSamplingIntervalMs(findTable(change.table)!) + EVENT_UNCERTAINTY_MS
      : getUncertaintyMs(change.table, after && { after })
    return Math.abs(change.changed - time) + uncertaintyMs
  }
  return {
    time,
    uncertaintyMs: changes.reduce((most, change) => Math.max(most, getDistanceMs(change)), waitMs),
  }
}

function toRowEdit({ hostname, table, key, row, taken, changed }: LoggedChange) {
  const after = row === undefined ? undefined : parseStoredRow(hostname, { taken, changed, row })
  return { hostname, table: findTable(table)!, key, after }
}
