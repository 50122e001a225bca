import type { Redis } from 'ioredis'
import { requireServiceSecrets } from '../../config/secrets.ts'
import type { DeliveryRecord } from '../../model/events/notifications.ts'
import { type LogEntry, parseLogEntry, type RawStreamEntry } from '../../model/protocol/batch.ts'
import { isEntryBefore, parseEntryTime } from '../../model/protocol/entry-id.ts'
import type { Validation } from '../../model/settings/validation.ts'
import type { Paths } from '../../platform/paths.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { createNotifierConnection, type LocalRedisConnection } from '../../store/client/local-connection.ts'
import { LocalStoreReader } from '../../store/read/reader.ts'
import { readValidations } from '../../store/settings/validations.ts'
import { parseCursor } from '../dispatch/cursor.ts'

/** A row that the servers see: `row` undefined if it is gone. */
export interface Observation {
  readonly table: string
  readonly host: string
  readonly key: string
  readonly row: object | undefined
}

/** The settings of all servers, as one of them published them; version 0: nobody did. */
export interface VersionedSettings {
  readonly version: number
  readonly text: string
}

/**
 * What is written to the store of the master from any server: the settings, and what was sent while nothing
 * could be written. On the master itself that is its own store; of another server its cts-auth asks the
 * master's (port 9001).
 */
export interface MasterStore {
  settings(): Promise<VersionedSettings>
  /**
   * Publishes settings made from those of `version`. Rejects with Stale if those are not the newest, and with
   * ConfigMistakes if they make no sense to the master.
   * @returns the new version
   */
  publish(version: number, text: string): Promise<number>
  /** Writes down what was sent without the store, each event of an integration once. */
  record(records: readonly DeliveryRecord[]): Promise<void>
}

/** Somebody else changed the settings first. */
export class VersionConflictError extends Error {}

/** How long a WAIT for a replica may take, in milliseconds; past it the master may be cut off. */
const REPLICA_WAIT_MS = 1000
/** Observations in one call: the master does nothing else meanwhile. */
const OBSERVATION_BATCH_SIZE = 500

/**
 * What the notifier asks of one Redis. A method that rejects leaves the connection unusable; make a new one.
 */
export class NotifierStore {
  private readonly redis: Redis
  private readonly keys: StoreHandle['keys']

  constructor({ redis, keys }: StoreHandle) {
    this.redis = redis
    this.keys = keys
  }

  async isMaster(): Promise<boolean> {
    const [role] = (await this.redis.call('ROLE')) as string[]
    return role === 'master'
  }

  /** Entries after the given one, oldest first. */
  async entriesAfter(id: string, count: number): Promise<LogEntry[]> {
    const entries = (await this.redis.xrange(
      this.keys.log,
      `(${id}`,
      '+',
      'COUNT',
      count,
    )) as RawStreamEntry[]
    return entries.map(parseLogEntry)
  }

  /** The entry of this id; undefined if it was never there or is no longer kept. */
  async entry(id: string): Promise<LogEntry | undefined> {
    const [found] = (await this.redis.xrange(this.keys.log, id, id)) as RawStreamEntry[]
    return found && parseLogEntry(found)
  }

  /** The id of the newest entry; '0-0' while there is none. */
  async lastEntryId(): Promise<string> {
    const [last] = (await this.redis.xrevrange(this.keys.log, '+', '-', 'COUNT', 1)) as RawStreamEntry[]
    return last?.[0] ?? '0-0'
  }

  /** Whether entries after this one are no longer in the log. */
  async isTrimmedAfter(id: string): Promise<boolean> {
    const lost = await this.redis.hget(this.keys.cluster, 'log-lost')
    if (!lost || !isEntryBefore(id, lost)) return false
    const [first] = (await this.redis.xrange(this.keys.log, '-', '+', 'COUNT', 1)) as RawStreamEntry[]
    return first === undefined || isEntryBefore(id, first[0])
  }

  /** How far an integration was told; undefined if it never was. */
  async cursor(integration: string): Promise<string | undefined> {
    return (await this.redis.hget(this.keys.cursors, integration)) ?? undefined
  }

