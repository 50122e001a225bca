import type { Redis } from 'ioredis'
import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import { buildStoreKeys, isUnmigrated, STORE_FORMAT_VERSION } from '../../store/client/keys.ts'

/** The values by which a backup is compared with the store. */
export interface StoreSummary {
  /** The key prefix, which is a secret of the cluster that wrote the data. */
  readonly prefix: string
  readonly clusterId: string
  /** Counter of the last master heartbeat; `markerTime` is its time in Unix milliseconds. */
  readonly marker: number
  readonly markerTime: number
  /** Total number of batches applied. */
  readonly applied: number
  /** Last applied sequence number of each agent, by hostname. */
  readonly appliedByHost: ReadonlyMap<string, number>
}

const KEY_PATTERN = /^(nq:[0-9a-f]{24}:)[dcr]:/
const SCAN_COUNT = '1000'

/** Summarizes a loaded backup. Rejects if it cannot be restored. */
export async function readBackupSummary(redis: Redis, path: string): Promise<StoreSummary> {
  const prefixes = new Set<string>()
  for await (const keys of scanKeys(redis, '*')) {
    for (const key of keys) {
      const [, prefix] = KEY_PATTERN.exec(key) ?? []
      if (prefix === undefined)
        throw new Error(
          `${path} is not a netq backup: it contains the key ${JSON.stringify(key.slice(0, 40))}`,
        )
      prefixes.add(prefix)
    }
  }
  const [prefix, other] = prefixes
  if (prefix === undefined) throw new Error(`${path} is empty: there is nothing to restore`)
  if (other !== undefined) throw new Error(`${path} contains data from more than one cluster`)
  const format = await redis.hget(buildStoreKeys(prefix).cluster, 'format')
  if (format !== STORE_FORMAT_VERSION && !isUnmigrated(format)) {
    throw new Error(
      `${path} was written by another version of netq (data format ${format ?? 'older than 1'}; this version reads format ${STORE_FORMAT_VERSION})`,
    )
  }
  return readStoreSummary(redis, prefix)
}

export async function readStoreSummary(redis: Redis, prefix: string): Promise<StoreSummary> {
  const keys = buildStoreKeys(prefix)
  const hosts = await redis.smembers(keys.hosts)
  const pipeline = redis.pipeline()
  pipeline.hmget(keys.cluster, 'id', 'marker-n', 'marker-time')
  pipeline.get(keys.applied)
  for (const host of hosts) pipeline.hget(keys.agent(host), 'mark')
  const [cluster, applied, ...sequences] = ((await pipeline.exec()) ?? []).map(([error, value]) => {
    if (error) throw error
    return value
  })
  const [clusterId, marker, markerTime] = cluster as (string | null)[]
  return {
    prefix,
    clusterId: clusterId ?? '',
    marker: Number(marker ?? 0),
    markerTime: Number(markerTime ?? 0),
    applied: Number(applied ?? 0),
    appliedByHost: new Map(hosts.map((host, i) => [host, Number(sequences[i] ?? 0)])),
  }
}

/** Yields matching keys in pages. SCAN may return a key more than once. */
export async function* scanKeys(redis: Redis, pattern: string): AsyncGenerator<string[]> {
  let cursor = '0'
  do {
    const [next, keys] = await redis.scan(cursor, 'MATCH', pattern, 'COUNT', SCAN_COUNT)
    cursor = next
    yield keys
  } while (cursor !== '0')
}

/** Describes how a copy falls outside the store's state before and after it was taken, if it does. */
export function findCopyMismatch(
  copy: StoreSummary,
  before: StoreSummary,
  after: StoreSummary,
): string | undefined {
  if (copy.clusterId !== before.clusterId) return 'its cluster ID differs'
  const within = (value: number, low: number, high: number) => value >= low && value <= high
  if (!within(copy.marker, before.marker, after.marker))
    return `its heartbeat counter is ${copy.marker}, but the store had ${before.marker} to ${after.marker}`
  if (!within(copy.applied, before.applied, after.applied))
    return `it has ${pluralize(copy.applied, 'batch', 'batches')}, but the store had ${before.applied} to ${after.applied}`
  for (const [host, sequence] of before.appliedByHost) {
    if (!within(copy.appliedByHost.get(host) ?? -1, sequence, after.appliedByHost.get(host) ?? sequence))
      return `its last batch from ${host} is ${copy.appliedByHost.get(host) ?? 'missing'}, but the store had ${sequence}`
  }
  return undefined
}
