import { fstatSync } from 'node:fs'
import { toPrintable } from '../text/format/table.ts'

const LEVELS = ['debug', 'info', 'warning', 'error'] as const
export type LogLevel = (typeof LEVELS)[number]

export type Logger = Record<LogLevel, (message: string) => void>

/** Level prefixes from sd-daemon(3). The journal strips them, so they do not reach the log file. */
const JOURNAL_PRIORITIES = { debug: '<7>', info: '<6>', warning: '<4>', error: '<3>' }

/**
 * Creates a logger that writes one line per message to stderr, in the format that operators grep:
 * `2026-11-23T15:04:05.123Z netq-agent[812]: INFO: message`. The supervisor routes stderr to the log file.
 * Lines for the journal get a priority prefix, so that `journalctl -p err` works.
 * @param threshold minimum level; pass a function if it can change at run time
 * @param onLine also receives each line, for programs whose stderr is not captured
 */
export function createLog(
  program: string,
  threshold: LogLevel | (() => LogLevel) = 'info',
  onLine: (line: string) => void = () => {},
): Logger {
  const useJournal = isStderrJournal()
  const writer = (level: LogLevel) => (message: string) => {
    const minLevel = typeof threshold === 'string' ? threshold : threshold()
    if (LEVELS.indexOf(level) < LEVELS.indexOf(minLevel)) return
    const line = `${new Date().toISOString()} ${program}[${process.pid}]: ${level.toUpperCase()}: ${toPrintable(message)}\n`
    process.stderr.write(useJournal ? JOURNAL_PRIORITIES[level] + line : line)
    onLine(line)
  }
  return { debug: writer('debug'), info: writer('info'), warning: writer('warning'), error: writer('error') }
}

/** Compares stderr with the socket that systemd named, because a shell may have redirected it. */
export function isStderrJournal({ JOURNAL_STREAM: journalStream }: NodeJS.ProcessEnv = process.env): boolean {
  if (journalStream === undefined) return false
  const { dev, ino } = fstatSync(2)
  return journalStream === `${dev}:${ino}`
}

/** Returns the message of any thrown value, on one line. */
export function errorMessage(error: unknown): string {
  return (error instanceof Error ? error.message : String(error)).replace(/\s*\n\s*/g, '; ')
}

const RUNTIME_ERROR_TYPES = [TypeError, RangeError, ReferenceError, SyntaxError]

/** Returns true for errors from the JavaScript runtime. Operational failures never have these types. */
export function isProgrammingError(error: unknown): boolean {
  if (!(error instanceof Error) || RUNTIME_ERROR_TYPES.some((type) => error instanceof type)) return true
  return (error as NodeJS.ErrnoException).code === 'ERR_ASSERTION'
}

/** Formats an error for the log: with its stack and causes if it indicates a bug, else only its message. */
export function describeError(error: unknown): string {
  return isProgrammingError(error) ? describeUnexpectedError(error) : errorMessage(error)
}

/** Bounds the log line, and ends a cause chain that is circular. */
const MAX_CAUSES = 5

/** Formats an error that indicates a bug as one log line: its message, its stack and its chain of causes. */
export function describeUnexpectedError(error: unknown): string {
  const chain: string[] = []
  for (let current = error; chain.length <= MAX_CAUSES; current = current.cause) {
    const frames = (current instanceof Error && current.stack?.match(/(?<=^ {4})at .*$/gm)) || []
    chain.push(errorMessage(current) + (frames.length > 0 ? ` [${frames.join(', ')}]` : ''))
    if (!(current instanceof Error) || current.cause === undefined) break
  }
  return chain.join('; caused by: ')
}
