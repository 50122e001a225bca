import type { Redis } from 'ioredis'
import { type LogEntry, parseLogEntry, type RawStreamEntry } from '../../src/model/protocol/batch.ts'

/** An entry of the log, and all of its fields as they are, to be compared with those of another server. */
export interface RawLogEntry extends LogEntry {
  readonly raw: string
}

const PAGE_SIZE = 2000

/** All entries of the log `key` after the one with the id `after`, in order; '' for the beginning. */
export async function* iterateLog(redis: Redis, key: string, after = ''): AsyncGenerator<RawLogEntry> {
  for (let from = after === '' ? '-' : `(${after}`; ; ) {
    const entries = (await redis.xrange(key, from, '+', 'COUNT', PAGE_SIZE)) as RawStreamEntry[]
    for (const entry of entries) yield { ...parseLogEntry(entry), raw: entry[1].join('\0') }
    const last = entries.at(-1)
    if (!last || entries.length < PAGE_SIZE) return
    from = `(${last[0]}`
  }
}

/** The same as a list. */
export async function readLog(redis: Redis, key: string, after = ''): Promise<RawLogEntry[]> {
  const all: RawLogEntry[] = []
  for await (const entry of iterateLog(redis, key, after)) all.push(entry)
  return all
}
