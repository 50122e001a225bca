import type { Redis } from 'ioredis'
import { requireServiceSecrets } from '../../base/config/secrets.ts'
import { toSettledTime } from '../../base/platform/clock.ts'
import { errorMessage } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { ALERT_KEY_PREFIX, type StoredAlert } from '../../protocol/alerts/alert.ts'
import type { DutyStatus } from '../../protocol/alerts/duties.ts'
import type { DeliveryRecord } from '../../protocol/alerts/notifications.ts'
import { STALE_MS } from '../../protocol/alerts/timing.ts'
import { parseServerHosts, type ServerHost } from '../../protocol/cluster/server-host.ts'
import type { RawStreamEntry } from '../../protocol/core/batch.ts'
import { isEntryBefore, parseEntryTime } from '../../protocol/core/entry-id.ts'
import { isMissingFunction } from '../../protocol/messages/write-errors.ts'
import { formatClusterField, isUnmigrated } from '../../store/client/keys.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { createNotifierConnection, type LocalRedisConnection } from '../../store/client/local-connection.ts'
import { previewMigration } from '../../store/migrations/read.ts'
import { parseStoredAlerts, readAlertingStatus, scanObserved } from '../../store/read/alerts.ts'
import { type AuditState, readAuditState } from '../../store/read/audit-log.ts'
import { readDuties } from '../../store/read/duties.ts'
import { ChangeLog } from '../../store/read/log-reader.ts'
import { type PollerRecord, readPollers } from '../../store/read/pollers.ts'
import { LocalStoreReader } from '../../store/read/reader.ts'
import { readSettledTime } from '../../store/read/store-clock.ts'
import { decryptText, type KeyReader, type SecretStoreHandle } from '../../store/secrets/records.ts'
import { holdsDrill } from '../../store/settings/drill.ts'
import { parseCursor } from './cursor.ts'

/** A row of state observed by the servers. `row` is undefined for a deletion. */
export interface ObservedStatusRow {
  readonly table: string
  readonly host: string
  readonly key: string
  readonly row: object | undefined
}

/** The cluster-wide notifier settings. Version 0 means that none were published yet. */
export interface VersionedSettings {
  readonly version: number
  readonly text: string
  /** Set if the settings belong to a restore drill, whose receivers must not be contacted. */
  readonly isDrill?: true
}

/**
 * The operations that any server can perform on the master's store. A replica reaches it through the master's
 * cts-auth (port 9001).
 */
export interface MasterStoreOperations {
  settings(): Promise<VersionedSettings>
  /**
   * Stores settings as the last release does, which works only until the store's migration. Rejects with a
   * configuration error if the master finds them invalid.
   * @returns false, with nothing stored, if `version` is not the latest
   */
  publishUnmigrated(version: number, text: string): Promise<boolean>
  /** Records notifications sent during a write outage, once per event and receiver. */
  record(records: readonly DeliveryRecord[]): Promise<void>
}

/** If no replica acknowledges within this time, the master may be isolated. */
const REPLICA_WAIT_MS = 1000
/** Limits how long one call blocks the master. */
const OBSERVATION_BATCH_SIZE = 500

/** The notifier's operations on one Redis. After a method rejects, the connection must be replaced. */
export class NotifierStore {
  readonly log: ChangeLog
  private readonly redis: Redis
  private readonly keys: StoreHandle['keys']
  private readonly term: string | undefined

  /** @param term of a receiver's duty. Its cursor and backlog can then be saved only during that term */
  constructor({ redis, keys }: StoreHandle, term?: string) {
    this.redis = redis
    this.keys = keys
    this.log = new ChangeLog({ redis, keys })
    this.term = term
  }

  async isMaster(): Promise<boolean> {
    const [role] = (await this.redis.call('ROLE')) as string[]
    return role === 'master'
  }

  /** Returns '0-0' if the log is empty. */
  async lastEntryId(): Promise<string> {
    return (await this.log.readLastEntry())?.id ?? '0-0'
  }

  /** If entries after `id` have been trimmed from the log, returns the ID of the last one. */
  async findTrimmedEnd(id: string): Promise<string | undefined> {
    const lost = await this.redis.hget(this.keys.cluster, 'log-lost')
    if (!lost || !isEntryBefore(id, lost)) return undefined
    const [first] = (await this.redis.xrange(this.keys.log, '-', '+', 'COUNT', 1)) as RawStreamEntry[]
    return first === undefined || isEntryBefore(id, first[0]) ? lost : undefined
  }

  /** Returns the ID of the last entry of the log that a restore has replaced while the receiver existed. */
  readReplacedEnd(integration: string): Promise<string | undefined> {
    return this.cursor(`${integration} replaced`)
  }

  async isUnmigrated(): Promise<boolean> {
    return isUnmigrated(await this.redis.hget(this.keys.cluster, 'format'))
  }

