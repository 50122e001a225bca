/**
 * The only TypeScript encoder and decoder of batches, log entries and stored rows (see
 * src/store/lua/README.md). The store's side is store/lua/batch.lua.
 */

import { parseEntryTime } from './entry-id.ts'

export interface Batch {
  /** The sequence number that this batch follows. */
  readonly prev: number
  readonly seq: number
  /** The creation time, in epoch milliseconds by the agent's clock. */
  readonly time: number
  /** The batch lines, joined by newlines. */
  readonly payload: string
}

/** A parsed batch line. `row` is unvalidated text and may not be valid JSON. */
export type BatchLine =
  | PerOp<'P' | 'S' | 'A', { readonly table: string; readonly key: string; readonly row: string }>
  | PerOp<'D', { readonly table: string; readonly key: string }>
  | PerOp<'B' | 'E', { readonly table: string }>
  /** Written by the servers when a host is decommissioned; all of its rows are deleted. */
  | PerOp<'X', { readonly reason: string }>
  | PerOp<'G', { readonly from: number; readonly to: number; readonly reason: string }>

/** Distributes over the operations, so that checking `op` narrows the type. */
type PerOp<Op, Rest> = Op extends string ? { readonly op: Op } & Rest : never

/** The longest row key that the store accepts. */
export const MAX_ROW_KEY_BYTES = 1024
/** The largest payload that the store accepts. */
export const MAX_BATCH_PAYLOAD_BYTES = 1024 * 1024
/**
 * Limits of a batch that an agent builds. The store accepts twice as many lines, and 1 MiB. A longer line
 * gets its own batch.
 */
const MAX_LINES = 500
const MAX_BYTES = 256 * 1024

const SAMPLES_TABLE = 'interface-stats'

/** Encodes each type of batch line. Arguments must not contain tabs or newlines. */
export const batchLineEncoders = {
  /** Inserts or replaces a row. */
  put: (table: string, key: string, row: string) => `P\t${table}\t${key}\t${row}`,
  delete: (table: string, key: string) => `D\t${table}\t${key}`,
  /** Starts a full sync of a table. */
  beginSync: (table: string) => `B\t${table}`,
  /** Sends one row of a full sync. */
  syncRow: (table: string, key: string, row: string) => `S\t${table}\t${key}\t${row}`,
  /** Ends a full sync. The store deletes the rows that it did not include. */
  endSync: (table: string) => `E\t${table}`,
  /** Sends the nonzero counters of an interface, as JSON. */
  sample: (name: string, counters: string) => `A\t${SAMPLES_TABLE}\t${name}\t${counters}`,
  /** Declares that batches `from` through `to` were lost. */
  gap: (from: number, to: number, reason: string) => `G\t${from}\t${to}\t${reason}`,
}

/** Creates the batch that stands in for batches lost at `time`, in epoch milliseconds. */
export function createGapBatch(from: number, to: number, time: number, reason: string): Batch {
  return { prev: from - 1, seq: to, time, payload: batchLineEncoders.gap(from, to, reason) }
}

/** Returns undefined for a malformed line. */
export function parseBatchLine(text: string): BatchLine | undefined {
  const [op, first, second, third] = splitFields(text)
  switch (op) {
    case 'P':
    case 'S':
    case 'A':
      if (!first || !second || third === undefined) return undefined
      return { op, table: first, key: second, row: third }
    case 'D':
      return first && second ? { op, table: first, key: second } : undefined
    case 'B':
    case 'E':
      return first ? { op, table: first } : undefined
    case 'X':
      return { op, reason: first ?? '' }
    case 'G':
      return { op, from: Number(first), to: Number(second), reason: third ?? '' }
    default:
      return undefined
  }
}

/** Returns the first four fields. Faster than `split`, and a history query can read millions of lines. */
function splitFields(text: string): string[] {
  const fields: string[] = []
  for (let start = 0; fields.length < 4; ) {
    const end = text.indexOf('\t', start)
    fields.push(end < 0 ? text.slice(start) : text.slice(start, end))
    if (end < 0) break
    start = end + 1
  }
  return fields
}

/** Splits a payload or a log entry into lines. */
export function splitPayloadLines(payload: string): string[] {
  return payload.split('\n')
}

/** Parses a payload in order, skipping malformed lines. */
export function parseBatchPayload(payload: string): BatchLine[] {
  return splitPayloadLines(payload)
    .map(parseBatchLine)
    .filter((line) => line !== undefined)
}

/** True for lines that carry a row, unlike sync boundaries, gaps and samples. */
export function isRowChange(change: BatchLine): change is Extract<BatchLine, { key: string }> {
  return change.op === 'P' || change.op === 'D' || change.op === 'S'
}

