import type { IngestSession } from '../../store/ingest/session.ts'
import type { Spool } from '../spool/spool.ts'

/** A batch that only one replica has confirmed stays in the spool this long. */
const SINGLE_REPLICA_RETENTION_MS = 10 * 60 * 1000

/** Tracks which batches the store has acknowledged, and removes them from the spool once that is safe. */
export class AckTracker {
  private readonly spool: Spool
  /** The last batch that the master has applied and, in a cluster, that a replica has confirmed. */
  acknowledgedSeq = 0
  private trimmedSeq = 0
  /** Recent values of `acknowledgedSeq`, for trimming by age. */
  private checkpoints: { readonly time: number; readonly acknowledgedSeq: number }[] = []

  constructor(spool: Spool) {
    this.spool = spool
  }

  /** Adopts the store's position. A restore may have moved it back, so later checkpoints are dropped. */
  resetTo(seq: number): void {
    this.checkpoints = this.checkpoints.filter((checkpoint) => checkpoint.acknowledgedSeq <= seq)
    this.acknowledgedSeq = seq
  }

  /** Removes batches that both replicas have, or that one has had long enough. Returns true if any. */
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
