import { randomBytes } from 'node:crypto'
import { replaceFile } from '../../platform/files.ts'
import type { Paths } from '../../platform/paths.ts'
import { readVersionedFile } from '../../platform/versioned-files.ts'

/** Where an InfluxDB is asked, and with which password as its administrator. */
export interface InfluxEndpoint {
  readonly socket: string
  readonly passwordFile: string
}

export const toInfluxEndpoint = (paths: Paths): InfluxEndpoint => ({
  socket: paths.influxSocket,
  passwordFile: paths.influxPassword,
})

/** A password that was made by chance; undefined as long as there is none. */
export function readInfluxPassword(file: string): string | undefined {
  return /^([0-9a-f]{40})\n$/.exec(readVersionedFile('influx-password', file) ?? '')?.[1]
}

/** The same; it is made now if there is none. Whoever may read the file may use it. */
export function ensureInfluxPassword(file: string): string {
  const existing = readInfluxPassword(file)
  if (existing !== undefined) return existing
  const generated = randomBytes(20).toString('hex')
  replaceFile(file, `${generated}\n`, 0o600)
  return generated
}
