import { closeSync, openSync, readFileSync, readSync } from 'node:fs'
import { resolve } from 'node:path'
import { listDirectory } from '../../base/platform/files.ts'

const SYSCTL_DIR = '/proc/sys'
const buffer = Buffer.alloc(256)

/**
 * Prints `<path> = <value>` for each of these sysctls that exists. A `*` stands for every interface. Reading
 * them here costs a fraction of starting `sysctl`.
 */
export function readSysctls(patterns: readonly string[]): string {
  const listings = new Map<string, string[]>()
  const expand = (pattern: string): string[] => {
    const [directory = '', file] = pattern.split('/*/')
    if (file === undefined) return [pattern]
    if (!listings.has(directory)) listings.set(directory, listDirectory(resolve(SYSCTL_DIR, directory)))
    return listings.get(directory)!.map((name) => `${directory}/${name}/${file}`)
  }
  let text = ''
  for (const path of patterns.flatMap(expand)) {
    const value = readShortFile(resolve(SYSCTL_DIR, path))
    if (value !== undefined) text += `${path} = ${value}\n`
  }
  return text
}

/** Prints each of these files that can be read, after the line `# <path>`. */
export function readProcFiles(paths: readonly string[] = []): string {
  const read = (path: string): string => {
    try {
      return `# ${path}\n${readFileSync(path, 'utf8')}`
    } catch {
      return ''
    }
  }
  return paths.map(read).join('')
}

/** Returns the start of a file, or undefined if it is unreadable, like that of an interface that has gone. */
export function readShortFile(path: string): string | undefined {
  let fd: number | undefined
  try {
    fd = openSync(path, 'r')
    return buffer.toString('utf8', 0, readSync(fd, buffer)).trim()
  } catch {
    return undefined
  } finally {
    if (fd !== undefined) closeSync(fd)
  }
}
