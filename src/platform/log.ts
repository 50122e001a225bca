import { fstatSync } from 'node:fs'
import { toPrintable } from '../text/format/table.ts'

export type LogLevel = 'debug' | 'info' | 'warning' | 'error'
const LEVELS: readonly LogLevel[] = ['debug', 'info', 'warning', 'error']

export interface Log {
  debug(message: string): void
  info(message: string): void
  warning(message: string): void
  error(message: string): void
}

/**
 * How the journal is told the level of a line: sd-daemon(3). It takes this off the line, and off that of the
 * log file.
 */
const JOURNAL_PRIORITIES: Readonly<Record<LogLevel, string>> = {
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
 * @param onLine is given each line too, for a program that nobody keeps the lines of
 */
export function createLog(
  program: string,
  threshold: LogLevel | (() => LogLevel) = 'info',
  onLine: (line: string) => void = () => {},
): Log {
  const useJournal = isStderrJournal()
  const createWriter = (level: LogLevel) => (message: string) => {
    const minLevel = typeof threshold === 'string' ? threshold : threshold()
    if (LEVELS.indexOf(level) < LEVELS.indexOf(minLevel)) return
    const line = `${new Date().toISOString()} ${program}[${process.pid}]: ${level.toUpperCase()}: ${toPrintable(message)}\n`
    process.stderr.write(useJournal ? JOURNAL_PRIORITIES[level] + line : line)
    onLine(line)
  }
  return {
    debug: createWriter('debug'),
    info: createWriter('info'),
    warning: createWriter('warning'),
    error: createWriter('error'),
  }
}

/**
 * Whether standard error goes to the journal: its socket is the one that systemd has named, not what a shell
 * put in its place.
 */
export function isStderrJournal({ JOURNAL_STREAM: journalStream }: NodeJS.ProcessEnv = process.env): boolean {
  if (journalStream === undefined) return false
  const { dev, ino } = fstatSync(2)
  return journalStream === `${dev}:${ino}`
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
