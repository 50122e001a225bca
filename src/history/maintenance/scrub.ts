import type { Log } from '../../platform/log.ts'
import { formatIsoSeconds } from '../../text/parse/time.ts'
import { CorruptChunkError, isChunkIntact } from '../storage/chunk.ts'
import type { HistoryDb } from '../storage/history-db.ts'
import { MAX_CORRUPT_RANGES, OPEN_END } from '../storage/metadata.ts'

/** Bytes that are looked at in a second: 3.8 GB in an hour. */
const BYTES_PER_STEP = 2 ** 20
const STEP_INTERVAL_MS = 1000
/** The wait after a complete pass. */
export const SCRUB_INTERVAL_MS = 86_400_000

/**
 * Reads all of the past once a day, so that what the disk has damaged is found while the other servers still
 * have it.
 */
export class Scrubber {
  private readonly log: Log
  /** The number of the piece that was read last. */
  private lastChunkId = 0

  constructor(log: Log) {
    this.log = log
  }

  /** @returns the milliseconds until the next step */
  step(db: HistoryDb): number {
    const chunks = db.readChunksAfterId(this.lastChunkId, BYTES_PER_STEP)
    for (const { id, bytes } of chunks) if (!isChunkIntact(bytes)) removeCorruptChunk(db, id, this.log)
    this.lastChunkId = chunks.at(-1)?.id ?? 0
    return chunks.length > 0 ? STEP_INTERVAL_MS : SCRUB_INTERVAL_MS
  }
}

/**
 * Takes a damaged piece out, and keeps of which while of its table nothing is known then: answers say so, and
 * `Backfill` has it from another server. Leaves a piece that is whole or gone. Throws a RottenFile where so
 * many are damaged that the disk is not to be believed.
 * @param id its number in the file
 */
export function removeCorruptChunk(db: HistoryDb, id: number, log: Log): void {
  const [chunk] = db.readChunksAfterId(id - 1, 1)
  if (chunk?.id !== id || isChunkIntact(chunk.bytes)) return
  const corruptRanges = db.readCorruptRanges()
  if (corruptRanges.length >= MAX_CORRUPT_RANGES)
    throw new CorruptFileError(`more than ${MAX_CORRUPT_RANGES} chunks are corrupt`)
  const { host, table, ms } = chunk
  // From the moment before it: what changed in its first millisecond is in it, too.
  const [from, until] = [Math.max(ms - 1, db.readStartTime() ?? 0), db.readChunkEnd(chunk) ?? OPEN_END]
  db.writeTransaction(() => {
    db.deleteChunk(id)
    if (from < until) db.setCorruptRanges([...corruptRanges, { host, table, from, until }])
  })
  log.error(
    `the history of table ${table} of ${host} is corrupt from ${formatIsoSeconds(ms)} on; that range is unavailable ` +
      'until it is backfilled from another server. Check the disk of this server',
  )
}

/** Does a step of a loop; a damaged piece that it meets is cut out, and the next step follows at once. */
export async function runRemovingCorruptChunks(
  step: () => Promise<number> | number,
  db: HistoryDb,
  log: Log,
): Promise<number> {
  try {
    return await step()
  } catch (error) {
    if (!(error instanceof CorruptChunkError) || error.id === undefined) throw error
    removeCorruptChunk(db, error.id, log)
    return 0
  }
}

export class CorruptFileError extends Error {}
