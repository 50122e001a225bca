/** Prints progress steps. On a terminal the line is rewritten when the step ends. */
export class Progress {
  private readonly out: NodeJS.WriteStream
  private readonly startedAt = Date.now()

  constructor(out: NodeJS.WriteStream) {
    this.out = out
  }

  /** Runs one step and prints its duration. Errors are rethrown. */
  async step<T>(label: string, run: () => Promise<T>): Promise<T> {
    const start = Date.now()
    if (this.out.isTTY) this.out.write(`  ... ${label}`)
    try {
      const result = await run()
      this.end(`  ok  ${label} (${formatElapsed(start)})`)
      return result
    } catch (error) {
      this.end(`  FAILED ${label} (${formatElapsed(start)})`)
      throw error
    }
  }

  elapsed(): string {
    return formatElapsed(this.startedAt)
  }

  private end(line: string): void {
    this.out.write(this.out.isTTY ? `\r\x1b[K${line}\n` : `${line}\n`)
  }
}

function formatElapsed(since: number): string {
  return `${((Date.now() - since) / 1000).toFixed(1)} s`
}
