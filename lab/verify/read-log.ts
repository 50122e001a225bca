import type { Redis } from 'ioredis'
import { type LogEntry, parseLogEntry, type RawStreamEntry } from '../../src/model/protocol/batch.ts'

/** An entry of the log, and all of its fields as they are, to be compared with those of another server. */
export interface ReadEntry extends LogEntry {
  readonly raw: string
}

const ENTRIES_AT_ONCE = 2000

/** All entries of the log `key` after the one with the id `after`, in order; '' for the beginning. */
export async function* entriesOf(redis: Redis, key: string, after = ''): AsyncGenerator<ReadEntry> {
  for (let from = after === '' ? '-' : `(${after}`; ; ) {
    const entries = (await redis.xrange(key, from, '+', 'COUNT', ENTRIES_AT_ONCE)) as RawStreamEntry[]
    for (const entry of entries) yield { ...parseLogEntry(entry), raw: entry[1].join('\0') }
    const last = entries.at(-1)
    if (!last || entries.length < ENTRIES_AT_ONCE) return
    from = `(${last[0]}`
  }
}

/** The same as a list. */
export async function allEntriesOf(redis: Redis, key: string, after = ''): Promise<ReadEntry[]> {
  const all: ReadEntry[] = []
  for await (const entry of entriesOf(redis, key, after)) all.push(entry)
  return all
}
