import { closeSync, fstatSync, openSync, readSync } from 'node:fs'

const MAX_COMMANDS = 40
const MAX_OUTPUT_CHARS = 600
const MAX_LOG_BYTES = 3000

/**
 * Records recent commands, their output and the tails of the server logs, to diagnose a rare test failure on
 * a CI machine.
 */
class Transcript {
  private commands: string[] = []
  /** Last output by command; repeats are not recorded. */
  private readonly lastOutputs = new Map<string, string>()
  /** By log path: the server's name and, once it has stopped, the tail of its log. */
  private readonly logs = new Map<string, { readonly name: string; end?: string }>()

  recordCommand(args: readonly string[], output: string): void {
    const command = args.join(' ')
    if (this.lastOutputs.get(command) === output) return
    this.lastOutputs.set(command, output)
    const time = new Date().toISOString().slice(11, 23)
    this.commands.push(`${time} ${command}\n${output.slice(-MAX_OUTPUT_CHARS)}`)
    if (this.commands.length > MAX_COMMANDS) this.commands.shift()
  }

  recordStart(name: string, log: string): void {
    this.logs.set(log, { name })
  }

  /** Saves the log tail, because the file may be deleted after the server stops. */
  recordStop(log: string): void {
    const entry = this.logs.get(log)
    if (entry) entry.end = readLogTail(log)
  }

  clear(): void {
    this.commands = []
    this.lastOutputs.clear()
    for (const [log, { end }] of this.logs) if (end !== undefined) this.logs.delete(log)
  }

  toString(): string {
    const logs = [...this.logs].map(([log, { name, end }]) => `${name}: ${log}\n${end ?? readLogTail(log)}`)
    return [...this.commands, ...logs].join('\n')
  }
}

export const transcript = new Transcript()

function readLogTail(log: string): string {
  try {
    const file = openSync(log, 'r')
    try {
      const bytes = Buffer.alloc(MAX_LOG_BYTES)
      const read = readSync(file, bytes, 0, MAX_LOG_BYTES, Math.max(0, fstatSync(file).size - MAX_LOG_BYTES))
      return bytes.toString('utf8', 0, read)
    } finally {
      closeSync(file)
    }
  } catch {
    return ''
  }
}
