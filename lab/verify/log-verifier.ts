import {
  type Batch,
  batchLineEncoders,
  type ChangeLogEntry,
  getEntryTime,
  parseBatchLine,
  parseStoredRowText,
  splitPayloadLines,
} from '../../src/protocol/core/batch.ts'
import type { AgentJournal } from './agent-journal.ts'
import { StateModel } from './state-model.ts'

/** The verified part of an agent's log and the state at its end. */
export interface VerifiedPrefix {
  readonly seq: number
  readonly model: StateModel
}

export const EMPTY_PREFIX: VerifiedPrefix = { seq: 0, model: new StateModel() }

/** Replays an agent's batches up to a sequence number, assuming that none was lost. */
export function replayPrefix({ batches }: AgentJournal, appliedSeq: number): VerifiedPrefix {
  const model = new StateModel()
  for (let seq = 1; seq <= appliedSeq; seq++) {
    const [batch] = batches.get(seq) ?? []
    if (batch) model.apply(batch.payload)
  }
  return { seq: appliedSeq, model }
}

/** Conditions under which a missing batch is not a violation. */
export interface AllowedLoss {
  /**
   * Monotonic time by which a backup was restored. Older batches that neither the backup nor the agent has
   * become a gap.
   */
  readonly restored?: number
  /**
   * The agent's disk was full: unsent batches may be lost with the process, but must be reported as a gap.
   */
  readonly diskFull: boolean
}

/** Counts are row changes. */
export interface LogVerification {
  readonly base: VerifiedPrefix
  /** Acknowledged but not in the log. */
  readonly lost: number
  readonly duplicated: number
  /** Acknowledged, but in a gap caused by a restore. */
  readonly rolledBack: number
  readonly faults: readonly string[]
  /** The applied batches, in order. */
  readonly steps: readonly AppliedBatch[]
}

/** A batch and the time at which the master applied it, in milliseconds since the epoch. */
export interface AppliedBatch {
  readonly at: number
  readonly payload: string
}

/**
 * Verifies an agent's log entries against a model that applies its journal. Each entry must equal the model's
 * output for that batch. Sequence numbers must be unique and ascending. A missing number must belong to a
 * no-op batch or to an allowed gap.
 * @param appliedSeq the agent's last applied sequence number in the store
 */
export function verifyLog(
  journal: AgentJournal,
  log: readonly ChangeLogEntry[],
  appliedSeq: number,
  base: VerifiedPrefix,
  permitted: AllowedLoss,
): LogVerification {
  const verifier = new LogVerifier(journal, base, permitted)
  for (const entry of log) verifier.entry(entry)
  verifier.skipNoOps(appliedSeq)
  if (appliedSeq < journal.acknowledged && permitted.restored === undefined) {
    verifier.faults.push(
      `${journal.host}: batch ${journal.acknowledged} is acknowledged, but the store has applied only ${appliedSeq}`,
    )
    verifier.countLost(appliedSeq + 1, journal.acknowledged)
  }
  return { ...verifier, base: { seq: verifier.appliedSeq, model: verifier.model } }
}

class LogVerifier {
  lost = 0
  duplicated = 0
  rolledBack = 0
  readonly faults: string[] = []
  readonly steps: AppliedBatch[] = []
  appliedSeq: number
  readonly model: StateModel
  private readonly journal: AgentJournal
  private readonly permitted: AllowedLoss
  private at = 0

  constructor(journal: AgentJournal, base: VerifiedPrefix, permitted: AllowedLoss) {
    this.journal = journal
    this.appliedSeq = base.seq
    this.model = base.model.copy()
    this.permitted = permitted
  }

  entry(entry: ChangeLogEntry): void {
    const { host } = this.journal
    const { prev, seq } = entry
    const lines = splitPayloadLines(entry.text)
    this.at = getEntryTime(entry)
    if (seq <= this.appliedSeq || prev < this.appliedSeq) {
      this.duplicated += lines.length
      this.faults.push(
        `${host}: batch ${seq} (entry ${entry.id}) is duplicated or out of order, after ${this.appliedSeq}`,
      )
      return
    }
    this.skipNoOps(prev)
    const first = parseBatchLine(lines[0]!)
    if (first?.op === 'G') this.gap(first.from, first.to, first.reason)
    else this.batch(entry)
    this.appliedSeq = seq
  }

