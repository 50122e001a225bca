import { z } from 'zod'

/** Statistics of a server's history. Times are in epoch milliseconds. */
export const historyStatsSchema = z.object({
  /** The ID of the history database, as in the names of its backups. */
  id: z.string().optional(),
  /** The end of the newest history that was imported from a backup. */
  restoredUntil: z.number().optional(),
  /** The retention limits drop history before this time. */
  retainedFrom: z.number().optional(),
  /** Whether a chunk was found corrupt and has not been replaced. */
  hasCorruption: z.boolean().optional(),
  begin: z.number(),
  /** The history is up to date with the local store until this time. */
  until: z.number(),
  /** The total duration of the gaps between `begin` and `until`. */
  unknownMs: z.number(),
  bytes: z.number(),
  /** The size limit in bytes. */
  most: z.number(),
})
export type HistoryStats = z.infer<typeof historyStatsSchema>
