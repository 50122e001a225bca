import type { ChainableCommander } from 'ioredis'
import type { DeliveryRecord } from '../../model/events/notifications.ts'
import { parseQuotaReason } from '../../model/messages/quota-reasons.ts'
import { parseStoredRowText } from '../../model/protocol/batch.ts'
import { parseEntryTime } from '../../model/protocol/entry-id.ts'
import { resolveProtocol } from '../../model/protocol/version.ts'
import type {
  AgentInfo,
  AgentRecord,
  CollectionFailure,
  MissingRowsCallback,
  StoreHealth,
  StoreReader,
} from '../../model/queries/store-reader.ts'
import type { PendingAgent } from '../../model/settings/enrollment.ts'
import type { ValidationStatus } from '../../model/settings/validation.ts'
import type { StoredRow } from '../../tables/core/table.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { requireSupportedStore } from '../client/keys.ts'
import type { LocalRedisConnection, StoreHandle } from '../client/local-connection.ts'
import { scanHash } from '../client/paging.ts'
import { readValidationResults } from '../settings/validations.ts'
import { RowBuffer } from './row-buffer.ts'
import { parseUntrustedObject } from './stored-row.ts'

/**
 * Commands in one pipeline: bounds what is in memory at a time without costing round trips that matter.
 */
const AT_ONCE = 100
/**
 * What Redis has for the tables of which all rows are asked for in one pipeline, at most, in bytes: for 5,000
 * usual rows, which take it some 3 ms. Meanwhile it answers nobody else.
 */
const BYTES_AT_ONCE = 1_500_000
/** Rows of a table at which Redis looks to say how large it is: all of most tables. */
const SAMPLES = 500
/** What an agent that does not say it has: a heartbeat every so many milliseconds. */
const HEARTBEAT_MS = 30_000
/** Notifications shown at most. */
const RECORDS = 1000

/**
 * How netqd reads: from the Redis of its own server, over the connection that there is when the first thing
 * is read. One reader is for one question: what it reads is of one cluster, whatever this server joins
 * meanwhile.
 */
export class LocalStoreReader implements StoreReader {
  private readonly own: Pick<LocalRedisConnection, 'get'>
  private first: Promise<StoreHandle> | undefined

  constructor(own: Pick<LocalRedisConnection, 'get'>) {
    this.own = own
  }

  async agents(fits: (hostname: string) => boolean = () => true): Promise<AgentRecord[]> {
    const { redis, keys } = await this.opened()
    const hosts = (await redis.smembers(keys.hosts)).filter(fits).sort()
    const records = await this.each<string, Record<string, string>>(hosts, (pipeline, host) =>
      pipeline.hgetall(keys.agent(host)),
    )
    return hosts.map((host, i) => agentRecord(host, records[i]!))
  }

  async asking(fits: (hostname: string) => boolean = () => true): Promise<PendingAgent[]> {
    const { redis, keys } = await this.opened()
    return parsePendingAgents(await redis.hgetall(keys.asking)).filter(({ hostname }) => fits(hostname))
  }

  async rows(
    tables: readonly string[],
    hostnames: readonly string[],
    onMissing?: MissingRowsCallback,
    isWanted?: (key: string) => boolean,
  ): Promise<StoredRow[][]> {
    const { redis, keys } = await this.opened()
    const places = hostnames.flatMap((host) =>
      tables.map((name, table) => ({ host, table, key: keys.state(name, host) })),
    )
    const sizes = await this.each<Place, number | null>(places, (pipeline, { key }) =>
      pipeline.memory('USAGE', key, 'SAMPLES', SAMPLES),
    )
    const held = new RowBuffer(tables.length, onMissing)
    for (const portion of portions(places.map((place, i) => ({ ...place, bytes: sizes[i] ?? 0 })))) {
      const [first] = portion as [Sized]
      // Who comes now has more than the one that had to give way.
      if (held.isFull) for (const { host } of portion) held.skipHost(host)
      else if (first.bytes > BYTES_AT_ONCE)
        for await (const [key, text] of scanHash(redis, first.key)) {
          if (isWanted?.(key) !== false) held.add(first.host, first.table, parseStoredRowText(text))
          if (held.isFull) break
        }
      else {
        const texts = isWanted
          ? this.wanted(portion, isWanted)
          : this.each<Place, string[]>(portion, (pipeline, { key }) => pipeline.hvals(key))
        for (const [i, values] of (await texts).entries())
          for (const text of values) held.add(portion[i]!.host, portion[i]!.table, parseStoredRowText(text))
      }
    }
    return held.collect(hostnames)
  }

  async health(): Promise<StoreHealth> {
    const { redis, keys } = await this.opened()
    const [[time, since, marks, format], [role], [refused, late]] = await Promise.all([
      redis.hmget(keys.cluster, 'marker-time', 'writable-since', 'marker-n', 'format'),
      redis.call('ROLE') as Promise<[string]>,
      redis.hmget(keys.totals, 'refused', 'late'),
    ])
    requireSupportedStore(format)
    return {
      markerTime: Number(time ?? 0),
      writableSince: Number(since ?? 0),
      marks: Number(marks ?? 0),
      isMaster: role === 'master',
      ...(late ? { late: { refused: Number(refused), last: Number(late.split(' ')[1]) } } : {}),
    }
  }

  async notifications(): Promise<DeliveryRecord[]> {
    const { redis, keys } = await this.opened()
    const entries = await redis.xrevrange(keys.notifications, '+', '-', 'COUNT', RECORDS)
    return entries.map(([, [, text]]) => JSON.parse(text!) as DeliveryRecord)
  }

  async validations(): Promise<ValidationStatus[]> {
    return readValidationResults(await this.opened())
  }

