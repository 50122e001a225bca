/** The on-disk format of the append-only file (AOF), as Redis 7, Redis 8 and Valkey write it. */
import { execFile } from 'node:child_process'
import { closeSync, fstatSync, lstatSync, read, readSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { attempt, succeeds } from '../../base/attempt.ts'
import { openUntrustedFile } from '../../base/platform/files.ts'
import { findEngineProgram } from '../../base/platform/store-engine.ts'

export const AOF_DIRECTORY = 'appendonlydir'
export const AOF_MANIFEST = 'appendonly.aof.manifest'
const HEADER_BYTES = 6
const MAX_MANIFEST_BYTES = 2 ** 20
const MAX_CHECKER_OUTPUT_BYTES = 2 ** 24
const CHUNK_BYTES = 2 ** 20

export const isIncrement = (name: string): boolean => /^appendonly\.aof\.\d+\.incr\.aof$/.test(name)
export const formatIncrementName = (sequence: number): string => `appendonly.aof.${sequence}.incr.aof`
/** Returns the number in the name of a base or an increment, which Redis never reuses. */
export const parseSequence = (name: string): number => Number(/\.(\d+)\./.exec(name)?.[1] ?? 0)

export function formatAofManifest(files: readonly string[]): string {
  const toLine = (name: string) =>
    `file ${name} seq ${parseSequence(name) || 1} type ${isIncrement(name) ? 'i' : 'b'}\n`
  return files.map(toLine).join('')
}

/**
 * Returns the files of a manifest in load order: the base, then the increments. A line is a list of keys and
 * values, such as `file appendonly.aof.2.incr.aof seq 2 type i startoffset 0`; Redis itself ignores unknown
 * keys. Any other line throws, because skipping it would leave a file out of a backup.
 */
export function parseAofManifest(manifest: string): string[] {
  const files = { b: [] as string[], i: [] as string[], h: [] as string[] }
  for (const line of manifest.split('\n')) {
    if (line === '' || line.startsWith('#')) continue
    const words = line.trim().split(/\s+/)
    const values = new Map(words.flatMap((word, i) => (i % 2 === 0 ? [[word, words[i + 1]] as const] : [])))
    const name = values.get('file') ?? ''
    const sequence = values.get('seq') ?? ''
    const type = values.get('type')
    const isWellFormed = words.length % 2 === 0 && /^\w[\w.-]*$/.test(name) && /^\d+$/.test(sequence)
    if (!isWellFormed || (type !== 'b' && type !== 'i' && type !== 'h'))
      throw new Error(`${AOF_MANIFEST} has an unrecognized line: ${JSON.stringify(line.slice(0, 200))}`)
    files[type].push(name)
  }
  // Files of type h (history) are superseded by the base and about to be deleted.
  return [...files.b, ...files.i]
}

/** How an AOF file starts: with an RDB snapshot in Redis' or Valkey's format, or with a command. */
export type AofEncoding = 'redis-rdb' | 'valkey-rdb' | 'commands'

/** Returns undefined for an empty file and for a file that is not an AOF. */
export function readAofEncoding(path: string): AofEncoding | undefined {
  const header = readStart(path, HEADER_BYTES)
  if (header.startsWith('REDIS')) return 'redis-rdb'
  if (header.startsWith('VALKEY')) return 'valkey-rdb'
  return /^\*\d/.test(header) ? 'commands' : undefined
}

/** Auxiliary fields precede the data of an RDB. Their names and values are short strings or integers. */
const RDB_AUX_OPCODE = 0xfa
const RDB_END_OPCODE = 0xff
const RDB_INTEGER_PREFIX = 0xc0
const RDB_SIGNATURE_BYTES = 9
const RDB_HEADER_BYTES = 512

/**
 * Returns the time of the snapshot in a base, in epoch milliseconds, or undefined if it holds no data. A
 * copy changes the time of a file, so that is used only if the content has none.
 */
export function readSnapshotTime(path: string): number | undefined {
  const header = Buffer.from(readStart(path, RDB_HEADER_BYTES), 'latin1')
  const fields = new Map<string, string>()
  let at = RDB_SIGNATURE_BYTES
  const parseWord = () => {
    const prefix = header.readUInt8(at++)
    const isInteger = prefix >= RDB_INTEGER_PREFIX
    const bytes = isInteger ? 2 ** (prefix - RDB_INTEGER_PREFIX) : prefix
    at += bytes
    return isInteger ? `${header.readIntLE(at - bytes, bytes)}` : header.toString('latin1', at - bytes, at)
  }
  succeeds(() => {
    while (header[at] === RDB_AUX_OPCODE) {
      at++
      fields.set(parseWord(), parseWord())
    }
  })
  if (header[at] === RDB_END_OPCODE) return undefined
  return 1000 * Number(fields.get('ctime')) || Math.floor(lstatSync(path).mtimeMs)
}

export const readAofManifest = (directory: string): string =>
  readStart(join(directory, AOF_MANIFEST), MAX_MANIFEST_BYTES)

/** These errors say nothing about a file: the reader lacks a permission or a resource. */
const READER_ERROR_CODES: readonly unknown[] = ['EACCES', 'EPERM', 'EMFILE', 'ENFILE', 'ENOMEM']

/** Returns undefined if a file is missing or damaged, and throws if it may be intact. */
export function readUnlessDamaged<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (error) {
    if (READER_ERROR_CODES.includes((error as NodeJS.ErrnoException).code)) throw error
    return undefined
  }
}

