import type { ChainableCommander, Redis } from 'ioredis'
import { parseStoredRowText, type StoredRowText } from '../../protocol/core/batch.ts'
import type { ScanOptions } from '../../protocol/read-model.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import { scanHashPages } from '../client/paging.ts'
import { ListReader, type StringList } from './list-reader.ts'

/** Bounds memory use without adding significant round trips. */
const MAX_PIPELINE_COMMANDS = 100
/** The table bytes read in one pipeline: about 1,500 typical rows, which block Redis for about 1 ms. */
const MAX_PIPELINE_BYTES = 400_000
/** The largest table whose keys are listed in one command: about 15,000 typical rows, in about 2 ms. */
const MAX_LISTED_TABLE_BYTES = 4_000_000
/** Rows fetched by key in one pipeline. */
const MAX_FETCHED_ROWS = 1500
/** Rows that MEMORY USAGE samples per table. Most tables have fewer, and are measured exactly. */
const MEMORY_USAGE_SAMPLES = 500
/** Tables measured in one pipeline, which then visits at most 10,000 rows. */
const MAX_MEASURED_TABLES = 20

/** One table of one host. */
export interface TableLocation {
  readonly hostname: string
  readonly table: string
}

export interface SizedTable extends TableLocation {
  /** The Redis memory of the table, which is 0 if it is empty. */
  readonly bytes: number
}

/** Unparsed rows of one table of one host, with their keys. */
export interface StoredPage extends TableLocation {
  readonly entries: readonly (readonly [key: string, stored: StoredRowText])[]
}

/** Runs one command per item, and returns the replies in order. */
export async function runPipelined<Item, T>(
  redis: Redis,
  items: readonly Item[],
  command: (pipeline: ChainableCommander, item: Item) => void,
  maxCommands = MAX_PIPELINE_COMMANDS,
): Promise<T[]> {
  const replies: T[] = []
  for (let i = 0; i < items.length; i += maxCommands) {
    const pipeline = redis.pipeline()
    for (const item of items.slice(i, i + maxCommands)) command(pipeline, item)
    for (const [error, value] of (await pipeline.exec()) ?? []) {
      if (error) throw error
      replies.push(value as T)
    }
  }
  return replies
}

export async function measureTables(
  { redis, keys }: StoreHandle,
  locations: readonly TableLocation[],
): Promise<SizedTable[]> {
  const sizes = await runPipelined<TableLocation, number | null>(
    redis,
    locations,
    (pipeline, { table, hostname }) =>
      pipeline.memory('USAGE', keys.state(table, hostname), 'SAMPLES', MEMORY_USAGE_SAMPLES),
    MAX_MEASURED_TABLES,
  )
  return locations.map((location, i) => ({ ...location, bytes: sizes[i] ?? 0 }))
}

/** A scan's connections. */
interface ScanHandle extends StoreHandle {
  readonly lists?: ListReader | undefined
}

/** Reads tables in the given order. Each is measured shortly before it is read. */
export async function* scanTables(
  handle: StoreHandle,
  locations: readonly TableLocation[],
  isWanted?: ScanOptions['isWanted'],
  ignoresKeys = false,
): AsyncGenerator<StoredPage> {
  const measure = (i: number) => measureTables(handle, locations.slice(i, i + MAX_MEASURED_TABLES))
  // Callers that keep the keys would also keep the chunks of text that these are slices of.
  const lists =
    ignoresKeys && locations.length > MAX_MEASURED_TABLES ? ListReader.open(handle.redis) : undefined
  try {
    for (let i = 0, pending = measure(0); i < locations.length; i += MAX_MEASURED_TABLES) {
      const sized = await pending
      // This shares a round trip with the read. The caller may stop before it needs the reply.
      pending = measure(i + MAX_MEASURED_TABLES)
      pending.catch(() => {})
      yield* readTables({ ...handle, lists }, sized, isWanted, ignoresKeys)
    }
  } finally {
    lists?.close()
  }
}

/** Reads small tables whole, several at a time, and large ones in pages. */
export async function* readTables(
  handle: ScanHandle,
  tables: readonly SizedTable[],
  isWanted?: ScanOptions['isWanted'],
  ignoresKeys = false,
): AsyncGenerator<StoredPage> {
  const batches = groupByWeight(tables, ({ bytes }) => bytes, MAX_PIPELINE_BYTES)
  const maxBytes = isWanted || ignoresKeys ? MAX_LISTED_TABLE_BYTES : MAX_PIPELINE_BYTES
  const start = (batch: readonly SizedTable[] | undefined) => {
    if (!batch || batch[0]!.bytes > maxBytes) return undefined
    const pages = readWholeTables(handle, batch, isWanted, ignoresKeys)
    pages.catch(() => {})
    return pages
  }
  // Redis reads the next batch while the caller parses this one.
  let next = start(batches[0])
  for (const [i, [first]] of batches.entries()) {
    const pages = next
    next = start(batches[i + 1])
    if (pages) yield* await pages
    else
      for await (const page of scanHashPages(handle.redis, toKey(handle, first!))) {
        const wanted = isWanted ? page.filter(([key]) => isWanted(key, first!.table, first!.hostname)) : page
        yield { ...first!, entries: wanted.map(([key, text]) => [key, parseStoredRowText(text)]) }
      }
  }
}

