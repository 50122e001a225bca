import {
  AGENT_POLL_INTERVAL_MS,
  CLUSTER_STATUS_PSEUDO_HOST,
  PLACEHOLDER_AGENT_STATUS,
  type RecordedAgentStatus,
  type RecordedClusterStatus,
} from '../../../history/ingest/agent-status-recorder.ts'
import type { RowTransition } from '../../../history/read/change-scan.ts'
import type { AvailableHistoryRange } from '../../../history/read/history-access.ts'
import type { ParsedChange } from '../../../history/read/parsed-change.ts'
import { hasClockSkew } from '../../../network/state/agent-liveness.ts'
import { getSamplingIntervalMs } from '../../../network/state/sampling.ts'
import { computeHeartbeatTimeoutMs } from '../../../protocol/core/heartbeat-timing.ts'
import { EVENT_UNCERTAINTY_MS } from '../../../protocol/outages/uncertainty.ts'
import { addUncollectedTables } from '../../../protocol/query/uncollected-tables.ts'
import type { AgentRecord } from '../../../protocol/read-model.ts'
import { getTableTitle } from '../../../tables/index.ts'

/** A change that took longer to arrive was spooled. A shorter delay only adds to its uncertainty. */
const MAX_DELAY_MS = 2000
/** Assumed for an agent's first report of all tables, until its status gives the time. */
const FIRST_SYNC_MS = 5000
const MAX_RECORDS_PER_HOST = 2000

/** A time, [from, until) in epoch ms, in which the stored rows of a node may differ from the true ones. */
interface BlindSpot {
  from: number
  until: number
  readonly why: string
  /** The title of the only table that is affected. */
  readonly table?: string
  /** For a restart: when the new agent started. A change before that shows that the old one still ran. */
  readonly startedAt?: number
}

interface StatusRecord {
  readonly ms: number
  /** Undefined once the agent is removed. */
  readonly status: RecordedAgentStatus | undefined
}

const PLACEHOLDER_POLL_STATUS = {
  driver: '',
  address: '',
  poller: '',
  state: 'ok',
  since: 0,
  configured: 0,
} as const

const LATE = 'its changes arrived late'

/**
 * Knows which agents existed when, and when their data was not current. It has hindsight, unlike a query of
 * one time: silence counts from the last heartbeat, and not from the timeout.
 */
export class BlindSpots {
  private readonly records = new Map<string, readonly StatusRecord[]>()
  private readonly spots = new Map<string, BlindSpot[]>()
  /** The times at which the cluster resumed writes. */
  private readonly resumptions: readonly number[]

  constructor({ file, hosts, losses, from, to }: AvailableHistoryRange) {
    const read = (host: string) => {
      const records = file.agents.readBetween(host, from, to, MAX_RECORDS_PER_HOST)
      // The next record can be hours away, if the servers were down too.
      const later = file.agents.readBetween(host, to, Number.MAX_SAFE_INTEGER, 4).filter(({ ms }) => ms > to)
      return [...records, ...later].slice(0, MAX_RECORDS_PER_HOST)
    }
    this.resumptions = read(CLUSTER_STATUS_PSEUDO_HOST).map(
      ({ record }) => (JSON.parse(record) as RecordedClusterStatus).writableSince,
    )
    for (const host of hosts)
      this.records.set(
        host,
        read(host).map(({ ms, record }) => ({ ms, status: record === '' ? undefined : JSON.parse(record) })),
      )
    const polls = [...new Set(this.records.values().flatMap((records) => records.map(({ ms }) => ms)))].sort(
      (a, b) => a - b,
    )
    const toPruned = (until: number) => ({ from: 0, until, why: 'its history was pruned' })
    const pruned = file.metadata
      .readTableCutoffs()
      .map(({ table, since }) => ({ ...toPruned(since), table: getTableTitle(table) }))
    for (const [host, records] of this.records)
      this.spots.set(host, [
        ...pruned,
        ...records.flatMap((_, i) => [
          ...listReportedSpots(records, i),
          ...this.listStarts(records, i, polls),
        ]),
      ])
    for (const { host, since } of file.metadata.readHostCutoffs()) this.spots.get(host)?.push(toPruned(since))
    for (const { host, table, ...range } of file.metadata.readCorruptRanges())
      this.spots.get(host)?.push({ ...range, table: getTableTitle(table), why: 'its history is corrupt' })
    for (const { hostname, table, from, until, reason } of losses) {
      const cause = table === undefined ? { why: 'its changes were lost' } : { table, why: reason }
      this.spots.get(hostname)?.push({ from, until, ...cause })
    }
  }

