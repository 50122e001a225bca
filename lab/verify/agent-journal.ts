import { type Batch, isRowChange, parseBatchPayload } from '../../src/protocol/core/batch.ts'

/** One event of an agent. `time` is from `monotonicMs`. */
export type JournalEntry =
  | { readonly what: 'start'; readonly time: number; readonly life: number }
  | {
      readonly what: 'made'
      readonly time: number
      readonly prev: number
      readonly seq: number
      readonly payload: string
    }
  | { readonly what: 'ok'; readonly time: number; readonly seq: number; readonly ip: string }
  | { readonly what: 'holds'; readonly time: number; readonly rows: Readonly<Record<string, string>> }

/** Returns milliseconds since boot, which are comparable between processes. */
export function monotonicMs(): number {
  return Number(process.hrtime.bigint() / 1000n) / 1000
}

export interface Acknowledgement {
  /** The acknowledging server. */
  readonly ip: string
  readonly seq: number
  /**
   * The monotonic interval in which the server acknowledged: from the creation of the batch to the receipt.
   */
  readonly from: number
  readonly to: number
}

/**
 * The batches and acknowledgments of one agent: the reference that the store is verified against.
 *
 * Batches spooled before the agent's first connection have provisional sequence numbers. If the store is
 * ahead of the spool, the agent renumbers them (src/agent/spool/spool.ts). The journal shows that as a jump
 * within one process, and they are renumbered here too.
 */
export class AgentJournal {
  readonly host: string
  /** Batches by sequence number. A number has two if the first was lost in memory with its process. */
  readonly batches = new Map<number, Batch[]>()
  /** In order, since the last `discardUpTo`. */
  acknowledgements: Acknowledgement[] = []
  /** The highest sequence number ever acknowledged. */
  acknowledged = 0
  /** The most recently acknowledged sequence number; lower than `acknowledged` after a restore. */
  latestAck = 0
  /** The sequence number of the newest batch. */
  last = 0
  /** Sequence numbers that a process may have spooled but not journaled before it was killed. */
  readonly unwritten = new Set<number>()
  /** The node's rows as journaled after a pause; undefined until then. */
  finalRows: ReadonlyMap<string, string> | undefined
  private provisional: Batch[] = []
  private connected = false

  constructor(host: string) {
    this.host = host
  }

  record(entries: readonly JournalEntry[]): void {
    for (const entry of entries) this.recordEntry(entry)
  }

  /** True if every batch is acknowledged. */
  get complete(): boolean {
    return this.last > 0 && this.latestAck >= this.last
  }

  /** Drops the batches up to `seq` and all recorded acknowledgments. */
  discardUpTo(seq: number): void {
    for (const known of this.batches.keys()) if (known <= seq) this.batches.delete(known)
    this.acknowledgements = []
  }

  /** Counts the row changes in the acknowledged batches of this range. */
  countAcknowledged(from: number, to: number): number {
    let changes = 0
    for (let seq = from; seq <= Math.min(to, this.acknowledged); seq++) {
      const payload = this.batches.get(seq)?.at(-1)?.payload ?? ''
      changes += parseBatchPayload(payload).filter(isRowChange).length
    }
    return changes
  }

  private recordEntry(entry: JournalEntry): void {
    switch (entry.what) {
      case 'start':
        if (entry.life > 1) this.unwritten.add(this.last + 1)
        this.finalRows = undefined
        if (this.connected) this.provisional = []
        this.connected = false
        return
      case 'made':
        this.recordBatch(entry)
        return
      case 'ok': {
        this.connected = true
        this.latestAck = entry.seq
        if (entry.seq <= this.acknowledged) return
        this.acknowledged = entry.seq
        const from = this.batches.get(entry.seq)?.at(-1)?.time ?? entry.time
        this.acknowledgements.push({ ip: entry.ip, seq: entry.seq, from, to: entry.time })
        return
      }
      case 'holds':
        this.finalRows = new Map(Object.entries(entry.rows))
    }
  }

  private recordBatch({ prev, seq, time, payload }: Batch): void {
    const moved = seq - 1 - this.last
    if (this.provisional.length > 0 && moved > 0) {
      for (const batch of this.provisional) this.remove(batch)
      for (const batch of this.provisional)
        this.add({ ...batch, prev: batch.prev + moved, seq: batch.seq + moved })
    }
    if (this.connected) this.provisional = []
    const batch = { prev, seq, time, payload }
    this.add(batch)
    if (!this.connected) this.provisional.push(batch)
    this.last = seq
  }

  private add(batch: Batch): void {
    this.batches.set(batch.seq, [...(this.batches.get(batch.seq) ?? []), batch])
  }

  private remove({ seq, payload }: Batch): void {
    const left = (this.batches.get(seq) ?? []).filter((one) => one.payload !== payload)
    if (left.length > 0) this.batches.set(seq, left)
    else this.batches.delete(seq)
  }
}
