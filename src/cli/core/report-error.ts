import type { Arguments } from '../../tables/core/table.ts'
import { jsonText } from '../../text/format/safe-json.ts'
import type { Refused } from '../../text/parse/problem.ts'
import type { Io } from './io.ts'

/** Of a plan that was not confirmed. */
export const notSure: Refused = {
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
export async function refuse(
  io: Io,
  args: Arguments,
  refused: Refused,
  exit: number,
  by = '',
): Promise<number> {
  const words = () => io.err(`${by}${refused.sentence}\n`)
  // Where the standard output cannot be written, that is why, or the reason is lost with it.
  if (args.json) await io.out(`${jsonText({ ...refused, exit })}\n`).catch(words)
  else await words()
  return exit
}