/** Root reads these files in a directory of the service user, so it follows no link and reads little. */
function readStart(path: string, maxBytes: number): string {
  const file = openUntrustedFile(path, true)
  try {
    const buffer = Buffer.allocUnsafe(Math.min(maxBytes, fstatSync(file).size))
    return buffer.toString('latin1', 0, readSync(file, buffer))
  } finally {
    closeSync(file)
  }
}

const readAt = promisify(read)

/** Yields the bytes of an open file between two offsets. */
export async function* readChunks(
  file: number,
  startOffset = 0,
  endOffset = Number.POSITIVE_INFINITY,
): AsyncGenerator<Buffer> {
  for (let offset = startOffset; offset < endOffset; ) {
    const buffer = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, endOffset - offset))
    const { bytesRead } = await readAt(file, buffer, 0, buffer.length, offset)
    if (bytesRead === 0) return
    offset += bytesRead
    yield buffer.subarray(0, bytesRead)
  }
}

/** Returns false for a file that cannot be opened: reporting that is the checker's job. */
export function isValkeyRdb(path: string): boolean {
  return attempt(() => readAofEncoding(path) === 'valkey-rdb', false)
}

/**
 * Runs the engine's own checker on an AOF file or a manifest. Valkey 9's redis-check-aof rejects every RDB
 * that Valkey 9 writes, so redis-check-rdb checks those; it does not read commands that follow the RDB.
 * @param runAs the command prefix that drops root
 * @returns `newer-format` if a later version or the other engine wrote the file, and `unknown` if the checker
 *   could not be run, could not open a file, or was killed
 */
export function checkAofFile(
  path: string,
  runAs: readonly string[],
): Promise<'valid' | 'corrupt' | 'newer-format' | 'unknown'> {
  const isValkey = isValkeyRdb(path)
  const checker = findEngineProgram(isValkey ? 'check-rdb' : 'check-aof')
  const [command = '', ...args] = [...runAs, checker, path]
  return new Promise((resolve) => {
    execFile(command, args, { maxBuffer: MAX_CHECKER_OUTPUT_BYTES }, (error, output, errorOutput) => {
      // Valkey's checker succeeds on a format that it recognizes but its server refuses to load.
      const isNewer =
        /Can't handle RDB format version|(Foreign|Future) RDB version/.test(output) ||
        (isValkey && /Wrong signature/.test(output))
      // The checker opens files for writing, and fails in the same way if it may not.
      const isDenied = /Permission denied|Operation not permitted|Read-only file system/.test(
        output + errorOutput,
      )
      if (isNewer) resolve('newer-format')
      else if (error) resolve(error.code === 1 && !isDenied ? 'corrupt' : 'unknown')
      else resolve('valid')
    })
  })
}
