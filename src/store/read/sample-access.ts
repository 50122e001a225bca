import { parseEntryTime } from '../../protocol/core/entry-id.ts'
import {
  parseInterfaceSamples,
  parseStatsEntry,
  SAMPLE_INTERVALS_MS,
  type SampleKind,
} from '../../protocol/stats/samples.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import { AdaptivePageSize } from '../client/paging.ts'
import { type LatestSample, LatestSampleReader } from './latest-samples.ts'
import { readStreamLeadMs } from './store-clock.ts'

/** The samples in the local Redis, for queries. Maps are keyed by hostname. */
export interface SampleAccess {
  readLatest<Kind extends SampleKind>(
    kind: Kind,
    hostnames: readonly string[],
    earlier?: 'baseline',
  ): Promise<ReadonlyMap<string, LatestSample<Kind>>>
  /** Returns the last two interface samples up to a time, in epoch milliseconds. */
  readInterfacesAt(
    at: number,
    hostnames: readonly string[],
  ): Promise<ReadonlyMap<string, LatestSample<'interfaces'>>>
  /** Returns the time of the oldest statistics entry, or undefined if there is none. */
  readStreamStart(): Promise<number | undefined>
}

export function createSampleAccess(
  read: <T>(operation: (handle: StoreHandle) => Promise<T>) => Promise<T>,
): SampleAccess {
  return {
    readLatest: (kind, hostnames, earlier) =>
      read((handle) => new LatestSampleReader(kind, earlier).read(handle, hostnames)),
    readInterfacesAt: (at, hostnames) =>
      read(async (handle) => {
        // A time has IDs that lead it, or do not, depending on whether it followed a step of the clock.
        const leadMs = await readStreamLeadMs(handle, 'stats')
        const before = await readInterfacesAt(handle, at, 0, hostnames)
        return leadMs > 0
          ? new Map([...before, ...(await readInterfacesAt(handle, at, leadMs, hostnames))])
          : before
      }),
    readStreamStart: () =>
      read(async ({ redis, keys }) => {
        const [entry] = await redis.xrange(keys.stats, '-', '+', 'COUNT', 1)
        if (!entry) return undefined
        const time = parseEntryTime(entry[0])
        const leadMs = await readStreamLeadMs({ redis, keys }, 'stats')
        return leadMs > 0 ? Math.min(time, Number(parseStatsEntry(entry).time)) : time
      }),
  }
}

const LOOKBACK_MS = 3 * SAMPLE_INTERVALS_MS.interfaces
/** Entries are found by their time of receipt, so samples that were spooled for longer are missed. */
const MAX_DELIVERY_DELAY_MS = 15_000
/** The batches of one sample are this close together (lua/samples.lua). */
const MAX_PART_DELAY_MS = 1000
const MAX_ENTRIES_PER_READ = 100

async function readInterfacesAt(
  { redis, keys }: StoreHandle,
  at: number,
  leadMs: number,
  hostnames: readonly string[],
): Promise<Map<string, LatestSample<'interfaces'>>> {
  const byHost = new Map(hostnames.map((host) => [host, [] as { time: number; lines: string }[]]))
  const pageSize = new AdaptivePageSize(MAX_ENTRIES_PER_READ, 4)
  const end = String(Math.floor(at + leadMs + MAX_DELIVERY_DELAY_MS))
  for (let start = String(Math.max(0, Math.floor(at + leadMs - LOOKBACK_MS))); ; ) {
    const { entries, isLastPage } = await pageSize.read(
      async (count) => (await redis.xrange(keys.stats, start, end, 'COUNT', count)).map(parseStatsEntry),
      ({ lines }) => lines.length,
    )
    for (const { host, time: timeText, lines } of entries) {
      const time = Number(timeText)
      const kept = byHost.get(host)
      if (leadMs > 0 && time < at - 2 * LOOKBACK_MS) continue
      const last = kept?.at(-1)
      if (last && Math.abs(time - last.time) < MAX_PART_DELAY_MS) last.lines += `\n${lines}`
      else if (kept && time <= at && time > (last?.time ?? 0) && kept.push({ time, lines }) > 2) kept.shift()
    }
    if (isLastPage) break
    start = `(${entries.at(-1)!.id}`
  }
  const samples = new Map<string, LatestSample<'interfaces'>>()
  for (const [host, kept] of byHost) {
    const [latest, previous] = kept
      .reverse()
      .map(({ time, lines }) => ({ time, data: parseInterfaceSamples(lines) }))
    if (latest) samples.set(host, { ...latest, previous })
  }
  return samples
}
