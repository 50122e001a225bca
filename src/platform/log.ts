import { fstatSync } from 'node:fs'
import { toPrintable } from '../text/format/table.ts'

export type LogLevel = 'debug' | 'info' | 'warning' | 'error'
const order: readonly LogLevel[] = ['debug', 'info', 'warning', 'error']

export interface Log {
  debug(sentence: string): void
  info(sentence: string): void
  warning(sentence: string): void
  error(sentence: string): void
}

/**
 * How the journal is told the level of a line: sd-daemon(3). It takes this off the line, and off that of the
 * log file.
 */
const priorities: Readonly<Record<LogLevel, string>> = {
  debug: '<7>',
  info: '<6>',
  warning: '<4>',
  error: '<3>',
}

/**
 * One line a sentence, in the form that operators grep:
 * `2026-11-23T15:04:05.123Z netq-agent[812]: INFO: sentence`. Written to standard error; whoever starts the
 * process (systemd, or the child-process platform) keeps it in the log file. What goes to the journal has a
 * priority before it, so that `journalctl -p err` finds it.
 * @param threshold what is less than this is left out; a function is asked each time, where it can change
 * @param also is given each line too, for a program that nobody keeps the lines of
 */
export function createLog(
  program: string,
  threshold: LogLevel | (() => LogLevel) = 'info',
  also: (line: string) => void = () => {},
): Log {
  const journal = isStderrJournal()
  const at = (level: LogLevel) => (sentence: string) => {
    const least = typeof threshold === 'string' ? threshold : threshold()
    if (order.indexOf(level) < order.indexOf(least)) return
    const line = `${new Date().toISOString()} ${program}[${process.pid}]: ${level.toUpperCase()}: ${toPrintable(sentence)}\n`
    process.stderr.write(journal ? priorities[level] + line : line)
    also(line)
  }
  return { debug: at('debug'), info: at('info'), warning: at('warning'), error: at('error') }
}

/**
 * Whether standard error goes to the journal: its socket is the one that systemd has named, not what a shell
 * put in its place.
 */
export function isStderrJournal({ JOURNAL_STREAM: named }: NodeJS.ProcessEnv = process.env): boolean {
  if (named === undefined) return false
  const { dev, ino } = fstatSync(2)
  return named === `${dev}:${ino}`
}

/** The message of anything that was thrown, on one line. */
export function errorMessage(error: unknown): string {
  return (error instanceof Error ? error.message : String(error)).replace(/\s*\n\s*/g, '; ')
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
