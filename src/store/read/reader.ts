import type { ChainableCommander } from 'ioredis'
import type { DeliveryRecord } from '../../model/events/notifications.ts'
import { parseQuotaReason } from '../../model/messages/quota-reasons.ts'
import { parseStoredRowText } from '../../model/protocol/batch.ts'
import { parseEntryTime } from '../../model/protocol/entry-id.ts'
import { resolveProtocolVersion } from '../../model/protocol/version.ts'
import type {
  AgentRecord,
  AgentReportedInfo,
  CollectionFailure,
  MissingRowsCallback,
  StoreHealth,
  StoreReader,
} from '../../model/queries/store-reader.ts'
import type { PendingAgent } from '../../model/settings/enrollment.ts'
import type { ValidationStatus } from '../../model/settings/scheduled-validation.ts'
import type { StoredRow } from '../../tables/core/table.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { requireSupportedStoreFormat } from '../client/keys.ts'
import type { LocalRedisConnection, StoreHandle } from '../client/local-connection.ts'
import { scanHash } from '../client/paging.ts'
import { readValidationResults } from '../settings/read.ts'
import { BoundedRowBuffer } from './row-buffer.ts'
import { parseUntrustedObject } from './stored-row.ts'

/** Bounds memory use without adding significant round trips. */
const MAX_PIPELINE_COMMANDS = 100
/** The table bytes read in one pipeline: about 5,000 typical rows, which block Redis for about 3 ms. */
const MAX_PIPELINE_BYTES = 1_500_000
/** Rows that MEMORY USAGE samples per table. Most tables have fewer, and are measured exactly. */
const MEMORY_USAGE_SAMPLES = 500
/** Assumed for agents that do not report their heartbeat interval. */
const DEFAULT_HEARTBEAT_MS = 30_000
const MAX_NOTIFICATIONS = 1000

/**
 * Reads the current state from the local Redis, for netqd. A reader serves one query and keeps its first
 * connection, so all its data comes from one cluster even if this server joins another meanwhile.
 */
export class LocalStoreReader implements StoreReader {
  private readonly connection: Pick<LocalRedisConnection, 'get'>
  private handle: Promise<StoreHandle> | undefined

  constructor(connection: Pick<LocalRedisConnection, 'get'>) {
    this.connection = connection
  }

  async agents(matches: (hostname: string) => boolean = () => true): Promise<AgentRecord[]> {
    const { redis, keys } = await this.getHandle()
    const hosts = (await redis.smembers(keys.hosts)).filter(matches).sort()
    const records = await this.runPipelined<string, Record<string, string>>(hosts, (pipeline, host) =>
      pipeline.hgetall(keys.agent(host)),
    )
    return hosts.map((host, i) => parseAgentRecord(host, records[i]!))
  }

  async asking(matches: (hostname: string) => boolean = () => true): Promise<PendingAgent[]> {
    const { redis, keys } = await this.getHandle()
    return parsePendingAgents(await redis.hgetall(keys.asking)).filter(({ hostname }) => matches(hostname))
  }

  async rows(
    tables: readonly string[],
    hostnames: readonly string[],
    onMissing?: MissingRowsCallback,
    isWanted?: (key: string) => boolean,
  ): Promise<StoredRow[][]> {
    const { redis, keys } = await this.getHandle()
    const locations = hostnames.flatMap((host) =>
      tables.map((name, table) => ({ host, table, key: keys.state(name, host) })),
    )
    const sizes = await this.runPipelined<TableLocation, number | null>(locations, (pipeline, { key }) =>
      pipeline.memory('USAGE', key, 'SAMPLES', MEMORY_USAGE_SAMPLES),
    )
    const buffer = new BoundedRowBuffer(tables.length, onMissing)
    const sized = locations.map((location, i) => ({ ...location, bytes: sizes[i] ?? 0 }))
    for (const batch of groupIntoBatches(sized)) {
      const [first] = batch as [SizedTable]
      // Hosts are sorted by size, so these are larger than the one that was already dropped.
      if (buffer.isFull) for (const { host } of batch) buffer.skipHost(host)
      else if (first.bytes > MAX_PIPELINE_BYTES)
        for await (const [key, text] of scanHash(redis, first.key)) {
          if (isWanted?.(key) !== false) buffer.add(first.host, first.table, parseStoredRowText(text))
          if (buffer.isFull) break
        }
      else {
        const texts = isWanted
          ? this.readMatchingRows(batch, isWanted)
          : this.runPipelined<TableLocation, string[]>(batch, (pipeline, { key }) => pipeline.hvals(key))
        for (const [i, values] of (await texts).entries())
          for (const text of values) buffer.add(batch[i]!.host, batch[i]!.table, parseStoredRowText(text))
      }
    }
    return buffer.collect(hostnames)
  }

