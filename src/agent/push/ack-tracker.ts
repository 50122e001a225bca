import type { IngestSession } from '../../store/ingest/session.ts'
import type { Spool } from '../spool/spool.ts'

/** What one replica has is kept this long even if the second never confirms it, in milliseconds. */
const SINGLE_REPLICA_RETENTION_MS = 10 * 60 * 1000

/** How far the store has taken the spool, and when what it took leaves the spool. */
export class AckTracker {
  private readonly spool: Spool
  /** The last batch that the master applied, and that a replica has where there are any. */
  acknowledgedSeq = 0
  private trimmedSeq = 0
  /** What was acknowledged at some times of the last minutes, for what leaves the spool by age. */
  private checkpoints: { readonly time: number; readonly acknowledgedSeq: number }[] = []

  constructor(spool: Spool) {
    this.spool = spool
  }

  /**
   * The store has batches up to this mark and no others: it may have forgotten some (a backup was restored),
   * and be sent again what was to leave the spool by age.
   */
  resetTo(seq: number): void {
    this.checkpoints = this.checkpoints.filter((checkpoint) => checkpoint.acknowledgedSeq <= seq)
    this.acknowledgedSeq = seq
  }

  /** Relieves the spool of what both replicas have, or one for long. @returns whether it had any of that */
  async trim(session: IngestSession): Promise<boolean> {
    const { spool } = this
    const countBefore = spool.count
    if (this.acknowledgedSeq > this.trimmedSeq && (await session.isOnTwoReplicas())) {
      this.trimmedSeq = this.acknowledgedSeq
      spool.trim(this.trimmedSeq)
    }
    const now = performance.now()
    if (now - (this.checkpoints.at(-1)?.time ?? Number.NEGATIVE_INFINITY) > SINGLE_REPLICA_RETENTION_MS / 10)
      this.checkpoints.push({ time: now, acknowledgedSeq: this.acknowledgedSeq })
    while (now - (this.checkpoints[0]?.time ?? now) > SINGLE_REPLICA_RETENTION_MS)
      spool.trim(this.checkpoints.shift()!.acknowledgedSeq)
    return spool.count !== countBefore
  }
}
