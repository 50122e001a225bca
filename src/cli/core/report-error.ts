import type { QueryArguments } from '../../tables/core/table.ts'
import { toSafeJson } from '../../text/format/safe-json.ts'
import type { ParsedProblem } from '../../text/parse/problem.ts'
import type { CommandIo } from './io.ts'

/** Of a plan that was not confirmed. */
export const NOT_CONFIRMED_ERROR: ParsedProblem = {
  code: 'not-confirmed',
  facts: {},
  sentence: 'Nothing was changed. To do it, add the word: yes',
}

/**
 * Says why a command is not carried out: the sentence on the standard error; with `json` a line like that of
 * a step, with the exit status in it, on the standard output.
 * @param by who says it, before the sentence
 * @returns the exit status
 */
export async function printCommandError(
  io: CommandIo,
  args: QueryArguments,
  refused: ParsedProblem,
  exit: number,
  by = '',
): Promise<number> {
  const words = () => io.err(`${by}${refused.sentence}\n`)
  // Where the standard output cannot be written, that is why, or the reason is lost with it.
  if (args.json) await io.out(`${toSafeJson({ ...refused, exit })}\n`).catch(words)
  else await words()
  return exit
}