  async health(): Promise<StoreHealth> {
    const { redis, keys } = await this.getHandle()
    const [[time, since, heartbeatCount, format], [role], [refused, late]] = await Promise.all([
      redis.hmget(keys.cluster, 'marker-time', 'writable-since', 'marker-n', 'format'),
      redis.call('ROLE') as Promise<[string]>,
      redis.hmget(keys.totals, 'refused', 'late'),
    ])
    requireSupportedStoreFormat(format)
    return {
      markerTime: Number(time ?? 0),
      writableSince: Number(since ?? 0),
      marks: Number(heartbeatCount ?? 0),
      isMaster: role === 'master',
      ...(late ? { late: { refused: Number(refused), last: Number(late.split(' ')[1]) } } : {}),
    }
  }

  async notifications(): Promise<DeliveryRecord[]> {
    const { redis, keys } = await this.getHandle()
    const entries = await redis.xrevrange(keys.notifications, '+', '-', 'COUNT', MAX_NOTIFICATIONS)
    return entries.map(([, [, text]]) => JSON.parse(text!) as DeliveryRecord)
  }

  async validations(): Promise<ValidationStatus[]> {
    return readValidationResults(await this.getHandle())
  }

  async statsEnd(): Promise<number | undefined> {
    const { redis, keys } = await this.getHandle()
    const [entry] = await redis.xrevrange(keys.stats, '+', '-', 'COUNT', 1)
    return entry ? parseEntryTime(entry[0]) : undefined
  }

  private getHandle(): Promise<StoreHandle> {
    this.handle ??= this.connection.get()
    return this.handle
  }

  /** Reads only the rows whose keys match. Redis returns all keys, but no other rows. */
  private async readMatchingRows(
    locations: readonly TableLocation[],
    isWanted: (key: string) => boolean,
  ): Promise<string[][]> {
    const keyLists = await this.runPipelined<TableLocation, string[]>(locations, (pipeline, { key }) =>
      pipeline.hkeys(key),
    )
    const matching = locations.flatMap(({ key }, i) => {
      const fields = keyLists[i]!.filter(isWanted)
      return fields.length > 0 ? [{ key, fields, i }] : []
    })
    const values = await this.runPipelined<(typeof matching)[number], (string | null)[]>(
      matching,
      (pipeline, { key, fields }) => pipeline.hmget(key, ...fields),
    )
    const texts = locations.map((): string[] => [])
    // A row may have been deleted between the two reads.
    for (const [n, { i }] of matching.entries()) texts[i] = values[n]!.filter((text) => text !== null)
    return texts
  }

  /** Runs one command per item, and returns the replies in order. */
  private async runPipelined<Item, T>(
    items: readonly Item[],
    command: (pipeline: ChainableCommander, item: Item) => void,
  ): Promise<T[]> {
    const { redis } = await this.getHandle()
    const replies: T[] = []
    for (let i = 0; i < items.length; i += MAX_PIPELINE_COMMANDS) {
      const pipeline = redis.pipeline()
      for (const item of items.slice(i, i + MAX_PIPELINE_COMMANDS)) command(pipeline, item)
      for (const [error, value] of (await pipeline.exec()) ?? []) {
        if (error) throw error
        replies.push(value as T)
      }
    }
    return replies
  }
}

/** The Redis key of one host's table. `table` is the index into the requested tables. */
interface TableLocation {
  readonly host: string
  readonly table: number
  readonly key: string
}

interface SizedTable extends TableLocation {
  readonly bytes: number
}

/**
 * Groups tables into batches of at most MAX_PIPELINE_BYTES; a larger table gets its own batch. Small hosts
 * come first, so that the largest hosts are the ones dropped when the buffer fills.
 */
