import type { PastFault } from '../notifier/fault-memory.ts'
import { NotifierStore } from '../notifier/store/notifier-store.ts'
import {
  ACKNOWLEDGMENT_KEY_PREFIX,
  ALERT_KEY_PREFIX,
  type AlertAcknowledgment,
  type AlertingStatus,
} from '../protocol/alerts/alert.ts'
import { AFTERMATH_MS } from '../protocol/alerts/timing.ts'
import {
  VERDICT_GAP_KEY,
  VERDICT_KEY_PREFIX,
  VERDICT_SERIES,
  type VerdictState,
} from '../protocol/checks/verdict-record.ts'
import { parseStoredRowText } from '../protocol/core/batch.ts'
import { parseEntryTime } from '../protocol/core/entry-id.ts'
import { SERVER_WRITTEN_TABLES } from '../protocol/events/system-events.ts'
import {
  GAP_KEY_PREFIX,
  OUTAGE_KEY_PREFIX,
  OUTAGE_SERIES,
  type OutageState,
} from '../protocol/outages/outage.ts'
import { type Acceptance, acceptanceSetting } from '../settings/acceptances/schema.ts'
import { formatClusterField } from '../store/client/keys.ts'
import type { StoreHandle } from '../store/client/local-connection.ts'
import { scanControlHash } from '../store/migrations/read.ts'
import { parseStoredAlerts, readAlertingStatus } from '../store/read/alerts.ts'
import type { ChangeLog } from '../store/read/log-reader.ts'
import { readOutageState } from '../store/read/outages.ts'
import { parseRestoreTime } from '../store/read/store-clock.ts'
import { readVerdictState } from '../store/read/verdicts.ts'
import { readNamedRecords } from '../store/settings/read.ts'
import type { TrackedCondition } from './tracked-condition.ts'
import type { TrackerState } from './tracker.ts'

/** Everything that a new master needs to continue. */
export interface AlertCheckpoint {
  /** Changes with every write, so that a writer notices when another has been the master meanwhile. */
  readonly revision: string
  /** The last log entry whose events are reflected in the state. */
  readonly cursor: string
  readonly state: TrackerState
  readonly record: OutageState
  readonly verdicts: VerdictState
}

/** The rows of the `cluster` table that hold a `PastFault`. */
const PAST_FAULT_KEY_PREFIX = 'past-fault '

interface RowAddress {
  readonly hostname: string
  readonly table: string
  readonly key: string
}

/** The alert engine's operations on the local Redis. */
export class AlertStore {
  readonly notifier: NotifierStore
  private readonly redis: StoreHandle['redis']
  private readonly keys: StoreHandle['keys']

  constructor(handle: StoreHandle) {
    this.notifier = new NotifierStore(handle)
    this.redis = handle.redis
    this.keys = handle.keys
  }

  async load(): Promise<AlertCheckpoint> {
    const [revision, nextId, cursor] = await this.redis.hmget(
      this.keys.alerting,
      'revision',
      'next-id',
      'cursor',
    )
    const observed = await this.notifier.readObservations()
    const alerts = parseStoredAlerts(observed)
    const prefix = formatClusterField(PAST_FAULT_KEY_PREFIX)
    const pastFaults = new Map<string, PastFault>()
    for (const [field, text] of Object.entries(observed))
      if (field.startsWith(prefix)) pastFaults.set(field.slice(prefix.length), JSON.parse(text) as PastFault)
    const conditions = new Map<string, TrackedCondition>()
    for await (const [id, text] of scanControlHash(
      { redis: this.redis, keys: this.keys },
      'alert-conditions',
    ))
      conditions.set(id, JSON.parse(text) as TrackedCondition)
    return {
      revision: revision ?? '',
      cursor: cursor ?? (await this.findFirstCursor()),
      state: {
        nextId: Number(nextId ?? 1),
        alerts: new Map(alerts.map((alert) => [alert.id, alert])),
        conditions,
        pastFaults,
      },
      record: await readOutageState({ redis: this.redis, keys: this.keys }),
      verdicts: await readVerdictState({ redis: this.redis, keys: this.keys }),
    }
  }

  /**
   * A cluster that has never evaluated alerts starts shortly before the end of the log, because agents may
   * have reported faults while it waited for a server to take that duty.
   */
  private async findFirstCursor(): Promise<string> {
    const endTime = parseEntryTime(await this.notifier.lastEntryId())
    return `${Math.max(0, endTime - AFTERMATH_MS)}-0`
  }

  /** Returns the status of the last evaluation, which another master may have written. */
  readStatus(): Promise<AlertingStatus | undefined> {
    return readAlertingStatus({ redis: this.redis, keys: this.keys })
  }

  async readRevision(): Promise<string> {
    return (await this.redis.hget(this.keys.alerting, 'revision')) ?? ''
  }

