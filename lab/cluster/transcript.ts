import { closeSync, fstatSync, openSync, readSync } from 'node:fs'

/** So much of what was typed is kept, and of each answer and log, in characters. */
const COMMANDS = 40
const ANSWER = 600
const LOG = 3000

/**
 * What was typed on the servers of this process with what it answered, and the ends of their logs: it
 * explains a test that fails once in a hundred runs, on a machine that nobody can look at.
 */
class Transcript {
  private commands: string[] = []
  /** By what was typed: the same answer once more is not worth a line. */
  private readonly last = new Map<string, string>()
  /** By the server's log: its name, and what it said at last if it was stopped. */
  private readonly logs = new Map<string, { readonly name: string; end?: string }>()

  typed(words: readonly string[], answer: string): void {
    const command = words.join(' ')
    if (this.last.get(command) === answer) return
    this.last.set(command, answer)
    const time = new Date().toISOString().slice(11, 23)
    this.commands.push(`${time} ${command}\n${answer.slice(-ANSWER)}`)
    if (this.commands.length > COMMANDS) this.commands.shift()
  }

  runs(name: string, log: string): void {
    this.logs.set(log, { name })
  }

  /** Its log may be removed from now on. */
  stopped(log: string): void {
    const known = this.logs.get(log)
    if (known) known.end = endOf(log)
  }

  forget(): void {
    this.commands = []
    this.last.clear()
    for (const [log, { end }] of this.logs) if (end !== undefined) this.logs.delete(log)
  }

  toString(): string {
    const logs = [...this.logs].map(([log, { name, end }]) => `${name}: ${log}\n${end ?? endOf(log)}`)
    return [...this.commands, ...logs].join('\n')
  }
}

export const transcript = new Transcript()

function endOf(log: string): string {
  try {
    const file = openSync(log, 'r')
    try {
      const bytes = Buffer.alloc(LOG)
      const read = readSync(file, bytes, 0, LOG, Math.max(0, fstatSync(file).size - LOG))
      return bytes.toString('utf8', 0, read)
    } finally {
      closeSync(file)
    }
  } catch {
    return ''
  }
}
