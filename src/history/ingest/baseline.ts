import { SERVER_WRITTEN_TABLES } from '../../model/events/system-events.ts'
import { parseLogEntry, parseStoredRowText, type RawStreamEntry } from '../../model/protocol/batch.ts'
import { parseEntryTime } from '../../model/protocol/entry-id.ts'
import { RedisInfo } from '../../store/client/info.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { scanHash } from '../../store/client/scan.ts'
import { packed, type State } from '../storage/chunk.ts'
import type { HistoryFile, HotEntry, PackedPiece } from '../storage/history-db.ts'
import { KNOWN } from './compactor.ts'

/** With what the past begins, or goes on after a while of which nothing is known. */
interface Base {
  readonly pieces: readonly PackedPiece[]
  /** From when on it holds, ms since the epoch. */
  readonly begin: number
  /** The entry from which the log is followed; undefined: there is none yet. */
  readonly newest: HotEntry | undefined
  readonly replid: string
}

/**
 * The rows as they are now, host by host. The log goes on meanwhile: what it says from `newest` on is applied
 * to them again, and as every change has the whole row, all is right by the moment at which this ends.
 */
export async function baseOf({ redis, keys }: StoreHandle, file: HistoryFile): Promise<Base> {
  const [raw] = (await redis.xrevrange(keys.log, '+', '-', 'COUNT', 1)) as RawStreamEntry[]
  const pieces: PackedPiece[] = []
  const former = Map.groupBy(file.known(), ({ host }) => host)
  const observed = observedIn(await redis.hgetall(keys.observed))
  const hosts = new Set([...(await redis.smembers(keys.hosts)), ...former.keys(), ...observed.keys()])
  for (const host of hosts) {
    const before = new Set(former.get(host)?.map(({ table }) => table))
    for (const table of KNOWN) {
      const isSeen = SERVER_WRITTEN_TABLES.includes(table)
      const seen = observed.get(host)?.filter((one) => one.table === table) ?? []
      const base = isSeen
        ? new Map(seen.map(({ key, stored }) => [key, stored]))
        : await rowsIn({ redis }, keys.state(table, host))
      // After a restore the servers look again: an agent that they have not seen yet is not gone.
      if (base.size > 0 || (before.has(table) && !isSeen))
        pieces.push({ host, table, ms: 0, bytes: packed({ base, turns: [] }) })
    }
  }
  const [last] = (await redis.xrevrange(keys.log, '+', '-', 'COUNT', 1)) as RawStreamEntry[]
  const marked = Number((await redis.hget(keys.cluster, 'marker-time')) ?? 0)
  const begin = Math.max(marked, last ? parseEntryTime(last[0]) : 0)
  const replid = new RedisInfo(await redis.info('replication')).text('master_replid') ?? ''
  return {
    pieces: pieces.map((piece) => ({ ...piece, ms: begin })),
    begin,
    newest: raw ? parseLogEntry(raw) : undefined,
    replid,
  }
}

/** What the servers saw last of the agents and of themselves, by host. Since when it is so, nobody says. */
function observedIn(fields: Readonly<Record<string, string>>) {
  const all = Object.entries(fields).map(([field, row]) => {
    const [table = '', host = '', key = ''] = field.split('\t')
    return { host, table, key, stored: { taken: 0, changed: 0, row } }
  })
  return Map.groupBy(all, ({ host }) => host)
}

/** What is there from beginning to end comes, once or twice. */
async function rowsIn({ redis }: Pick<StoreHandle, 'redis'>, key: string): Promise<State> {
  const state: State = new Map()
  for await (const [field, text] of scanHash(redis, key)) state.set(field, parseStoredRowText(text))
  return state
}
