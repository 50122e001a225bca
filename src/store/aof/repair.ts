import {
  closeSync,
  createReadStream,
  createWriteStream,
  existsSync,
  fstatSync,
  readdirSync,
  readSync,
} from 'node:fs'
import { rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { openUntrustedFile, publishFile } from '../../platform/files.ts'
import { AOF_DIRECTORY } from './format.ts'

/**
 * Holes in Redis' append only file. When its disk is full, Redis (7.0.15, measured) takes back what it could
 * write of a part, but a file that it began since it was started is not opened for appending: it goes on
 * where that part had ended, and in between there are zeros. Nothing is missing, yet it refuses to load the
 * file when it is next started. A power loss can leave zeros at the end in the same way.
 */

const CHUNK_BYTES = 1 << 20
const [ARRAY_PREFIX, ANNOTATION_PREFIX, BULK_PREFIX, NEWLINE] = [42, 35, 36, 10]
/** A longer line is none of the protocol's: `$<length>`, `*<count>`, or `#TS:<seconds>`. */
const MAX_HEADER_LINE_BYTES = 64

/**
 * Closes the holes in the increments of an append only file whose Redis does not run. Each file is replaced
 * whole.
 * @param dataDirectory Redis' `dir`
 * @returns how many zeros were taken out, in bytes
 */
export async function repairAof(dataDirectory: string): Promise<number> {
  let removedBytes = 0
  for await (const { path, holeBytes } of findAofHoles(dataDirectory)) {
    const { mode } = await stat(path)
    const tempPath = `${path}.mended`
    try {
      await rm(tempPath, { force: true })
      const target = createWriteStream(tempPath, { flags: 'wx', mode, flush: true })
      await pipeline(stripAofHoles(createReadStream(path)), target)
      publishFile(tempPath, path)
    } catch (error) {
      await rm(tempPath, { force: true })
      throw error
    }
    removedBytes += holeBytes
  }
  return removedBytes
}

/** The increments that have holes, with how many zeros that are, in bytes. */
export async function* findAofHoles(
  dataDirectory: string,
): AsyncGenerator<{ path: string; holeBytes: number }> {
  const directory = join(dataDirectory, AOF_DIRECTORY)
  const names = existsSync(directory)
    ? readdirSync(directory).filter((name) => name.endsWith('.incr.aof'))
    : []
  for (const path of names.map((name) => join(directory, name))) {
    const file = openIncrementFile(path)
    if (file === undefined) continue
    try {
      // Nearly always there is no zero at all, which is seen as fast as the file can be read.
      const holeBytes = containsZeroByte(file)
        ? fstatSync(file).size - (await measureRepairedLength(path, file))
        : 0
      if (holeBytes > 0) yield { path, holeBytes: holeBytes }
    } finally {
      closeSync(file)
    }
  }
}

/** What is no file there is for Redis to refuse: root, who looks, waits for no pipe and follows no link. */
function openIncrementFile(path: string): number | undefined {
  try {
    return openUntrustedFile(path, true)
  } catch {
    return undefined
  }
}

/**
 * An increment of an append only file without the zeros between its commands; what is not one is left as it
 * is.
 */
export async function* stripAofHoles(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const filter = new AofHoleFilter()
  for await (const chunk of chunks) yield* filter.filterChunk(chunk)
}

/**
 * Where in the commands of an append only file it is: each is `*<count>`, and so often `$<length>` and as
 * many bytes.
 */
class AofHoleFilter {
  private line = ''
  /** Arguments of this command that are to come. */
  private remainingArgs = 0
  /** Bytes of this argument, and of the end of its line, that are to come. */
  private remainingArgBytes = 0
  /** It is no append only file from here on. */
  private isUnparsable = false

  /** What is left of the next bytes. */
  filterChunk(chunk: Buffer): Buffer[] {
    const output: Buffer[] = []
    let [offset, outputStart] = [0, 0]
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