  /**
   * How much of the log an integration has still to be told of, in milliseconds, as far as this server knows;
   * undefined if it was never told anything.
   */
  async behindMs(integration: string): Promise<number | undefined> {
    const cursor = parseCursor(await this.cursor(integration))
    return cursor && Math.max(0, parseEntryTime(await this.lastEntryId()) - parseEntryTime(cursor.entry))
  }

  /**
   * Moves an integration's cursor, keeps records of what was sent, and returns once a replica has it (with HA
   * off: at once). Rejects if it cannot be proven; nothing may then be sent, because this may no longer be
   * the master.
   */
  async saveCursor(integration: string, cursor: string, records: readonly object[]): Promise<void> {
    const texts = records.map((record) => JSON.stringify(record))
    await this.redis.call('FCALL', 'netq_notified', 0, integration, cursor, ...texts)
    await this.waitForReplica()
  }

  /**
   * Writes down what was sent without the store, each event of an integration once. Rejects like `notified`.
   */
  async record(records: readonly DeliveryRecord[]): Promise<void> {
    const args = records.flatMap((record) => [record.integration, record.event.id, JSON.stringify(record)])
    await this.redis.call('FCALL', 'netq_record', 0, ...args)
    await this.waitForReplica()
  }

  /** Writes down what differs from what was seen last. Rejects like `notified`. */
  async writeObservations(observations: readonly Observation[]): Promise<void> {
    for (let i = 0; i < observations.length; i += OBSERVATION_BATCH_SIZE) {
      const args = observations
        .slice(i, i + OBSERVATION_BATCH_SIZE)
        .flatMap(({ table, host, key, row }) => [table, host, key, row ? JSON.stringify(row) : ''])
      await this.redis.call('FCALL', 'netq_observe', 0, ...args)
    }
  }

  /** What was observed last, as "<table> <host> <key>" separated by tabs. */
  async readObservations(): Promise<Record<string, string>> {
    return this.redis.hgetall(this.keys.observed)
  }

  /** The checks that operators have scheduled. */
  validations(): Promise<Validation[]> {
    return readValidations({ redis: this.redis, keys: this.keys })
  }

  async settings(): Promise<VersionedSettings> {
    const [version, text] = await this.redis.hmget(this.keys.settings, 'version', 'text')
    return { version: Number(version ?? 0), text: text ?? '' }
  }

  /**
   * Publishes settings made from those of `version`, on the master. Rejects with Stale if those are not the
   * newest.
   * @param integrations all that there are by these settings: who is new is told of what happens from then on
   */
  async publish(version: number, text: string, integrations: readonly string[]): Promise<number> {
    try {
      const newVersion = Number(
        await this.redis.call('FCALL', 'netq_settings', 0, String(version), text, ...integrations),
      )
      await this.waitForReplica()
      return newVersion
    } catch (error) {
      if (error instanceof Error && error.message.startsWith('STALE '))
        throw new VersionConflictError(error.message.slice(6))
      throw error
    }
  }

  /** Everything written on this connection so far is on a replica, where the cluster has any. */
  private async waitForReplica(): Promise<void> {
    const servers = (await this.redis.hget(this.keys.cluster, 'servers')) ?? ''
    if (servers.split(' ').length < 2) return
    if (Number(await this.redis.call('WAIT', 1, REPLICA_WAIT_MS)) < 1)
      throw new Error('no replica acknowledged a notifier write within 1 s')
  }
}

/** The notifier's connections to the Redis of its own server. */
export class NotifierConnections {
  private readonly storeConnection: LocalRedisConnection
  /** One of its own: on the other, what is read would wait behind each WAIT. */
  private readonly readerConnection: LocalRedisConnection

  constructor(paths: Paths) {
    const secrets = () => requireServiceSecrets(paths)
    this.storeConnection = createNotifierConnection({ paths, secrets, commandMs: 3000 })
    this.readerConnection = createNotifierConnection({ paths, secrets, commandMs: 5000 })
  }

  /** Rejects with a sentence if Redis does not answer. */
  async store(): Promise<NotifierStore> {
    return new NotifierStore(await this.storeConnection.get())
  }

  reader(): LocalStoreReader {
    return new LocalStoreReader(this.readerConnection)
  }

  close(): void {
    this.storeConnection.close()
    this.readerConnection.close()
  }
}
