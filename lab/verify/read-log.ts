import type { Redis } from 'ioredis'
import { type ChangeLogEntry, parseLogEntry, type RawStreamEntry } from '../../src/protocol/core/batch.ts'

/** A log entry with its raw fields, for comparison between servers. */
export interface RawLogEntry extends ChangeLogEntry {
  readonly raw: string
}

const PAGE_SIZE = 2000

/** Yields the entries of stream `key` after the ID `after`; '' starts at the beginning. */
export async function* iterateLog(redis: Redis, key: string, after = ''): AsyncGenerator<RawLogEntry> {
  for (let from = after === '' ? '-' : `(${after}`; ; ) {
    const entries = (await redis.xrange(key, from, '+', 'COUNT', PAGE_SIZE)) as RawStreamEntry[]
    for (const entry of entries) yield { ...parseLogEntry(entry), raw: entry[1].join('\0') }
    const last = entries.at(-1)
    if (!last || entries.length < PAGE_SIZE) return
    from = `(${last[0]}`
  }
}

export async function readLog(redis: Redis, key: string, after = ''): Promise<RawLogEntry[]> {
  const all: RawLogEntry[] = []
  for await (const entry of iterateLog(redis, key, after)) all.push(entry)
  return all
}
