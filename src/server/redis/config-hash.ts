import { createHash } from 'node:crypto'
import { lstatSync } from 'node:fs'
import { readFileIfExists, readIfRegularFile } from '../../platform/files.ts'

/** Where the units of an installed machine are. */
const UNIT_DIRECTORY = '/usr/lib/systemd/system'
/**
 * The line of a configuration that says of which settings it is. Redis keeps it when it rewrites the file.
 */
const HASH_LINE = /^# settings [0-9a-f]+$/m

/**
 * What tells the settings of two versions of this software from each other.
 * @param template what this version writes for no server in particular
 * @param unit the systemd unit with which it runs on an installed machine; what is said in comments does not
 * count
 */
export function formatConfigHash(template: string, unit: string): string {
  const commands = readFileIfExists(`${UNIT_DIRECTORY}/${unit}`)?.replace(/^#.*\n/gm, '') ?? ''
  const digest = createHash('sha256').update(`${template}\n${commands}`).digest('hex')
  return `# settings ${digest.slice(0, 16)}`
}

/**
 * Whether a configuration was written by another version with other settings; one that is gone says nothing,
 * and one that is no file is to be rewritten.
 */
export function hasConfigDrift(path: string, hashLine: string): boolean {
  if (lstatSync(path, { throwIfNoEntry: false })?.isDirectory()) return true
  const text = readIfRegularFile(path)
  return text !== undefined && HASH_LINE.exec(text)?.[0] !== hashLine
}
