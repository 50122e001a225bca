import type { Log } from '../../platform/log.ts'
import { formatIsoSeconds } from '../../text/parse/time.ts'
import { DamagedPiece, isWhole } from '../storage/chunk.ts'
import type { HistoryFile } from '../storage/history-db.ts'
import { MOST_DAMAGES, OPEN } from '../storage/metadata.ts'

/** Bytes that are looked at in a second: 3.8 GB in an hour. */
const BYTES = 2 ** 20
const SECOND_MS = 1000
/** The wait after a complete pass. */
export const SCRUB_INTERVAL_MS = 86_400_000

/**
 * Reads all of the past once a day, so that what the disk has damaged is found while the other servers still
 * have it.
 */
export class Scrub {
  private readonly log: Log
  /** The number of the piece that was read last. */
  private last = 0

  constructor(log: Log) {
    this.log = log
  }

  /** @returns the milliseconds until the next step */
  step(file: HistoryFile): number {
    const pieces = file.piecesAfter(this.last, BYTES)
    for (const { id, bytes } of pieces) if (!isWhole(bytes)) cutOut(file, id, this.log)
    this.last = pieces.at(-1)?.id ?? 0
    return pieces.length > 0 ? SECOND_MS : SCRUB_INTERVAL_MS
  }
}

/**
 * Takes a damaged piece out, and keeps of which while of its table nothing is known then: answers say so, and
 * `Backfill` has it from another server. Leaves a piece that is whole or gone. Throws a RottenFile where so
 * many are damaged that the disk is not to be believed.
 * @param id its number in the file
 */
export function cutOut(file: HistoryFile, id: number, log: Log): void {
  const [piece] = file.piecesAfter(id - 1, 1)
  if (piece?.id !== id || isWhole(piece.bytes)) return
  const damages = file.damages()
  if (damages.length >= MOST_DAMAGES) throw new RottenFile(`over ${MOST_DAMAGES} parts of it are damaged`)
  const { host, table, ms } = piece
  // From the moment before it: what changed in its first millisecond is in it, too.
  const [from, until] = [Math.max(ms - 1, file.begin() ?? 0), file.endOfPiece(piece) ?? OPEN]
  file.atomically(() => {
    file.dropPiece(id)
    if (from < until) file.setDamages([...damages, { host, table, from, until }])
  })
  log.error(
    `the past of the table ${table} of ${host} is damaged from ${formatIsoSeconds(ms)} on: that part is left out ` +
      'until another server gives it. Check the disk of this server',
  )
}

/** Does a step of a loop; a damaged piece that it meets is cut out, and the next step follows at once. */
export async function leavingOut(
  step: () => Promise<number> | number,
  file: HistoryFile,
  log: Log,
): Promise<number> {
  try {
    return await step()
  } catch (error) {
    if (!(error instanceof DamagedPiece) || error.id === undefined) throw error
    cutOut(file, error.id, log)
    return 0
  }
}

export class RottenFile extends Error {}
