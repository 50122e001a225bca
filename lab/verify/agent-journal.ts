import { type Batch, isRowChange, parsePayload } from '../../src/model/protocol/batch.ts'

/**
 * One thing that happened to an agent, and when: in ms of the machine's monotonic clock, which all processes
 * share.
 */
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

/** Milliseconds since the machine started. */
export function monotonicMs(): number {
  return Number(process.hrtime.bigint() / 1000n) / 1000
}

/** One acknowledgement as an agent got it. */
export interface Acknowledgement {
  /** By which server. */
  readonly ip: string
  readonly seq: number
  /**
   * Between when and when the server must have given it: it cannot be earlier than the batch. Monotonic
   * milliseconds.
   */
  readonly from: number
  readonly to: number
}

/**
 * What one agent says that happened, from its journal: what the store is held against.
 *
 * The numbers of batches are those that they have in the end. A batch that is made before the agent's first
 * connection has a provisional number: if the store has more than the spool (which then lost what it could
 * not write), all of them move up (src/agent/spool/spool.ts). The journal shows that as a jump between two batches
 * of one process, and they are moved here too.
 */
export class AgentJournal {
  readonly host: string
  /**
   * By number; their times are the journal's, monotonic milliseconds. Two, if the first was lost with the
   * process that held it in memory, and the number was given again.
   */
  readonly batches = new Map<number, Batch[]>()
  /** Since `forget`, in order. */
  acknowledgements: Acknowledgement[] = []
  /** The highest number that was ever acknowledged. */
  acknowledged = 0
  /** The number that was acknowledged last: less than the highest after an older backup was restored. */
  latestAck = 0
  /** The number of the newest batch. */
  last = 0
  /**
   * Numbers that the last batch of a killed process may have, if it was killed between the spool and the
   * journal.
   */
  readonly unwritten = new Set<number>()
  /**
   * What the node has, as it said when it was told to be quiet; undefined while it was not, or has not said
   * so yet.
   */
  finalRows: ReadonlyMap<string, string> | undefined
  private provisional: Batch[] = []
  private connected = false

  constructor(host: string) {
    this.host = host
  }

  record(entries: readonly JournalEntry[]): void {
    for (const entry of entries) this.recordEntry(entry)
  }

  /** Whether everything that it made is acknowledged. */
  get complete(): boolean {
    return this.last > 0 && this.latestAck >= this.last
  }

  /** Batches up to this number, and the acknowledgements so far, are done with. */
  discardUpTo(seq: number): void {
    for (const known of this.batches.keys()) if (known <= seq) this.batches.delete(known)
    this.acknowledgements = []
  }

  /** How many changes it made in these batches that are acknowledged. */
  countAcknowledged(from: number, to: number): number {
    let changes = 0
    for (let seq = from; seq <= Math.min(to, this.acknowledged); seq++) {
      const payload = this.batches.get(seq)?.at(-1)?.payload ?? ''
      changes += parsePayload(payload).filter(isRowChange).length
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