  /** Sequence numbers up to `to` are absent from the log, so their batches must be no-ops. */
  skipNoOps(to: number): void {
    for (let seq = this.appliedSeq + 1; seq <= to; seq++) {
      const batches = this.journal.batches.get(seq) ?? []
      const noOp = batches.find(({ payload }) => this.model.preview(payload).length === 0)
      if (noOp) this.apply(noOp.payload)
      else if (batches.length > 0 || !this.journal.unwritten.has(seq)) {
        this.faults.push(`${this.journal.host}: batch ${seq} is missing from the log`)
        this.countLost(seq, seq)
      }
    }
    this.appliedSeq = Math.max(this.appliedSeq, to)
  }

  countLost(from: number, to: number): void {
    this.lost += this.journal.countAcknowledged(from, to)
  }

  private batch({ id, seq, prev, text }: ChangeLogEntry): void {
    const { journal, model } = this
    const lines = splitPayloadLines(text)
    const skipped = journal.countAcknowledged(prev + 1, seq - 1)
    if (skipped > 0) {
      this.faults.push(
        `${journal.host}: batch ${seq} follows ${prev}, and batches between them were acknowledged`,
      )
      this.lost += skipped
    }
    const batches = journal.batches.get(seq) ?? []
    const match = batches.find((one) => one.prev === prev && haveSameLines(model.preview(one.payload), lines))
    if (match) {
      this.apply(match.payload)
      return
    }
    if (batches.length === 0 && journal.unwritten.has(seq)) {
      // The agent was killed between spool and journal, so only the store knows this batch.
      this.apply(text)
      return
    }
    const reason = batches[0]
      ? describeDifference(batches[0], prev, model.preview(batches[0].payload), lines)
      : 'it is not in the journal'
    this.faults.push(`${journal.host}: batch ${seq} (entry ${id}) differs from the journal: ${reason}`)
    if (this.isRepeated(text)) this.duplicated += lines.length
    this.apply(text)
  }

  private apply(payload: string): void {
    this.model.apply(payload)
    this.steps.push({ at: this.at, payload })
  }

  private gap(from: number, to: number, reason: string): void {
    const { journal, permitted } = this
    const acknowledged = journal.countAcknowledged(from, to)
    const restored = (journal.batches.get(to)?.[0]?.time ?? 0) <= (permitted.restored ?? -1)
    if (acknowledged > 0 && restored) this.rolledBack += acknowledged
    else if (acknowledged > 0) {
      this.lost += acknowledged
      this.faults.push(`${journal.host}: the gap ${from}-${to} (${reason}) has acknowledged changes`)
    } else if (!permitted.diskFull && !restored) {
      this.faults.push(`${journal.host}: unexplained gap ${from}-${to} (${reason})`)
    }
    this.apply(batchLineEncoders.gap(from, to, reason))
  }

  /** True if the journal has this payload under another sequence number. */
  private isRepeated(text: string): boolean {
    return [...this.journal.batches.values()].some((batches) =>
      batches.some(({ payload }) => payload === text),
    )
  }
}

/** Ignores order: the end of a full sync deletes rows in Redis's hash order. */
function haveSameLines(some: readonly string[], others: readonly string[]): boolean {
  return some.length === others.length && [...some].sort().join('\n') === [...others].sort().join('\n')
}

function describeDifference(
  batches: Batch,
  prev: number,
  expected: readonly string[],
  lines: readonly string[],
): string {
  if (batches.prev !== prev) return `it follows ${prev} in the log and ${batches.prev} at the agent`
  const mismatch =
    lines.find((line) => !expected.includes(line)) ?? expected.find((line) => !lines.includes(line))
  return `${lines.length} lines instead of ${expected.length}, first difference: ${mismatch?.slice(0, 120)}`
}

/**
 * Compares the stored rows with the model and with the node's actual rows.
 * @param state the agent's stored rows by "<table>\t<key>"
 */
export function verifyState(
  journal: AgentJournal,
  { base }: LogVerification,
  state: ReadonlyMap<string, string>,
): string[] {
  const stored = new Map([...state].map(([key, row]) => [key, parseStoredRowText(row).row]))
  const differing = (other: ReadonlyMap<string, string>) =>
    [...new Set([...stored.keys(), ...other.keys()])].filter((key) => stored.get(key) !== other.get(key))
  const violations: string[] = []
  const byModel = differing(base.model.rows)
  if (byModel.length > 0)
    violations.push(`${journal.host}: ${byModel.length} rows differ from a replay of the log`)
  const byNode = journal.finalRows ? differing(journal.finalRows) : []
  if (byNode.length > 0)
    violations.push(
      `${journal.host}: ${byNode.length} rows differ from the node, e.g. ${byNode[0]!.replace('\t', ' ')}`,
    )
  return violations
}
