/**
 * The batch, its lines, and what the store keeps of it: written and read here only (docs/architecture.md,
 * "The batch"). The store's side of it is store/lua/batch.lua.
 */

import { parseEntryTime } from './entry-id.ts'

/** A numbered batch. */
export interface Batch {
  /** The number it follows. */
  readonly prev: number
  readonly seq: number
  /** When the agent made it, ms since the epoch by its clock. */
  readonly time: number
  /** Its lines, joined by line feeds. */
  readonly payload: string
}

/** What one line says. Rows are JSON texts; who needs one as a value has to bear that it is none. */
export type BatchLine =
  | PerOp<'P' | 'S' | 'A', { readonly table: string; readonly key: string; readonly row: string }>
  | PerOp<'D', { readonly table: string; readonly key: string }>
  | PerOp<'B' | 'E', { readonly table: string }>
  /** By the servers: the host was decommissioned, and nothing of it is so any more. */
  | PerOp<'X', { readonly reason: string }>
  | PerOp<'G', { readonly from: number; readonly to: number; readonly reason: string }>

/** One type an operation, so that asking for one of them tells what it has. */
type PerOp<Op, Rest> = Op extends string ? { readonly op: Op } & Rest : never

/** Bytes of a key that the store takes. */
export const MAX_KEY_BYTES = 1024
/**
 * Bounds of a batch that an agent makes; the store takes twice as many lines, and 1 MiB. A longer line goes
 * alone.
 */
const MAX_LINES = 500
const MAX_BYTES = 256 * 1024

const SAMPLES_TABLE = 'interface-stats'

/** The line of each kind of change. Tables, keys, rows and reasons have neither tabs nor line ends. */
export const batchLines = {
  /** This row is now so. */
  put: (table: string, key: string, row: string) => `P\t${table}\t${key}\t${row}`,
  /** This row is gone. */
  delete: (table: string, key: string) => `D\t${table}\t${key}`,
  /** A full reading of the table begins. */
  beginSync: (table: string) => `B\t${table}`,
  /** A row of the full reading. */
  syncRow: (table: string, key: string, row: string) => `S\t${table}\t${key}\t${row}`,
  /** The full reading ends. */
  endSync: (table: string) => `E\t${table}`,
  /** The counters of an interface that are not 0, as JSON. */
  sample: (name: string, counters: string) => `A\t${SAMPLES_TABLE}\t${name}\t${counters}`,
  /** Batches from..to are lost. */
  gap: (from: number, to: number, reason: string) => `G\t${from}\t${to}\t${reason}`,
}

/** The batch that stands for the lost batches from..to; `time` is when they were lost, ms since the epoch. */
export function createGapBatch(from: number, to: number, time: number, reason: string): Batch {
  return { prev: from - 1, seq: to, time, payload: batchLines.gap(from, to, reason) }
}

/** What a line says; undefined if it is none. */
export function parseBatchLine(text: string): BatchLine | undefined {
  const [op, first, second, third] = text.split('\t')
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

/** The lines of a payload or of a log entry, one a change. */
export function splitPayload(payload: string): string[] {
  return payload.split('\n')
}

/** What a payload says, in its order; lines that are none are left out. */
export function parsePayload(payload: string): BatchLine[] {
  return splitPayload(payload).flatMap((text) => parseBatchLine(text) ?? [])
}

/**
 * Whether the line is of a row: beginnings and ends of readings change nothing by themselves, nor do gaps and
 * samples.
 */
export function isRowChange(change: BatchLine): change is Extract<BatchLine, { key: string }> {
  return change.op === 'P' || change.op === 'D' || change.op === 'S'
}

/** Gathers lines into payloads within the bounds of a batch. */
export class PayloadBuilder {
  private readonly payloads: string[] = []
  private lines: string[] = []
  private bytes = 0

  add(text: string): void {
    const bytes = Buffer.byteLength(text) + 1
    if (this.lines.length >= MAX_LINES || (this.lines.length > 0 && this.bytes + bytes > MAX_BYTES))
      this.flush()
    this.lines.push(text)
    this.bytes += bytes
  }

  /** The payloads in their order; none if there were no lines. */
  finish(): string[] {
    this.flush()
    return this.payloads
  }

  private flush(): void {
    if (this.lines.length > 0) this.payloads.push(this.lines.join('\n'))
    this.lines = []
    this.bytes = 0
  }
}

/** One entry of the log: what one batch of one host changed, or what the servers saw themselves. */
export interface LogEntry {
  /** "<milliseconds>-<n>" */
  readonly id: string
  readonly host: string
  readonly prev: number
  /**
   * 0: no batch of an agent, but what the servers saw themselves; anybody on the network can send what agents
   * send.
   */
  readonly seq: number
  /** When the agent saw these changes, by the master's clock; ms since the epoch. */
  readonly changed: number
  /** The lines of its changes, as one text. */
  readonly text: string
  /** Whether the agent had sent the batch before, and seen no answer. */
  readonly resent: boolean
  /** For each line the row before as JSON, '' for none; empty if no line has one. */
  readonly before: readonly string[]
}

/** An entry of the log as Redis answers it: names and values in turns. */
export type RawStreamEntry = readonly [id: string, fields: readonly string[]]

export function parseLogEntry([id, fields]: RawStreamEntry): LogEntry {
  const values = new Map<string, string>()
  for (let i = 0; i + 1 < fields.length; i += 2) values.set(fields[i]!, fields[i + 1]!)
  return {
    id,
    host: values.get('h') ?? '',
    prev: Number(values.get('p') ?? 0),
    seq: Number(values.get('q') ?? 0),
    // Masters of before have not written down the corrected time.
    changed: Math.min(
      Number(values.get('c') ?? values.get('t') ?? Number.POSITIVE_INFINITY),
      parseEntryTime(id),
    ),
    text: values.get('d') ?? '',
    resent: values.get('r') === '1',
    before: values.get('o')?.split('\n') ?? [],
  }
}

/** A row as it is stored. Times are ms since the epoch, by the master's clock. */
export interface StoredRowText {
  /** When the master took it. */
  readonly taken: number
  /** When the agent saw the change. */
  readonly changed: number
  /** As the agent sent it; what it is, nobody has looked at. */
  readonly row: string
}

/** A stored row from "<taken> <changed> <row>". */
export function parseStoredRowText(text: string): StoredRowText {
  const first = text.indexOf(' ')
  const second = text.indexOf(' ', first + 1)
  return {
    taken: Number(text.slice(0, first)),
    changed: Number(text.slice(first + 1, second)),
    row: text.slice(second + 1),
  }
}
