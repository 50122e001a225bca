import { openSync, readSync, statSync } from 'node:fs'
import { basename } from 'node:path'
import { useAndClose } from '../../base/platform/files.ts'

/** Bounds the work of one poll, and the length of a line. */
const MAX_READ_BYTES = 2 ** 20
const NEWLINE = 0x0a

/** Copies the lines that are added to log files to one stream, each with the name of its file. */
export class LogForwarder {
  private readonly offsets: Map<string, number>
  private readonly write: (text: string) => void

  /** Starts at the current end of each file. The files need not exist yet. */
  constructor(files: readonly string[], write: (text: string) => void) {
    this.offsets = new Map(files.map((file) => [file, readSize(file)]))
    this.write = write
  }

  poll(): void {
    for (const [file, previous] of this.offsets) {
      const size = readSize(file)
      // A file that has shrunk was rotated.
      const offset = size < previous ? 0 : previous
      this.offsets.set(file, size === offset ? offset : offset + this.copyLines(file, offset, size))
    }
  }

  /** Returns the number of bytes copied. An incomplete line is left for the next poll. */
  private copyLines(file: string, offset: number, size: number): number {
    const buffer = Buffer.alloc(Math.min(size - offset, MAX_READ_BYTES))
    const read = useAndClose(openSync(file, 'r'), (fd) => readSync(fd, buffer, 0, buffer.length, offset))
    const length = buffer.subarray(0, read).lastIndexOf(NEWLINE) + 1 || (read === MAX_READ_BYTES ? read : 0)
    const lines = buffer.toString('utf8', 0, length).split('\n').filter(Boolean)
    if (lines.length > 0) this.write(lines.map((line) => `${basename(file, '.log')} | ${line}\n`).join(''))
    return length
  }
}

const readSize = (file: string): number => statSync(file, { throwIfNoEntry: false })?.size ?? 0