  /** Returns a text that changes with the row of any alert. */
  async readAlertsVersion(): Promise<string> {
    return (await this.redis.hget(this.keys.alerting, 'rows-version')) ?? ''
  }

  async readAlertRows(): Promise<StoredAlert[]> {
    const pattern = formatClusterField(`${ALERT_KEY_PREFIX}*`)
    return parseStoredAlerts(await scanObserved({ redis: this.redis, keys: this.keys }, pattern))
  }

  /** Returns the time without the recent jumps of this server's clock and the master's. */
  readSettledTime(): Promise<number> {
    return readSettledTime({ redis: this.redis, keys: this.keys }, toSettledTime(Date.now()))
  }

  /** True until the migration, if a server of the last release would evaluate alerts and send none. */
  async mayWithholdAlerts(): Promise<boolean> {
    const [format, mode] = await this.redis.hmget(this.keys.cluster, 'format', 'alert-notifications')
    return isUnmigrated(format) && mode !== 'on'
  }

  /** Returns true if the alert engine has reported recently, or could not have because writes were down. */
  async isEvaluatingAlerts(writableSince: number, now: number): Promise<boolean> {
    const status = await readAlertingStatus({ redis: this.redis, keys: this.keys })
    return status !== undefined && now - Math.max(status.time, writableSince) <= STALE_MS
  }

  /** Returns which server evaluates the alerts, and which delivers to each receiver. */
  readDuties(): Promise<DutyStatus[]> {
    return readDuties({ redis: this.redis, keys: this.keys })
  }

  /** Returns a receiver's saved cursor, or undefined if it has none. */
  async cursor(integration: string): Promise<string | undefined> {
    return (await this.redis.hget(this.keys.cursors, integration)) ?? undefined
  }

  /** Returns the state of a receiver's backlog, or '' if it has none. */
  async backlog(integration: string): Promise<string> {
    return (await this.cursor(`${integration} backlog`)) ?? ''
  }

  /** Saves the state of a receiver's backlog. `saveCursor` must follow, which waits for a replica. */
  async saveBacklog(integration: string, state: string): Promise<void> {
    await this.saveProgress(`${integration} backlog`, state)
  }

  /** Returns what a receiver was told of the alerts, or '' if it is new. */
  async readLedger(integration: string): Promise<string> {
    return (await this.cursor(`${integration} alerts`)) ?? ''
  }

  /** Saves a receiver's ledger and notification records. Rejects like `saveCursor`. */
  saveLedger(integration: string, state: string, records: readonly DeliveryRecord[]): Promise<void> {
    return this.saveCursor(`${integration} alerts`, state, records)
  }

  /** Rejects like `saveCursor`, without writing the receiver's progress again. */
  confirmTerm(integration: string): Promise<void> {
    return this.saveCursor(`${integration} confirmed`, '', [])
  }

  /** Returns a receiver's lag behind the local log, or undefined if it has no cursor. */
  async behindMs(integration: string): Promise<number | undefined> {
    const cursor = parseCursor(await this.cursor(integration))
    return cursor && Math.max(0, parseEntryTime(await this.lastEntryId()) - parseEntryTime(cursor.entry))
  }

  /**
   * Saves a receiver's cursor and notification records, and waits for a replica unless HA is off. If this
   * rejects, nothing may be sent, because this server may no longer be the master.
   */
  async saveCursor(integration: string, cursor: string, records: readonly object[]): Promise<void> {
    const texts = records.map((record) => JSON.stringify(record))
    await this.saveProgress(integration, cursor, ...texts)
    await this.waitForReplica()
  }

  /** Records notifications from a write outage, once per event and receiver. Rejects like `saveCursor`. */
  async record(records: readonly DeliveryRecord[]): Promise<void> {
    const args = records.flatMap((record) => [record.integration, record.event.id, JSON.stringify(record)])
    await this.redis.call('FCALL', 'netq_record', 0, ...args)
    await this.waitForReplica()
  }

  async writeObservations(observations: readonly ObservedStatusRow[]): Promise<void> {
    for (let i = 0; i < observations.length; i += OBSERVATION_BATCH_SIZE) {
      const args = observations
        .slice(i, i + OBSERVATION_BATCH_SIZE)
        .flatMap(({ table, host, key, row }) => [table, host, key, row ? JSON.stringify(row) : ''])
      await this.redis.call('FCALL', 'netq_observe', 0, ...args)
    }
  }

  /** Returns the stored observations, keyed by `<table>\t<host>\t<key>`. */
  async readObservations(): Promise<Record<string, string>> {
    return this.redis.hgetall(this.keys.observed)
  }

  async readServerHosts(): Promise<ServerHost[]> {
    return parseServerHosts(await this.redis.hgetall(this.keys.serverHosts))
  }

