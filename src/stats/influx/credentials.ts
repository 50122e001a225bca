import { randomBytes } from 'node:crypto'
import { replaceFile } from '../../base/platform/files.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { readVersionedFile } from '../../base/platform/versioned-files.ts'

/** The socket of an InfluxDB and the file with its administrator's password. */
export interface InfluxEndpoint {
  readonly socket: string
  readonly passwordFile: string
}

export const toInfluxEndpoint = (paths: InstallPaths): InfluxEndpoint => ({
  socket: paths.influxSocket,
  passwordFile: paths.influxPassword,
})

/** Reads a generated password. Returns undefined if there is none yet. */
export function readInfluxPassword(file: string): string | undefined {
  return /^([0-9a-f]{40})\n$/.exec(readVersionedFile('influx-password', file) ?? '')?.[1]
}

/** Reads the password, generating it first if necessary. Only the file's permissions protect it. */
export function ensureInfluxPassword(file: string): string {
  const existing = readInfluxPassword(file)
  if (existing !== undefined) return existing
  const generated = randomBytes(20).toString('hex')
  replaceFile(file, `${generated}\n`, 0o600)
  return generated
}
