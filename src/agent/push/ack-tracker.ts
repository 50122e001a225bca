import type { IngestSession } from '../../store/ingest/session.ts'
import type { Spool } from '../spool/spool.ts'

/** What one replica has is kept this long even if the second never confirms it, in milliseconds. */
const KEEP_MS = 10 * 60 * 1000

/** How far the store has taken the spool, and when what it took leaves the spool. */
export class AckTracker {
  private readonly spool: Spool
  /** The last batch that the master applied, and that a replica has where there are any. */
  mark = 0
  private trimmed = 0
  /** What was acknowledged at some times of the last minutes, for what leaves the spool by age. */
  private checkpoints: { readonly time: number; readonly mark: number }[] = []

  constructor(spool: Spool) {
    this.spool = spool
  }

  /**
   * The store has batches up to this mark and no others: it may have forgotten some (a backup was restored),
   * and be sent again what was to leave the spool by age.
   */
  resetTo(mark: number): void {
    this.checkpoints = this.checkpoints.filter((one) => one.mark <= mark)
    this.mark = mark
  }

  /** Relieves the spool of what both replicas have, or one for long. @returns whether it had any of that */
  async trim(session: IngestSession): Promise<boolean> {
    const { spool } = this
    const before = spool.count
    if (this.mark > this.trimmed && (await session.isOnTwoReplicas())) {
      this.trimmed = this.mark
      spool.trim(this.trimmed)
    }
    const now = performance.now()
    if (now - (this.checkpoints.at(-1)?.time ?? Number.NEGATIVE_INFINITY) > KEEP_MS / 10)
      this.checkpoints.push({ time: now, mark: this.mark })
    while (now - (this.checkpoints[0]?.time ?? now) > KEEP_MS) spool.trim(this.checkpoints.shift()!.mark)
    return spool.count !== before
  }
}
