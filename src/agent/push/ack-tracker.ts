import type { ClusterInfo, FlushProgress } from '../../store/ingest/cluster-info.ts'
import type { Spool } from '../spool/spool.ts'

/** A batch that is not on the disks of all three servers stays in the spool at least this long. */
const MIN_RETENTION_MS = 10 * 60 * 1000
/** Acknowledgments within this time and with the same marker share a checkpoint. */
const CHECKPOINT_INTERVAL_MS = 1000
/** Beyond this number the newest checkpoint is extended, which only delays trimming. */
const MAX_CHECKPOINTS = 2000

/** The store had applied all batches up to `seq` at `time`, before it advanced its marker past `marker`. */
interface Checkpoint {
  readonly seq: number
  readonly time: number
  marker: number
}

type StoreReply = Pick<ClusterInfo, 'lastAppliedSeq' | 'flush'>

/**
 * Tracks which batches the store has acknowledged, and removes them from the spool once they are on disk.
 * Everything it needs arrives with the replies to pushes and heartbeats, so it sends no requests.
 */
export class AckTracker {
  private readonly spool: Pick<Spool, 'count' | 'trim'>
  /** The last batch that the master has applied and, in a cluster, that a replica has confirmed. */
  acknowledgedSeq = 0
  private checkpoints: Checkpoint[] = []
  private flush: FlushProgress = { marker: 0, onMajority: 0, onAll: 0 }

  constructor(spool: Pick<Spool, 'count' | 'trim'>) {
    this.spool = spool
  }

  /**
   * Adopts the position in the reply to a hello. A failover, a power loss or a restore may have moved it
   * back, and the markers of another master say nothing about this one's data.
   */
  resetTo(reply: StoreReply): void {
    this.checkpoints = this.checkpoints.filter(({ seq }) => seq <= reply.lastAppliedSeq)
    for (const checkpoint of this.checkpoints) checkpoint.marker = reply.flush.marker
    this.acknowledgedSeq = reply.lastAppliedSeq
    this.record(reply)
  }

  /**
   * Records the reply to a push or a heartbeat. Throws if the store has gone back, which needs a new hello.
   */
  record({ lastAppliedSeq: seq, flush }: StoreReply): void {
    if (seq < this.acknowledgedSeq)
      throw new Error(`the store went back from batch ${this.acknowledgedSeq} to batch ${seq}`)
    const { checkpoints } = this
    const time = performance.now()
    const { marker } = flush
    this.flush = flush
    this.acknowledgedSeq = seq
    const last = checkpoints.at(-1)
    if (last?.seq === seq) return
    const isSameInterval = last && toInterval(last.time) === toInterval(time) && last.marker === marker
    if (isSameInterval || checkpoints.length >= MAX_CHECKPOINTS) checkpoints.pop()
    checkpoints.push({ seq, time, marker })
  }

  /** Removes the batches that the agent will not have to resend. Returns true if any. */
  trim(now = performance.now()): boolean {
    const index = this.checkpoints.findLastIndex((checkpoint) => this.isSafe(checkpoint, now))
    if (index < 0) return false
    const countBefore = this.spool.count
    this.spool.trim(this.checkpoints.splice(0, index + 1).at(-1)!.seq)
    return this.spool.count !== countBefore
  }

  /**
   * A majority is enough for a power loss, but Sentinel can promote the third server, and a single server can
   * be restored from a backup. The minimum retention allows for both.
   */
  private isSafe({ time, marker }: Checkpoint, now: number): boolean {
    const isOld = now - time > MIN_RETENTION_MS
    return marker < this.flush.onAll || (isOld && marker < this.flush.onMajority)
  }
}

const toInterval = (time: number) => Math.floor(time / CHECKPOINT_INTERVAL_MS)