  readAuditState(): Promise<AuditState> {
    return readAuditState({ redis: this.redis, keys: this.keys })
  }

  /** Returns undefined if there are no devices. */
  async readPollers(): Promise<PollerRecord[] | undefined> {
    const { redis, keys } = this
    return (await redis.exists(keys.devices)) === 0 ? undefined : readPollers({ redis, keys })
  }

  /** Returns the settings to route by: before the store's migration, what that will make of them. */
  async effectiveSettings(): Promise<VersionedSettings> {
    const preview = await previewMigration({ redis: this.redis, keys: this.keys }, ['settings'])
    const stored = await this.settings()
    return preview ? { ...stored, text: preview.settings!.text ?? '' } : stored
  }

  /** Returns the settings as they are stored, for an edit, and for the comparison with netq.yml. */
  async settings(): Promise<VersionedSettings> {
    // A drill begins and ends together with its settings, so the mark is read on both sides of them.
    const store = { redis: this.redis, keys: this.keys }
    const [wasDrill, [version, text], isDrill] = await Promise.all([
      holdsDrill(store),
      this.redis.hmget(this.keys.settings, 'version', 'text'),
      holdsDrill(store),
    ])
    return {
      version: Number(version ?? 0),
      text: text ?? '',
      ...((wasDrill || isDrill) && { isDrill: true }),
    }
  }

  /**
   * Calls the last release's library, and so leaves the secrets in clear text: servers of that release may
   * page from this store. The migration encrypts them, removes the function and raises the version.
   * @returns false, with nothing stored, if `version` is not the latest
   */
  async publishUnmigrated(version: number, text: string, receivers: readonly string[]): Promise<boolean> {
    try {
      await this.redis.call('FCALL', 'netq_settings', 0, String(version), text, ...receivers)
    } catch (error) {
      const message = errorMessage(error)
      if (message.startsWith('STALE ') || isMissingFunction(message)) return false
      throw error
    }
    await this.waitForReplica()
    return true
  }

  private async saveProgress(...args: readonly string[]): Promise<void> {
    if (this.term === undefined) await this.redis.call('FCALL', 'netq_notified', 0, ...args)
    else await this.redis.call('FCALL', 'netq_notified_in_term', 0, this.term, ...args)
  }

  /** Waits until a replica has every write made on this connection. Does nothing on a single server. */
  private async waitForReplica(): Promise<void> {
    const servers = (await this.redis.hget(this.keys.cluster, 'servers')) ?? ''
    if (servers.split(' ').length < 2) return
    if (Number(await this.redis.call('WAIT', 1, REPLICA_WAIT_MS)) < 1)
      throw new Error('no replica acknowledged a notifier write within 1 s')
  }
}

/** The store of cts-auth, which compares and edits the settings with their secrets in clear text. */
class DecryptingNotifierStore extends NotifierStore {
  private readonly handle: SecretStoreHandle

  constructor(handle: SecretStoreHandle) {
    super(handle)
    this.handle = handle
  }

  override async settings(): Promise<VersionedSettings> {
    const stored = await super.settings()
    return { ...stored, text: decryptText(this.handle.readKey, 'settings', stored.text) }
  }
}

/** The notifier's connections to the local Redis. */
export class NotifierRedisConnections {
  private readonly storeConnection: LocalRedisConnection
  /** A separate connection, so that reads do not queue behind WAIT. */
  private readonly readerConnection: LocalRedisConnection
  private readonly alertConnection: LocalRedisConnection
  private readonly readKey: KeyReader | undefined

  /** @param readKey without it, `store` has the settings as they are stored */
  constructor(paths: InstallPaths, readKey?: KeyReader) {
    this.readKey = readKey
    const secrets = () => requireServiceSecrets(paths)
    this.storeConnection = createNotifierConnection({ paths, secrets, commandMs: 3000 })
    this.readerConnection = createNotifierConnection({ paths, secrets, commandMs: 5000 })
    this.alertConnection = createNotifierConnection({ paths, secrets, commandMs: 5000 })
  }

  /** Rejects if Redis is unreachable. */
  async store(): Promise<NotifierStore> {
    const { readKey } = this
    const handle = await this.connectForDelivery()
    return readKey ? new DecryptingNotifierStore({ ...handle, readKey }) : new NotifierStore(handle)
  }

  connectForDelivery(): Promise<StoreHandle> {
    return this.storeConnection.get()
  }

  /** A connection for the alert engine, whose writes must not queue behind WAIT. */
  connectForAlerts(): Promise<StoreHandle> {
    return this.alertConnection.get()
  }

  reader(): LocalStoreReader {
    return new LocalStoreReader(this.readerConnection)
  }

  close(): void {
    this.storeConnection.close()
    this.readerConnection.close()
    this.alertConnection.close()
  }
}