  /** @param polls times at which the servers are known to have watched the agents, in order */
  private listStarts(records: readonly StatusRecord[], index: number, polls: readonly number[]): BlindSpot[] {
    const previous = records[index - 1]
    const { ms, status } = records[index]!
    const next = records[index + 1]
    if (!status) return []
    const findSyncEnd = (start: number) => {
      const syncs = [status.initialized, next?.status?.initialized ?? 0]
      const last = syncs.findLast(
        (time) => time > start - EVENT_UNCERTAINTY_MS && time < start + AGENT_POLL_INTERVAL_MS,
      )
      return last === undefined ? start + FIRST_SYNC_MS : Math.max(start, last) + EVENT_UNCERTAINTY_MS
    }
    if (status.info.agentStart === 0)
      return [{ from: ms, until: findSyncEnd(ms), why: 'its agent was starting' }]
    // A device that moves to another poller misses no more than between two polls.
    if (status.info.device) return []
    const old = previous?.status
    // A step of the node's clock moves the start too, but causes no full sync.
    const hasSynced = (next?.status ?? status).initialized !== old?.initialized
    if (!old?.info.agentStart || old.info.agentStart === status.info.agentStart || !hasSynced) return []
    const startedAt = Math.min(ms, status.info.agentStart + status.skew)
    // No stop is recorded. A longer one than this shows as silence, unless the servers were down too.
    const unnoticedMs = computeHeartbeatTimeoutMs(old.info.heartbeatMs) / 2 + AGENT_POLL_INTERVAL_MS
    const resumedAt = this.resumptions.find((time) => time > startedAt - unnoticedMs && time <= ms)
    const wasWatched = resumedAt === undefined && ms - startedAt < unnoticedMs
    const watchedAt = wasWatched
      ? startedAt
      : (polls.findLast((time) => time < Math.min(startedAt, resumedAt ?? ms)) ?? 0)
    const from = old.seen ?? Math.max(watchedAt - unnoticedMs, old.initialized)
    return [{ from, until: findSyncEnd(startedAt), startedAt, why: 'its agent was restarted' }]
  }

  /** Lists the times at which the result of `getAgent` may change. */
  listTimes(hostname: string): number[] {
    const edges = this.spots.get(hostname)!.flatMap(({ from, until }) => [from, until])
    return [...new Set([...edges, ...this.records.get(hostname)!.map(({ ms }) => ms)])]
  }

  /** Learns from the arrival of a change. Returns true if that has moved or added a blind spot. */
  noteChange(change: RowTransition): boolean {
    const { hostname, at } = change
    const spots = this.spots.get(hostname) ?? []
    const delayMs = this.getDelayMs(change)
    const seenAt = at - delayMs
    if (delayMs > MAX_DELAY_MS) {
      const last = spots.at(-1)
      if (last?.why === LATE && seenAt <= last.until && at >= last.from) {
        last.from = Math.min(last.from, seenAt)
        last.until = Math.max(last.until, at)
      } else spots.push({ from: seenAt, until: at, why: LATE })
      return true
    }
    const aliveUntil = at + EVENT_UNCERTAINTY_MS
    const restart = spots.find(({ from, startedAt = 0 }) => from < aliveUntil && aliveUntil < startedAt)
    if (restart) restart.from = aliveUntil
    return restart !== undefined
  }