async function readWholeTables(
  handle: ScanHandle,
  batch: readonly TableLocation[],
  isWanted: ScanOptions['isWanted'],
  ignoresKeys: boolean,
): Promise<StoredPage[]> {
  // HVALS blocks Redis for up to 7 ms at a time, but for less than half as long in total as paging does.
  // In uppercase, ioredis returns the flat reply of HGETALL rather than an object.
  const command = isWanted ? 'HKEYS' : ignoresKeys ? 'HVALS' : 'HGETALL'
  const commands = batch.map((location) => [command, toKey(handle, location)])
  const replies = (await readLists(handle, commands)) as string[][]
  if (isWanted) {
    const selections = batch.map((location, i) => ({
      ...location,
      rowKeys: replies[i]!.filter((key) => isWanted(key, location.table, location.hostname)),
    }))
    const pages: StoredPage[] = []
    for await (const page of fetchRows(handle, selections)) pages.push(page)
    return pages
  }
  return replies.map((reply, i) => {
    const toEntry = (_: unknown, n: number) => [reply[2 * n]!, parseStoredRowText(reply[2 * n + 1]!)] as const
    const entries = ignoresKeys
      ? reply.map((text) => ['', parseStoredRowText(text)] as const)
      : Array.from({ length: reply.length / 2 }, toEntry)
    return { ...batch[i]!, entries }
  })
}

/** The keys of some rows of one table. */
export interface KeySelection extends TableLocation {
  readonly rowKeys: readonly string[]
}

/** Reads rows by key, in the given order. Rows that no longer exist are skipped. */
export async function* fetchRows(
  handle: ScanHandle,
  selections: readonly KeySelection[],
): AsyncGenerator<StoredPage> {
  const parts = selections.flatMap((selection) =>
    Array.from({ length: Math.ceil(selection.rowKeys.length / MAX_FETCHED_ROWS) }, (_, i) => ({
      ...selection,
      rowKeys: selection.rowKeys.slice(i * MAX_FETCHED_ROWS, (i + 1) * MAX_FETCHED_ROWS),
    })),
  )
  for (const batch of groupByWeight(parts, ({ rowKeys }) => rowKeys.length, MAX_FETCHED_ROWS)) {
    const commands = batch.map((part) => ['HMGET', toKey(handle, part), ...part.rowKeys])
    const replies = await readLists(handle, commands)
    for (const [i, { hostname, table, rowKeys }] of batch.entries()) {
      const entries: [string, StoredRowText][] = []
      replies[i]!.forEach((text, n) => {
        if (text !== null) entries.push([rowKeys[n]!, parseStoredRowText(text)])
      })
      yield { hostname, table, entries }
    }
  }
}

/** Reads small hashes whole. Many of them, such as the agents of a large network, use a ListReader. */
export async function readHashes(
  handle: StoreHandle,
  keys: readonly string[],
): Promise<Record<string, string>[]> {
  const lists = keys.length > MAX_PIPELINE_COMMANDS ? ListReader.open(handle.redis) : undefined
  const hashes: Record<string, string>[] = []
  try {
    for (let i = 0; i < keys.length; i += MAX_PIPELINE_COMMANDS) {
      const commands = keys.slice(i, i + MAX_PIPELINE_COMMANDS).map((key) => ['HGETALL', key])
      for (const reply of (await readLists({ ...handle, lists }, commands)) as string[][]) {
        const hash: Record<string, string> = {}
        for (let n = 0; n < reply.length; n += 2) hash[reply[n]!] = reply[n + 1]!
        hashes.push(hash)
      }
    }
    return hashes
  } finally {
    lists?.close()
  }
}

const toKey = ({ keys }: StoreHandle, { table, hostname }: TableLocation) => keys.state(table, hostname)

function readLists({ redis, lists }: ScanHandle, commands: readonly string[][]): Promise<StringList[]> {
  const readWithIoredis = () =>
    runPipelined<string[], StringList>(redis, commands, (pipeline, [name, ...args]) =>
      pipeline.call(name!, args),
    )
  return lists ? lists.call(commands).catch(readWithIoredis) : readWithIoredis()
}

/** Groups consecutive items up to a total weight. A heavier item gets its own group; weightless ones none. */
function groupByWeight<T>(items: readonly T[], weigh: (item: T) => number, maxWeight: number): T[][] {
  const groups: T[][] = []
  let remaining = 0
  for (const item of items.filter((candidate) => weigh(candidate) > 0)) {
    if (weigh(item) > remaining) {
      groups.push([])
      remaining = maxWeight
    }
    groups.at(-1)!.push(item)
    remaining -= weigh(item)
  }
  return groups
}
