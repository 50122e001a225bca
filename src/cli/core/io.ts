import { errorMessage } from '../../base/platform/log.ts'
import { colorize } from '../../base/text/format/color.ts'
import { toSafeJson } from '../../base/text/format/json.ts'
import { ensurePeriod } from '../../base/text/format/plurals-and-periods.ts'
import { TextWrapper } from '../../base/text/format/wrap.ts'
import type { ParsedErrorResponse } from '../../base/text/parse/error-response.ts'
import { EXIT_STATUS, UserError } from '../../protocol/messages/exit-status.ts'
import type { QueryArguments } from '../../tables/core/table.ts'

/** Reported when a command requires confirmation and the user cannot be prompted. */
export const NOT_CONFIRMED_ERROR: ParsedErrorResponse = {
  code: 'not-confirmed',
  facts: {},
  sentence: 'Nothing was changed. To confirm, run the command again with `yes` at the end.',
}

/** Prints the final output of a successful command, and returns its exit status. */
export const printResult = (io: CommandIo, text: string): Promise<number> =>
  io.out(text).then(() => EXIT_STATUS.success)

/**
 * Prints a command error on standard error. With `json`, prints it on standard output instead, as one JSON
 * line that includes the exit status.
 * @param prefix printed before the message in text mode
 * @returns the exit status
 */
export async function printCommandError(
  io: CommandIo,
  args: QueryArguments,
  failure: ParsedErrorResponse,
  exit: number,
  prefix = '',
): Promise<number> {
  const printText = () => io.err(`${prefix}${failure.sentence}\n`)
  // Fall back to standard error if standard output cannot be written, so that the message is not lost.
  if (args.json) await io.out(`${toSafeJson({ ...failure, exit })}\n`).catch(printText)
  else await printText()
  if (args.junit) {
    // Some CI systems take an empty report for a pass.
    const { formatJunit } = await import('../../base/text/format/junit.ts')
    const cases = [
      { name: 'netq', verdict: 'unknown', message: failure.code, details: failure.sentence },
    ] as const
    await io.out(formatJunit([{ name: 'netq', cases }])).catch(() => {})
  }
  return exit
}

/** Prints an error that a command has thrown, and returns the exit status. */
export function printThrownError(io: CommandIo, args: QueryArguments, error: unknown): Promise<number> {
  const failure = { code: 'said', facts: {}, sentence: ensurePeriod(errorMessage(error)) }
  const exit = error instanceof UserError ? EXIT_STATUS.negative : EXIT_STATUS.failed
  return printCommandError(io, args, failure, exit, 'netq: ')
}

/** The output streams and prompt of a command. Text is written verbatim, but wrapped on a terminal. */
export interface CommandIo {
  /** True if `out` writes to this process's terminal. False or absent if a caller collects the output. */
  readonly isTerminal?: boolean
  /** @param isPartial more text follows, and this chunk may end mid-line or mid-character */
  out(text: string | Uint8Array, isPartial?: boolean): Promise<void>
  err(text: string): Promise<void>
  /** Prompts the user. Resolves to undefined if standard input is not a terminal. */
  confirm(prompt: string): Promise<boolean | undefined>
  /** Reads a secret per prompt. Absent if the command does not own the process's standard input. */
  readSecrets?(prompts: readonly string[]): Promise<string[]>
}

export function createProcessIo(): CommandIo {
  const createWriter = (stream: NodeJS.WriteStream): CommandIo['out'] => {
    const write = (text: string | Uint8Array) => writeToStream(stream, text)
    return stream.isTTY ? createTerminalWriter(stream, write) : write
  }
  // Opening a stream takes a millisecond, and most commands never write to this one.
  let writeError: CommandIo['out'] | undefined
  return {
    isTerminal: process.stdout.isTTY === true,
    out: createWriter(process.stdout),
    err: (text) => {
      writeError ??= createWriter(process.stderr)
      return writeError(text)
    },
    readSecrets: async (prompts) => (await import('./secret-input.ts')).readSecretLines(prompts),
    confirm: async (prompt) => {
      if (!process.stdin.isTTY) return undefined
      return /^y(es)?\s*$/i.test((await readAnswer(`${prompt} [y/N] `)) ?? '')
    },
  }
}

/** Reads a line from the terminal. Resolves to undefined at the end of the input. */
export async function readAnswer(prompt: string): Promise<string | undefined> {
  await writeToStream(process.stdout, prompt)
  const { promise, resolve } = Promise.withResolvers<Buffer | undefined>()
  process.stdin.once('data', resolve).once('end', resolve).resume()
  const answer = await promise
  process.stdin.off('end', resolve).pause()
  return answer?.toString()
}

/**
 * Resolves once the text is written. If the reader has closed the pipe (`netq ... | head`), exits silently
 * with the SIGPIPE status, as other tools do.
 */
export function writeToStream(stream: NodeJS.WriteStream, text: string | Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    if (stream.listenerCount('error') === 0) stream.on('error', () => {})
    stream.write(text, (error) => {
      if (!error) resolve()
      else if ((error as NodeJS.ErrnoException).code === 'EPIPE') process.exit(141)
      else reject(new Error(`cannot write output (${error.message})`))
    })
  })
}

/** Returns a writer that wraps text to the terminal width, and colors it if supported (see NO_COLOR). */
export function createTerminalWriter(
  stream: NodeJS.WriteStream,
  write: (text: string) => Promise<void>,
): CommandIo['out'] {
  // `columns` is 0 if the terminal does not report its width.
  const wrapper = new TextWrapper(stream.columns)
  const decoder = new TextDecoder()
  return async (text, isPartial = false) => {
    const decoded = typeof text === 'string' ? text : decoder.decode(text, { stream: isPartial })
    const wrapped = wrapper.push(decoded) + (isPartial ? '' : wrapper.end())
    if (wrapped !== '') await write(stream.hasColors() ? colorize(wrapped) : wrapped)
  }
}
