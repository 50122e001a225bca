import {
  closeSync,
  createReadStream,
  createWriteStream,
  existsSync,
  fstatSync,
  readdirSync,
  readSync,
} from 'node:fs'
import { rm, truncate } from 'node:fs/promises'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { attempt } from '../../base/attempt.ts'
import { commitTempFile, openUntrustedFile, replaceFile } from '../../base/platform/files.ts'
import { AOF_DIRECTORY, AOF_MANIFEST, formatAofManifest } from './format.ts'

/**
 * Repairs zero-filled gaps (holes) in Redis' append-only file (AOF). When the disk is full, Redis (7.0.15,
 * measured) truncates a partial write. A file created since Redis started is not opened in append mode, so
 * the next write lands at the old offset and leaves zeros in between. No data is missing, but Redis refuses
 * to load the file on its next start. A power loss can leave trailing zeros in the same way.
 */

const CHUNK_BYTES = 1 << 20
/** Backups read the files through the group. */
const FILE_MODE = 0o640
const ARRAY_PREFIX = 42
const ANNOTATION_PREFIX = 35
const BULK_PREFIX = 36
const NEWLINE = 10
/** Upper bound for a protocol header line: `$<length>`, `*<count>` or `#TS:<seconds>`. */
const MAX_HEADER_LINE_BYTES = 64

/**
 * Removes the holes from the incremental AOF files, replacing each atomically. Redis must not be running.
 * @param dataDirectory Redis' `dir` setting
 * @returns the number of zero bytes removed
 */
export async function repairAof(dataDirectory: string): Promise<number> {
  let removedBytes = 0
  for await (const { path, holeBytes } of findAofHoles(dataDirectory)) {
    await replaceWith(path, stripAofHoles(createReadStream(path)))
    removedBytes += holeBytes
  }
  return removedBytes
}

/** The changes that leave only the intact part of an AOF. */
export interface AofCut {
  /** The new lengths of increments, in load order. */
  readonly lengths: Readonly<Record<string, number>>
  /** The files for a new manifest. */
  readonly files?: readonly string[]
}

/** Applies a cut. It replaces the files, so a hard link keeps the original. Redis must not be running. */
export async function cutAof(dataDirectory: string, { lengths, files }: AofCut): Promise<void> {
  const directory = join(dataDirectory, AOF_DIRECTORY)
  // The last file comes first, so that an interruption leaves no gap between two.
  for (const [name, bytes] of Object.entries(lengths).reverse()) {
    const path = join(directory, name)
    try {
      await replaceWith(path, bytes === 0 ? Readable.from([]) : createReadStream(path, { end: bytes - 1 }))
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error
      // Without space for a copy, the original survives in two parts.
      await replaceWith(`${path}.tail`, createReadStream(path, { start: bytes }))
      await truncate(path, bytes)
    }
  }
  if (files) replaceFile(join(directory, AOF_MANIFEST), formatAofManifest(files), FILE_MODE)
}

async function replaceWith(path: string, content: AsyncIterable<Buffer>): Promise<void> {
  const tempPath = `${path}.mended`
  try {
    await rm(tempPath, { force: true })
    await pipeline(content, createWriteStream(tempPath, { flags: 'wx', mode: FILE_MODE, flush: true }))
    commitTempFile(tempPath, path)
  } catch (error) {
    await rm(tempPath, { force: true })
    throw error
  }
}

/** Yields the incremental AOF files that have holes. */
export async function* findAofHoles(
  dataDirectory: string,
): AsyncGenerator<{ path: string; holeBytes: number }> {
  const directory = join(dataDirectory, AOF_DIRECTORY)
  for (const name of existsSync(directory) ? readdirSync(directory) : []) {
    if (!name.endsWith('.incr.aof')) continue
    const path = join(directory, name)
    const file = openIncrementFile(path)
    if (file === undefined) continue
    try {
      // Fast path: most files contain no zero byte at all and need no parsing.
      if (!containsZeroByte(file)) continue
      const holeBytes = fstatSync(file).size - (await measureRepairedLength(path, file))
      if (holeBytes > 0) yield { path, holeBytes }
    } finally {
      closeSync(file)
    }
  }
}

/**
 * Returns undefined for anything but a regular file, and leaves it to Redis to reject. This runs as root, so
 * it must not follow links or block on a pipe.
 */
function openIncrementFile(path: string): number | undefined {
  return attempt(() => openUntrustedFile(path, true), undefined)
}

/** Strips the zeros between the commands of an incremental AOF. Unparsable data passes through unchanged. */
export async function* stripAofHoles(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const filter = new AofHoleFilter()
  for await (const chunk of chunks) yield* filter.filterChunk(chunk)
}

/**
 * Streaming AOF parser that drops zeros between commands. A command is `*<count>`, followed by that many
 * arguments, each `$<length>` and its bytes.
 */
class AofHoleFilter {
  private line = ''
  private remainingArgs = 0
  /** Includes the argument's trailing CRLF. */
  private remainingArgBytes = 0
  /** Set once the input is no longer a valid AOF. */
  private isUnparsable = false

  /** Returns the parts of the chunk to keep. */
  filterChunk(chunk: Buffer): Buffer[] {
    const output: Buffer[] = []
    let offset = 0
    let outputStart = 0
    while (offset < chunk.length && !this.isUnparsable) {
      if (this.remainingArgBytes > 0) {
        const bytes = Math.min(this.remainingArgBytes, chunk.length - offset)
        this.remainingArgBytes -= bytes
        offset += bytes
      } else if (this.remainingArgs === 0 && this.line === '' && chunk[offset] === 0) {
        if (offset > outputStart) output.push(chunk.subarray(outputStart, offset))
        while (chunk[offset] === 0) offset++
        outputStart = offset
      } else {
        const end = chunk.indexOf(NEWLINE, offset)
        const stop = end < 0 ? chunk.length : end + 1
        this.line += chunk.toString('latin1', offset, Math.min(stop, offset + MAX_HEADER_LINE_BYTES))
        offset = stop
        if (end >= 0) this.consumeHeaderLine(this.line)
        else if (this.line.length > MAX_HEADER_LINE_BYTES) this.isUnparsable = true
      }
    }
    if (outputStart < chunk.length) output.push(chunk.subarray(outputStart))
    return output
  }

  private consumeHeaderLine(line: string): void {
    this.line = ''
    const prefix = line.charCodeAt(0)
    const count = Number(line.slice(1))
    const isInCommand = this.remainingArgs > 0
    if (!isInCommand && prefix === ANNOTATION_PREFIX) return
    if (prefix !== (isInCommand ? BULK_PREFIX : ARRAY_PREFIX) || !Number.isSafeInteger(count) || count < 0)
      this.isUnparsable = true
    else if (isInCommand) {
      this.remainingArgs--
      this.remainingArgBytes = count + 2
    } else this.remainingArgs = count
  }
}

async function measureRepairedLength(path: string, file: number): Promise<number> {
  let length = 0
  const stream = createReadStream(path, { fd: file, autoClose: false, start: 0, highWaterMark: CHUNK_BYTES })
  for await (const part of stripAofHoles(stream)) length += part.length
  return length
}

function containsZeroByte(file: number): boolean {
  const chunk = Buffer.allocUnsafe(CHUNK_BYTES)
  for (let bytes = 1; bytes > 0; ) {
    bytes = readSync(file, chunk)
    if (chunk.subarray(0, bytes).includes(0)) return true
  }
  return false
}