/** Splits a sequence of lines into payloads that fit the batch limits. */
export class BatchPayloadBuilder {
  private readonly payloads: string[] = []
  private lines: string[] = []

  add(text: string): void {
    if (this.lines.push(text) === MAX_LINES) this.flush()
  }

  /** Returns the payloads in order, or none if no lines were added. */
  finish(): string[] {
    this.flush()
    return this.payloads
  }

  private flush(): void {
    if (this.lines.length > 0) this.addPayloads(this.lines)
    this.lines = []
  }

  /** Measures whole payloads, because measuring a line would copy it, and few payloads are too large. */
  private addPayloads(lines: readonly string[]): void {
    const payload = lines.join('\n')
    if (lines.length === 1 || Buffer.byteLength(payload) < MAX_BYTES) {
      this.payloads.push(payload)
      return
    }
    let start = 0
    let bytes = 0
    for (const [i, line] of lines.entries()) {
      const lineBytes = Buffer.byteLength(line) + 1
      if (i > start && bytes + lineBytes > MAX_BYTES) {
        this.payloads.push(lines.slice(start, i).join('\n'))
        start = i
        bytes = 0
      }
      bytes += lineBytes
    }
    this.payloads.push(lines.slice(start).join('\n'))
  }
}

/** A change log entry: the changes from one batch, or an observation by the servers. */
export interface ChangeLogEntry {
  /** "<milliseconds>-<n>" */
  readonly id: string
  /** The master's clock when it wrote the entry. Masters before 0.4.0 do not log it. Use `getEntryTime`. */
  readonly clockTime?: number | undefined
  readonly host: string
  readonly prev: number
  /** 0 for an entry that the servers wrote. Only those are trusted, since any client can send a batch. */
  readonly seq: number
  /** The time when the agent saw the changes, in epoch milliseconds by the master's clock. */
  readonly changed: number
  /** The batch lines, joined by newlines. */
  readonly text: string
  /** True if the agent had sent the batch before without getting a reply. */
  readonly resent: boolean
  /** The previous row for each line as JSON, or '' for none. Empty if no line has a previous row. */
  readonly before: readonly string[]
}

/** A stream entry as Redis returns it, with alternating field names and values. */
export type RawStreamEntry = readonly [id: string, fields: readonly string[]]

/** The clock is read before the ID is assigned, and a batch takes up to this long. */
const MAX_WRITE_DELAY_MS = 1000

/** Returns when an entry was written, in epoch milliseconds. As a rule that is the time in its ID. */
export function getEntryTime({ id, clockTime }: Pick<ChangeLogEntry, 'id' | 'clockTime'>): number {
  const idTime = parseEntryTime(id)
  return clockTime !== undefined && idTime - clockTime > MAX_WRITE_DELAY_MS ? clockTime : idTime
}

export function parseLogEntry([id, fields]: RawStreamEntry): ChangeLogEntry {
  const values = new Map<string, string>()
  for (let i = 0; i + 1 < fields.length; i += 2) values.set(fields[i]!, fields[i + 1]!)
  const clockTime = values.has('a') ? Number(values.get('a')) : undefined
  return {
    id,
    clockTime,
    host: values.get('h') ?? '',
    prev: Number(values.get('p') ?? 0),
    seq: Number(values.get('q') ?? 0),
    // Older masters did not record the skew-corrected time `c`.
    changed: Math.min(
      Number(values.get('c') ?? values.get('t') ?? Number.POSITIVE_INFINITY),
      getEntryTime({ id, clockTime }),
    ),
    text: values.get('d') ?? '',
    resent: values.get('r') === '1',
    before: values.get('o')?.split('\n') ?? [],
  }
}

/** A stored row with its timestamps, in epoch milliseconds by the master's clock. */
export interface StoredRowText {
  /** The time when the master accepted the row. */
  readonly taken: number
  /** The time when the agent saw the change. */
  readonly changed: number
  /** The unvalidated text that the agent sent. */
  readonly row: string
}

/** Parses "<taken> <changed> <row>". */
export function parseStoredRowText(text: string): StoredRowText {
  const first = text.indexOf(' ')
  const second = text.indexOf(' ', first + 1)
  const times = text.slice(0, second)
  // The rows of a table mostly arrived together, and parsing a time costs more than all the rest.
  if (times !== lastTimes.text)
    lastTimes = {
      text: times,
      taken: Number(text.slice(0, first)),
      changed: Number(text.slice(first + 1, second)),
    }
  return { taken: lastTimes.taken, changed: lastTimes.changed, row: text.slice(second + 1) }
}

let lastTimes = { text: '', taken: 0, changed: 0 }