  async statsEnd(): Promise<number | undefined> {
    const { redis, keys } = await this.opened()
    const [entry] = await redis.xrevrange(keys.stats, '+', '-', 'COUNT', 1)
    return entry ? parseEntryTime(entry[0]) : undefined
  }

  private opened(): Promise<StoreHandle> {
    this.first ??= this.own.get()
    return this.first
  }

  /** The rows of each that have such keys. Redis gives out all keys for that, and no other row. */
  private async wanted(all: readonly Place[], isWanted: (key: string) => boolean): Promise<string[][]> {
    const names = await this.each<Place, string[]>(all, (pipeline, { key }) => pipeline.hkeys(key))
    const some = all.flatMap(({ key }, i) => {
      const fields = names[i]!.filter(isWanted)
      return fields.length > 0 ? [{ key, fields, i }] : []
    })
    const found = await this.each<(typeof some)[number], (string | null)[]>(
      some,
      (pipeline, { key, fields }) => pipeline.hmget(key, ...fields),
    )
    const texts = all.map((): string[] => [])
    // One may have gone in between.
    for (const [n, { i }] of some.entries()) texts[i] = found[n]!.filter((text) => text !== null)
    return texts
  }

  /** What the command of each answers, in their order. */
  private async each<One, T>(
    all: readonly One[],
    command: (pipeline: ChainableCommander, one: One) => void,
  ): Promise<T[]> {
    const { redis } = await this.opened()
    const answers: T[] = []
    for (let i = 0; i < all.length; i += AT_ONCE) {
      const pipeline = redis.pipeline()
      for (const one of all.slice(i, i + AT_ONCE)) command(pipeline, one)
      for (const [error, value] of (await pipeline.exec()) ?? []) {
        if (error) throw error
        answers.push(value as T)
      }
    }
    return answers
  }
}

/** Where the rows of a table of a host are; the table by its place among those that are asked for. */
interface Place {
  readonly host: string
  readonly table: number
  readonly key: string
}

interface Sized extends Place {
  readonly bytes: number
}

/**
 * What is asked for together, at most BYTES_AT_ONCE; a table that has more is by itself. Hosts with few rows
 * come first: where the room ends, it ends for who has most.
 */
function portions(places: readonly Sized[]): Sized[][] {
  const totals = new Map<string, number>()
  for (const { host, bytes } of places) totals.set(host, (totals.get(host) ?? 0) + bytes)
  const filled = places.filter(({ bytes }) => bytes > 0)
  const all: Sized[][] = []
  let room = 0
  for (const one of filled.sort((a, b) => totals.get(a.host)! - totals.get(b.host)!)) {
    if (all.length === 0 || one.bytes > room) {
      all.push([])
      room = BYTES_AT_ONCE
    }
    all.at(-1)!.push(one)
    room -= one.bytes
  }
  return all
}

/** The list of who asks, as lua/admission.lua writes it. */
export function parsePendingAgents(list: Readonly<Record<string, string>>): PendingAgent[] {
  const all = Object.entries(list).map(([hostname, text]) => {
    const [since, asked, , digest, address] = text.split(' ')
    return {
      hostname,
      since: Number(since),
      asked: Number(asked),
      ...(digest && digest !== '-' ? { digest } : {}),
      ...(address && address !== '-' ? { address } : {}),
    }
  })
  return all.sort((a, b) => naturalCompare(a.hostname, b.hostname))
}

function agentRecord(hostname: string, hash: Record<string, string>): AgentRecord {
  const said = parseUntrustedObject(hash.info ?? '{}') ?? {}
  const number = (name: keyof AgentInfo) => (typeof said[name] === 'number' ? said[name] : 0)
  const unreadable = unreadableIn(said.unreadable)
  const leftOut = Object.entries(said.leftOut ?? {}).filter(([, rows]) => Number.isSafeInteger(rows))
  const info: AgentInfo = {
    version: typeof said.version === 'string' ? said.version : '',
    ...(hash.info === undefined ? {} : { protocol: resolveProtocol(said.protocol, 'heartbeatMs' in said) }),
    systemStart: number('systemStart'),
    agentStart: number('agentStart'),
    spooledBatches: number('spooledBatches'),
    spooledBytes: number('spooledBytes'),
    // Not what the agent said, but what the store took it for.
    heartbeatMs: Number(hash.heartbeat ?? HEARTBEAT_MS),
    ...(unreadable === undefined ? {} : { unreadable }),
    ...(leftOut.length === 0 ? {} : { leftOut: Object.fromEntries(leftOut) as Record<string, number> }),
    ...(typeof said.stats === 'boolean' ? { stats: said.stats } : {}),
    ...(typeof said.ntpSync === 'boolean' ? { ntpSync: said.ntpSync } : {}),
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
    ...limitedIn(hash.limited),
  }
}

/** "<which> <limit> <since> <last>", as lua/limits.lua writes it. */
function limitedIn(text: string | undefined): Pick<AgentRecord, 'limited'> {
  const [code = '', limit, since, last] = text?.split(' ') ?? []
  const limitation = parseQuotaReason(code, Number(limit))
  return limitation ? { limited: { limitation, since: Number(since), last: Number(last) } } : {}
}

/** Only what has the shape of it: what the store takes now, an older one may have taken unseen. */
function unreadableIn(said: unknown): Record<string, CollectionFailure> | undefined {
  if (typeof said !== 'object' || said === null) return undefined
  const entries = Object.entries(said as Record<string, Partial<CollectionFailure> | null>)
  const whole = entries.filter(([, one]) => typeof one?.since === 'number' && typeof one.why === 'string')
  return Object.fromEntries(
    whole.map(([table, one]) => {
      const { since, read, why } = one as CollectionFailure
      return [table, { since, why, ...(typeof read === 'number' ? { read } : {}) }]
    }),
  )
}
