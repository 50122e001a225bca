/** The recording that `demo --recorded` replays: the rows that the fabric's agents sent, step by step. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { BUNDLE_DIR, PACKAGE_ROOT } from '../../../src/base/platform/install-location.ts'
import type { Row } from '../../../src/tables/core/table.ts'
import { isLoopbackOrLinkLocal } from '../../../src/tables/l3/route.ts'

export const RECORDING_FILE = join(PACKAGE_ROOT, 'lab/demo/recorded/fabric.jsonl')
/** The build copies it here, for the npm package. */
const BUILT_FILE = join(BUNDLE_DIR, 'demo-recording.jsonl')

export interface RecordedChange {
  /** Time since the start of the step. */
  readonly afterMs: number
  readonly host: string
  readonly table: string
  readonly key: string
  /** Null for a deletion. */
  readonly row: Row | null
}

export interface RecordedStep {
  readonly title: string
  /** In milliseconds since the Unix epoch. */
  readonly startedAt: number
  readonly changes: readonly RecordedChange[]
}

/** The first step holds the initial state of the network. */
export type Recording = readonly RecordedStep[]

/** Writes a line for each step, followed by one for each of its changes. */
export function formatRecording(recording: Recording): string {
  const lines = recording.flatMap(({ changes, ...step }) => [step, ...changes])
  return lines.map((line) => `${JSON.stringify(line)}\n`).join('')
}

export function readRecording(file = BUILT_FILE): Recording {
  const steps: (RecordedStep & { changes: RecordedChange[] })[] = []
  for (const text of readFileSync(file, 'utf8').trimEnd().split('\n')) {
    const line = JSON.parse(text) as Omit<RecordedStep, 'changes'> | RecordedChange
    if ('title' in line) steps.push({ ...line, changes: [] })
    else steps.at(-1)!.changes.push(line)
  }
  return steps
}

/** Returns those of a machine's addresses that a recorded node has too, apart from those of local scope. */
export function findSharedAddresses(recording: Recording, addresses: readonly string[]): string[] {
  const recorded = recording
    .flatMap(({ changes }) => changes)
    .flatMap(({ table, row }) => (table === 'address' && row ? [String(row.address).split('/')[0]] : []))
  return addresses.filter((address) => recorded.includes(address) && !isLoopbackOrLinkLocal(address))
}
