import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import type { RowSink } from '../../../src/agent/pipeline-interfaces.ts'
import type { SpoolOptions } from '../../../src/agent/spool/spool.ts'
import { Spool } from '../../../src/agent/spool/spool.ts'
import type { Logger } from '../../../src/base/platform/log.ts'
import type { LinuxTableDefinition } from '../../../src/collect/linux/core/linux-table.ts'
import type { Batch } from '../../../src/protocol/core/batch.ts'

/** Creates a temporary directory that is removed after the test. */
export function createTempDir(): string {
  const directory = mkdtempSync(join(tmpdir(), 'agent-'))
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
  return directory
}

/** A log that records its lines as `WARNING: message`. */
export function recordingLog(): Logger & { readonly lines: string[] } {
  const lines: string[] = []
  const createWriter = (level: string) => (message: string) => void lines.push(`${level}: ${message}`)
  return {
    lines,
    debug: () => {},
    info: createWriter('INFO'),
    warning: createWriter('WARNING'),
    error: createWriter('ERROR'),
  }
}

export const LARGE_SPOOL: SpoolOptions = { capBytes: 64 << 20 }

export function openSpool(
  directory: string,
  options: SpoolOptions = LARGE_SPOOL,
  log = recordingLog(),
): Spool {
  const spool = Spool.open(directory, options, log)
  onTestFinished(() => spool.close())
  return spool
}

/** Applies batches as the store does: only one that follows the last applied batch is accepted. */
export class FakeStore {
  appliedSeq = 0
  readonly applied: Batch[] = []

  /** Applies everything in the spool. Throws if the spool breaks the sequence. */
  drain(spool: Spool): void {
    for (let batches = this.next(spool); batches.length > 0; batches = this.next(spool)) {
      for (const batch of batches) this.apply(batch)
    }
  }

  apply(batch: Batch): void {
    if (batch.prev !== this.appliedSeq)
      throw new Error(
        `batch ${batch.seq} follows ${batch.prev}, but the last applied batch is ${this.appliedSeq}`,
      )
    this.appliedSeq = batch.seq
    this.applied.push(batch)
  }

  get payloads(): string[] {
    return this.applied.map((batch) => batch.payload)
  }

  private next(spool: Spool): readonly Batch[] {
    return spool.after(this.appliedSeq, 7, 1 << 20)
  }
}

/** A sink that ignores everything except the given methods. An unexpected incremental table throws. */
export function createRowSink(methods: Partial<RowSink> = {}): RowSink {
  return {
    onRows: () => {},
    beginSnapshot: ({ name }) => {
      throw new Error(`${name} is not expected to be incremental`)
    },
    update: () => {},
    onHealthChange: () => {},
    ...methods,
  }
}

/** A table that parses one `name number` pair per line of a program's output. */
export function sampleTable(
  name: string,
  argv: readonly string[],
  triggers: readonly string[] = [],
): LinuxTableDefinition {
  return {
    name,
    sources: [{ kind: 'exec', argv, triggers }],
    fields: ['name', 'size'],
    keys: ['name'],
    parse: ([text]) =>
      (text ?? '')
        .split('\n')
        .filter((line) => line !== '')
        .map((line) => {
          const [word = '', size] = line.split(' ')
          if (size === undefined) throw new Error(`${name}: '${line}' is not a name and a size`)
          return { name: word, size: Number(size) }
        }),
    shows: [],
  }
}