  /** Returns how long a change took to arrive. The store corrects only a large clock skew. */
  getDelayMs({ hostname, at, changed }: Pick<RowTransition, 'hostname' | 'at' | 'changed'>): number {
    const status = this.findStatus(hostname, at)
    return Math.max(0, at - changed - (!status || hasClockSkew(status) ? 0 : Math.max(0, status.skew)))
  }

  /** Returns how long before its recorded time a change may have happened, if a poll found it. */
  getSamplingMs({
    hostname,
    at,
    table,
  }: Pick<ParsedChange, 'hostname' | 'table'> & Pick<RowTransition, 'at'>): number {
    return this.findStatus(hostname, at)?.info.device ? getSamplingIntervalMs(table) : 0
  }

  /** Says why none of a node's data is current, if so. */
  explain(hostname: string, at: number): string | undefined {
    return this.listSpots(hostname, at).find(({ table }) => table === undefined)?.why
  }

  /** Returns the agent with only what decides a trace. It is Fresh at any time, or at none. */
  getAgent(hostname: string, at: number): AgentRecord | undefined {
    const status = this.findStatus(hostname, at)
    if (!status) return undefined
    const { formerName, unaccepted } = status
    const info = addUncollectedTables(status.info)
    const failures = this.listSpots(hostname, at).flatMap(({ table, why }) =>
      table === undefined ? [] : [[table, { since: 0, why }] as const],
    )
    return {
      ...PLACEHOLDER_AGENT_STATUS,
      hostname,
      ...(formerName && { formerName }),
      ...(unaccepted && { unaccepted }),
      mark: 0,
      seen: this.explain(hostname, at) === undefined ? Number.MAX_SAFE_INTEGER : 0,
      info: {
        ...PLACEHOLDER_AGENT_STATUS.info,
        ...(info.unseen && { unseen: info.unseen }),
        ...(info.notProvided && { notProvided: info.notProvided }),
        // The blind spots say when a device did not answer.
        ...(info.device && {
          device: {
            ...PLACEHOLDER_POLL_STATUS,
            ...(info.device.systemName && { systemName: info.device.systemName }),
          },
        }),
        ...(failures.length > 0 && { unreadable: Object.fromEntries(failures) }),
      },
    }
  }

  private listSpots(hostname: string, at: number): BlindSpot[] {
    return this.spots.get(hostname)?.filter(({ from, until }) => from <= at && at < until) ?? []
  }

  private findStatus(hostname: string, at: number): RecordedAgentStatus | undefined {
    return this.records.get(hostname)?.findLast(({ ms }) => ms <= at)?.status
  }
}

/** Lists what one record says is missing. That lasts until the next record. */
function listReportedSpots(records: readonly StatusRecord[], index: number): BlindSpot[] {
  const { ms, status } = records[index]!
  const until = records[index + 1]?.ms ?? Number.POSITIVE_INFINITY
  if (index === MAX_RECORDS_PER_HOST - 1)
    return [{ from: ms, until, why: 'its status changed too often; narrow the range' }]
  if (!status) return []
  const { seen, skew, info } = status
  const { device } = info
  return [
    ...(seen === undefined
      ? []
      : [{ from: seen, until, why: device ? 'it was not polled' : 'its agent was silent' }]),
    ...(device && device.state !== 'ok'
      ? [
          {
            from: Math.min(ms, (device.answered ?? device.since) + skew),
            until,
            why: 'it did not answer its poller',
          },
        ]
      : []),
    ...Object.entries(info.unreadable ?? {}).map(([table, { since, why }]) => ({
      from: Math.min(ms, since + skew),
      until,
      table,
      why,
    })),
    ...Object.entries(info.leftOut ?? {}).flatMap(([table, rows]) =>
      rows > 0 ? { from: ms - AGENT_POLL_INTERVAL_MS, until, table, why: 'the agent omitted rows' } : [],
    ),
  ]
}
