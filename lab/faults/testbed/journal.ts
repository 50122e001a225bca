import { closeSync, fstatSync, openSync, readSync, writeSync } from 'node:fs'
import type { Batch } from '../../../src/protocol/core/batch.ts'
import { type JournalEntry, monotonicMs } from '../../verify/agent-journal.ts'

/*
 * An agent's journal has one tab-separated line per event. Times are milliseconds of the monotonic clock,
 * which all processes share and no fault changes.
 *
 * | line | meaning |
 * |---|---|
 * | `start time life` | an agent process started |
 * | `made time prev seq payload` | a batch was spooled; the payload is a JSON string |
 * | `ok time seq ip` | this server acknowledged all batches up to `seq` |
 * | `holds time rows` | the node's rows while paused, as a JSON object |
 *
 * Each line is written before the agent continues. No fsync is needed, because the file survives kill -9.
 */

export class JournalWriter {
  private readonly file: number
  private acknowledged = -1
  private from = ''

  constructor(path: string) {
    this.file = openSync(path, 'a')
  }

  start(life: number): void {
    this.line('start', life)
  }

  spooled({ prev, seq, payload }: Pick<Batch, 'prev' | 'seq' | 'payload'>): void {
    this.line('made', prev, seq, JSON.stringify(payload))
  }

  acknowledgedBy(seq: number, ip: string): void {
    // Each connection starts with the last applied sequence number, which is new only from another server.
    if (seq === this.acknowledged && ip === this.from) return
    this.acknowledged = seq
    this.from = ip
    this.line('ok', seq, ip)
  }

  holds(rows: ReadonlyMap<string, string>): void {
    this.line('holds', JSON.stringify(Object.fromEntries(rows)))
  }

  private line(what: JournalEntry['what'], ...fields: readonly (string | number)[]): void {
    writeSync(this.file, `${[what, monotonicMs(), ...fields].join('\t')}\n`)
  }
}

/** Tails a journal. */
export class JournalReader {
  private readonly path: string
  private offset = 0
  private partial = Buffer.alloc(0)

  constructor(path: string) {
    this.path = path
  }

  /** Returns the complete lines written since the last call. */
  readNew(): JournalEntry[] {
    let file: number
    try {
      file = openSync(this.path, 'r')
    } catch {
      // The agent has not started yet.
      return []
    }
    try {
      const bytes = Buffer.alloc(Math.max(0, fstatSync(file).size - this.offset))
      const read = readSync(file, bytes, 0, bytes.length, this.offset)
      this.offset += read
      const text = Buffer.concat([this.partial, bytes.subarray(0, read)])
      const end = text.lastIndexOf(10) + 1
      this.partial = text.subarray(end)
      return text.toString('utf8', 0, end).split('\n').slice(0, -1).map(parseEntry)
    } finally {
      closeSync(file)
    }
  }
}

function parseEntry(line: string): JournalEntry {
  const [what, at, first = '', second = '', third = ''] = line.split('\t')
  const time = Number(at)
  switch (what) {
    case 'start':
      return { what, time, life: Number(first) }
    case 'made':
      return { what, time, prev: Number(first), seq: Number(second), payload: JSON.parse(third) }
    case 'ok':
      return { what, time, seq: Number(first), ip: second }
    case 'holds':
      return { what, time, rows: JSON.parse(first) }
    default:
      throw new Error(`invalid journal line: ${line.slice(0, 80)}`)
  }
}
