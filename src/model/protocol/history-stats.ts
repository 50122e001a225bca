import { z } from 'zod'

/** Where netq-history is asked for its figures. */
export const HISTORY_STATS_PATH = '/v1/past/figures'

/** Where it is told of a piece that cannot be read, by its number; it answers once that is left out. */
export const CORRUPT_CHUNK_PATH = '/v1/past/damaged'
export const corruptChunkSchema = z.object({ id: z.int() })

/** What netq-history says of the past that it keeps. Times in ms since the epoch. */
export const historyStatsSchema = z.object({
  /** The id of the history database, as in the names of its backups. */
  id: z.string().optional(),
  /** The end of the newest history that was imported from a backup. */
  restoredUntil: z.number().optional(),
  /** The retention limits drop history before this time. */
  retainedFrom: z.number().optional(),
  /** Whether a chunk was found corrupt and has not been replaced. */
  hasCorruption: z.boolean().optional(),
  begin: z.number(),
  /** Up to this moment it has all that this server's copy has. */
  until: z.number(),
  /** For so long, between these two, nobody here knows what happened; milliseconds. */
  unknownMs: z.number(),
  bytes: z.number(),
  /** How many bytes it may take. */
  most: z.number(),
})
export type HistoryStats = z.infer<typeof historyStatsSchema>