  /** Stores the differences between two checkpoints atomically. Rejects unless the store is at `previous`. */
  async save(previous: AlertCheckpoint, next: AlertCheckpoint, status: AlertingStatus): Promise<void> {
    const conditions = listChanges(previous.state.conditions, next.state.conditions)
    const rows = listChanges(previous.state.alerts, next.state.alerts).flatMap(([id, text]) => [
      ...['cluster', 'cluster', `${ALERT_KEY_PREFIX}${id}`, text],
      ...(text === '' ? ['cluster', 'cluster', `${ACKNOWLEDGMENT_KEY_PREFIX}${id}`, ''] : []),
    ])
    for (const [id, text] of listChanges(previous.state.pastFaults, next.state.pastFaults))
      rows.push('cluster', 'cluster', `${PAST_FAULT_KEY_PREFIX}${id}`, text)
    const { table, host } = OUTAGE_SERIES
    for (const [id, text] of listChanges(previous.record.outages, next.record.outages))
      rows.push(table, host, `${OUTAGE_KEY_PREFIX}${id}`, text)
    for (const [id, text] of listChanges(previous.record.gaps, next.record.gaps))
      rows.push(table, host, `${GAP_KEY_PREFIX}${id}`, text)
    for (const [key, text] of listVerdictChanges(previous, next))
      rows.push(VERDICT_SERIES.table, VERDICT_SERIES.host, key, text)
    const header = [previous.revision, next.revision, next.state.nextId, next.cursor, JSON.stringify(status)]
    await this.redis.call('FCALL', [
      'netq_alerts',
      0,
      ...header,
      conditions.length,
      ...conditions.flat(),
      ...rows,
    ])
  }

  /** Returns the acknowledgments of these alerts, by ID. */
  async readAcknowledged(ids: readonly string[]): Promise<Map<string, AlertAcknowledgment>> {
    if (ids.length === 0) return new Map()
    const fields = ids.map((id) => formatClusterField(`${ACKNOWLEDGMENT_KEY_PREFIX}${id}`))
    const rows = await this.redis.hmget(this.keys.observed, ...fields)
    return new Map(rows.flatMap((text, i) => (text === null ? [] : [[ids[i]!, JSON.parse(text)] as const])))
  }

  readAcceptances(): Promise<Acceptance[]> {
    return readNamedRecords({ redis: this.redis, keys: this.keys }, acceptanceSetting)
  }

  get log(): Pick<ChangeLog, 'readAfter'> {
    return this.notifier.log
  }

  /** Returns the time of the last restore in epoch milliseconds, or 0. */
  async readRestoreTime(): Promise<number> {
    return parseRestoreTime(await this.redis.hget(this.keys.cluster, 'restored'))
  }

  readHosts(): Promise<string[]> {
    return this.redis.smembers(this.keys.hosts)
  }

  readRowKeys(table: string, hostname: string): Promise<string[]> {
    return this.redis.hkeys(this.keys.state(table, hostname))
  }

  /** Reads the current text of each row; undefined for one that does not exist. */
  readRows(addresses: readonly RowAddress[]): Promise<(string | undefined)[]> {
    const readRow = async ({ hostname, table, key }: RowAddress) => {
      if (SERVER_WRITTEN_TABLES.includes(table))
        return (await this.redis.hget(this.keys.observed, `${table}\t${hostname}\t${key}`)) ?? undefined
      const text = await this.redis.hget(this.keys.state(table, hostname), key)
      return text === null ? undefined : parseStoredRowText(text).row
    }
    return Promise.all(addresses.map(readRow))
  }
}

/** Lists the new and the replaced values as JSON, and the deleted ones as empty text. */
function listChanges<T>(
  before: ReadonlyMap<string, T>,
  after: ReadonlyMap<string, T>,
  format: (value: T) => string = JSON.stringify,
): [string, string][] {
  const changes: [string, string][] = []
  for (const [id, value] of after) if (before.get(id) !== value) changes.push([id, format(value)])
  for (const id of before.keys()) if (!after.has(id)) changes.push([id, ''])
  return changes
}

/** Lists the changed rows of `VERDICT_SERIES`. */
export function listVerdictChanges(
  { verdicts: before }: AlertCheckpoint,
  { verdicts: after }: AlertCheckpoint,
): [key: string, text: string][] {
  const changes = listChanges(before.records, after.records)
  const rows = changes.map(([subject, text]): [string, string] => [VERDICT_KEY_PREFIX + subject, text])
  return before.gap === after.gap ? rows : [[VERDICT_GAP_KEY, JSON.stringify(after.gap)], ...rows]
}

export function hasSameRows(a: AlertCheckpoint, b: AlertCheckpoint): boolean {
  const isSame = (before: ReadonlyMap<string, object>, after: ReadonlyMap<string, object>) =>
    before.size === after.size && [...after].every(([id, value]) => before.get(id) === value)
  return (
    (['alerts', 'conditions', 'pastFaults'] as const).every((name) => isSame(a.state[name], b.state[name])) &&
    (['outages', 'gaps'] as const).every((name) => isSame(a.record[name], b.record[name]))
  )
}
