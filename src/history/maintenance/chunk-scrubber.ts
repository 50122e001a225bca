import type { Logger } from '../../base/platform/log.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import { CorruptChunkError, isChunkIntact } from '../storage/chunk.ts'
import { MAX_CORRUPT_RANGES, OPEN_RANGE_END } from '../storage/coverage-metadata.ts'
import { CorruptFileError, type HistoryDb } from '../storage/history-db.ts'

/** At one step per second, this is 3.8 GB per hour. */
const BYTES_PER_STEP = 2 ** 20
const STEP_INTERVAL_MS = 1000
/** The wait after a complete pass. */
export const SCRUB_INTERVAL_MS = 86_400_000

/** Verifies every chunk once a day, so that corruption is found while peers still have the data. */
export class ChunkScrubber {
  private readonly log: Logger
  private lastChunkId = 0

  constructor(log: Logger) {
    this.log = log
  }

  /** @returns the milliseconds until the next step */
  step(db: HistoryDb): number {
    const chunks = db.readChunksAfterId(this.lastChunkId, BYTES_PER_STEP)
    for (const { id, host, table, bytes } of chunks) {
      if (!isChunkIntact(bytes)) removeCorruptChunk(db, id, this.log)
      // Pruning and earlier releases leave it unknown.
      db.recordTableEnd(host, table)
    }
    this.lastChunkId = chunks.at(-1)?.id ?? 0
    return chunks.length > 0 ? STEP_INTERVAL_MS : SCRUB_INTERVAL_MS
  }
}

/**
 * Deletes a corrupt chunk and records its time range, which queries then report and backfill repairs. Does
 * nothing if the chunk is intact or gone.
 * @throws CorruptFileError if so many chunks are corrupt that the file cannot be trusted
 */
export function removeCorruptChunk(db: HistoryDb, id: number, log: Logger): void {
  const [chunk] = db.readChunksAfterId(id - 1, 1)
  if (chunk?.id !== id || isChunkIntact(chunk.bytes)) return
  const corruptRanges = db.metadata.readCorruptRanges()
  if (corruptRanges.length >= MAX_CORRUPT_RANGES)
    throw new CorruptFileError(`more than ${MAX_CORRUPT_RANGES} chunks are corrupt`)
  const { host, table, ms } = chunk
  // Start 1 ms early: the chunk also holds the changes of its first millisecond.
  const from = Math.max(ms - 1, db.metadata.readStartTime() ?? 0)
  const until = db.readChunkEnd(chunk) ?? OPEN_RANGE_END
  db.sql.writeTransaction(() => {
    db.deleteChunk(id)
    if (from < until) db.metadata.setCorruptRanges([...corruptRanges, { host, table, from, until }])
  })
  log.error(
    `the history of table ${table} of ${host} is corrupt from ${formatIsoSeconds(ms)} on; that range is unavailable ` +
      'until it is backfilled from another server. Check the disk of this server',
  )
}

/** Runs one loop step. If it hits a corrupt chunk, removes the chunk and requests an immediate retry. */
export async function runRemovingCorruptChunks(
  step: () => Promise<number> | number,
  db: HistoryDb,
  log: Logger,
): Promise<number> {
  try {
    return await step()
  } catch (error) {
    if (!(error instanceof CorruptChunkError) || error.id === undefined) throw error
    removeCorruptChunk(db, error.id, log)
    return 0
  }
}
