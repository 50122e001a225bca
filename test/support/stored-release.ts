import { execFileSync } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'

const STORED = join(import.meta.dirname, '../fixtures/stored')

export const RECORDED_VERSIONS = readdirSync(STORED).filter((name) => /^\d/.test(name))

/** Reads what lab/stored/record.ts noted about a release. */
export const readRecording = (version: string) =>
  JSON.parse(gunzipSync(readFileSync(join(STORED, version, 'answers.json.gz'))).toString())

export function unpackRecording(version: string, part: 'backup' | 'server', directory: string): void {
  mkdirSync(directory, { recursive: true })
  const archive = join(STORED, version, `${part}.tar.gz`)
  execFileSync('tar', ['--extract', '--no-same-owner', '--file', archive, '--directory', directory])
}
