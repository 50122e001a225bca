import type { QueryArguments } from '../../tables/core/table.ts'
import { colorize } from '../../text/format/color.ts'
import { toSafeJson } from '../../text/format/json.ts'
import { TextWrapper } from '../../text/format/wrap.ts'
import type { ParsedProblem } from '../../text/parse/problem.ts'

/** Of a plan that was not confirmed. */
export const NOT_CONFIRMED_ERROR: ParsedProblem = {
  code: 'not-confirmed',
  facts: {},
  sentence: 'Nothing was changed. To confirm, run the command again with `yes` at the end.',
}

/**
 * Says why a command is not carried out: the sentence on the standard error; with `json` a line like that of
 * a step, with the exit status in it, on the standard output.
 * @param prefix who says it, before the sentence
 * @returns the exit status
 */
export async function printCommandError(
  io: CommandIo,
  args: QueryArguments,
  failure: ParsedProblem,
  exit: number,
  prefix = '',
): Promise<number> {
  const printText = () => io.err(`${prefix}${failure.sentence}\n`)
  // Where the standard output cannot be written, that is why, or the reason is lost with it.
  if (args.json) await io.out(`${toSafeJson({ ...failure, exit })}\n`).catch(printText)
  else await printText()
  return exit
}

/**
 * Where a command writes. Text is written as it is, but for a terminal, which it is made to fit: a line ends
 * with its own `\n`.
 */
export interface CommandIo {
  /** @param isPartial the text is a part, wherever it ends, and more of it comes */
  out(text: string | Uint8Array, isPartial?: boolean): Promise<void>
  err(text: string): Promise<void>
  /** Asks whoever sits at the terminal; undefined where nobody does. */
  confirm(prompt: string): Promise<boolean | undefined>
}

/** This process's own outputs. */
export function createProcessIo(): CommandIo {
  const { stdout, stderr } = process
  return {
    out: stdout.isTTY
      ? createTerminalWriter(stdout, (text) => writeToStream(stdout, text))
      : (text) => writeToStream(stdout, text),
    err: stderr.isTTY
      ? createTerminalWriter(stderr, (text) => writeToStream(stderr, text))
      : (text) => writeToStream(stderr, text),
    confirm: async (prompt) => {
      if (!process.stdin.isTTY) return undefined
      await writeToStream(stdout, `${prompt} [y/N] `)
      const answer = await new Promise<string>((resolve) => {
        process.stdin.once('data', (data) => resolve(String(data)))
        process.stdin.once('end', () => resolve(''))
      })
      process.stdin.pause()
      return /^y(es)?\s*$/i.test(answer)
    },
  }
}

/**
 * Resolves once it is written. Whoever reads it may go away (`netq ... | head`): then there is nothing more
 * to do and nothing to say, and the process ends as other programs do, with the status of a broken pipe.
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

/** Text made to fit this terminal, in colours where it has some and NO_COLOR does not refuse them. */
export function createTerminalWriter(
  stream: NodeJS.WriteStream,
  write: (text: string) => Promise<void>,
): CommandIo['out'] {
  // 0 where the terminal does not tell how wide it is.
  const wrapper = new TextWrapper(stream.columns)
  const decoder = new TextDecoder()
  return async (text, isPartial = false) => {
    const decoded = typeof text === 'string' ? text : decoder.decode(text, { stream: isPartial })
    const wrapped = wrapper.push(decoded) + (isPartial ? '' : wrapper.end())
    if (wrapped !== '') await write(stream.hasColors() ? colorize(wrapped) : wrapped)
  }
}
