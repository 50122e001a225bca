import { readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Trial } from '../random/recording.ts'

export const RECORDING_SUFFIX = '.lab.json'

/** All that one lab did. It can be scored again without the lab. */
export interface LabRecording {
  readonly name: string
  /** Why the lab does not count. */
  readonly problem?: string
  /** Lines that FRR rejected, scripts that failed, and faults that could not be recorded. */
  readonly notes: readonly string[]
  /** The lab's own pings that behaved as stated. */
  readonly statedPingCount: number
  /** One for each fault. */
  readonly trials: readonly Trial[]
}

export const toRecordingPath = (out: string, name: string): string => join(out, `${name}${RECORDING_SUFFIX}`)

/** A run may be scored while it goes on, so the file appears whole. */
export function writeRecording(out: string, recording: LabRecording): void {
  const path = toRecordingPath(out, recording.name)
  writeFileSync(`${path}.part`, JSON.stringify(recording))
  renameSync(`${path}.part`, path)
}

export const readRecording = (path: string): LabRecording =>
  JSON.parse(readFileSync(path, 'utf8')) as LabRecording
