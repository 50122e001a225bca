import { mkdir, open, rename, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { readFileIfExists } from '../base/platform/files.ts'
import { errorMessage, type Logger } from '../base/platform/log.ts'

/** A JSON file that is written in the background, because a full or hung disk must not hold up an alarm. */
export class NotifierStateFile<T> {
  private readonly path: string
  private readonly log: Logger
  /** The latest content that was read or is being written. */
  private text: string | undefined
  private isFailing = false
  /** Resolves once the preceding writes have ended. */
  written: Promise<void> = Promise.resolve()

  constructor(path: string, log: Logger) {
    this.path = path
    this.log = log
  }

  /** Returns undefined if the file is missing or corrupt. */
  read(): T | undefined {
    try {
      this.text = readFileIfExists(this.path)
      return JSON.parse(this.text ?? 'null') ?? undefined
    } catch {
      return undefined
    }
  }

  /** Does nothing if the value is unchanged, unless its write has failed. */
  write(value: T | undefined): void {
    const text = JSON.stringify(value ?? null)
    if (text === (this.text ?? 'null')) return
    this.text = text
    this.written = this.written.then(() => (text === this.text ? this.replace(text) : undefined))
  }

  private async replace(text: string): Promise<void> {
    const tempPath = `${this.path}.new`
    try {
      await mkdir(dirname(this.path), { recursive: true })
      // The settings hold the receivers' secrets.
      await writeFile(tempPath, text, { mode: 0o600, flush: true })
      await rename(tempPath, this.path)
      await using directory = await open(dirname(this.path))
      await directory.sync()
      this.isFailing = false
    } catch (error) {
      if (text === this.text) this.text = ''
      if (!this.isFailing) this.log.warning(`cannot save ${this.path}: ${errorMessage(error)}`)
      this.isFailing = true
    }
  }
}