function groupIntoBatches(locations: readonly SizedTable[]): SizedTable[][] {
  const totals = new Map<string, number>()
  for (const { host, bytes } of locations) totals.set(host, (totals.get(host) ?? 0) + bytes)
  const nonEmpty = locations.filter(({ bytes }) => bytes > 0)
  const batches: SizedTable[][] = []
  let remainingBytes = 0
  for (const location of nonEmpty.sort((a, b) => totals.get(a.host)! - totals.get(b.host)!)) {
    if (batches.length === 0 || location.bytes > remainingBytes) {
      batches.push([])
      remainingBytes = MAX_PIPELINE_BYTES
    }
    batches.at(-1)!.push(location)
    remainingBytes -= location.bytes
  }
  return batches
}

/** Parses the hash of agents pending approval, as written by lua/admission.lua. */
export function parsePendingAgents(hash: Readonly<Record<string, string>>): PendingAgent[] {
  const agents = Object.entries(hash).map(([hostname, text]) => {
    const [since, asked, , digest, address] = text.split(' ')
    return {
      hostname,
      since: Number(since),
      asked: Number(asked),
      ...(digest && digest !== '-' ? { digest } : {}),
      ...(address && address !== '-' ? { address } : {}),
    }
  })
  return agents.sort((a, b) => naturalCompare(a.hostname, b.hostname))
}

function parseAgentRecord(hostname: string, hash: Record<string, string>): AgentRecord {
  const reported = parseUntrustedObject(hash.info ?? '{}') ?? {}
  const number = (name: keyof AgentReportedInfo) => (typeof reported[name] === 'number' ? reported[name] : 0)
  const unreadable = parseUnreadableTables(reported.unreadable)
  const leftOut = Object.entries(reported.leftOut ?? {}).filter(([, rows]) => Number.isSafeInteger(rows))
  const info: AgentReportedInfo = {
    version: typeof reported.version === 'string' ? reported.version : '',
    ...(hash.info === undefined
      ? {}
      : { protocol: resolveProtocolVersion(reported.protocol, 'heartbeatMs' in reported) }),
    systemStart: number('systemStart'),
    agentStart: number('agentStart'),
    spooledBatches: number('spooledBatches'),
    spooledBytes: number('spooledBytes'),
    // Use the interval as clamped by the store, not the one that the agent reported.
    heartbeatMs: Number(hash.heartbeat ?? DEFAULT_HEARTBEAT_MS),
    ...(unreadable === undefined ? {} : { unreadable }),
    ...(leftOut.length === 0 ? {} : { leftOut: Object.fromEntries(leftOut) as Record<string, number> }),
    ...(typeof reported.stats === 'boolean' ? { stats: reported.stats } : {}),
    ...(typeof reported.ntpSync === 'boolean' ? { ntpSync: reported.ntpSync } : {}),
  }
  return {
    hostname,
    mark: Number(hash.mark ?? 0),
    seen: Number(hash.seen ?? 0),
    ...(hash.heard ? { heardAt: Number(hash.heard) } : {}),
    skew: Number(hash.skew ?? 0),
    initialized: Number(hash.initialized ?? 0),
    info,
    ...(hash.size === undefined ? {} : { bytes: Number(hash.size) }),
    ...parseQuotaState(hash.limited),
  }
}

/** Parses `<code> <limit> <since> <last>`, as written by lua/limits.lua. */
function parseQuotaState(text: string | undefined): Pick<AgentRecord, 'limited'> {
  const [code = '', limit, since, last] = text?.split(' ') ?? []
  const limitation = parseQuotaReason(code, Number(limit))
  return limitation ? { limited: { limitation, since: Number(since), last: Number(last) } } : {}
}

/** Skips malformed entries: older releases stored this field without validating it. */
function parseUnreadableTables(reported: unknown): Record<string, CollectionFailure> | undefined {
  if (typeof reported !== 'object' || reported === null) return undefined
  const entries = Object.entries(reported as Record<string, Partial<CollectionFailure> | null>)
  const failures: [string, CollectionFailure][] = []
  for (const [table, entry] of entries) {
    const { since, read, why } = entry ?? {}
    if (typeof since === 'number' && typeof why === 'string')
      failures.push([table, { since, why, ...(typeof read === 'number' ? { read } : {}) }])
  }
  return Object.fromEntries(failures)
}
