import { EXIT } from '../../model/messages/exit.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import type { Command } from '../core/command.ts'
import type { Io } from '../core/io.ts'
import { refuse } from '../core/report-error.ts'
import type { Places } from '../core/targets.ts'
import { isHost } from './completion.ts'
import { explainProblem, type Found, find } from './match.ts'

/**
 * Whether words that are no command were meant for a program: it waits for JSON, also of why there is none.
 */
export const meantForProgram = (words: readonly string[]): QueryArguments =>
  words.slice(1).includes('json') ? { json: true } : {}

/**
 * The command that was typed. Where it is none, it is told why, and what may have been meant.
 * @param places is asked for only where a host's name may have been typed
 */
export async function understand(
  commands: readonly Command[],
  words: readonly string[],
  places: () => Places,
  io: Io,
): Promise<Exclude<Found, { readonly problem: string }> | undefined> {
  const found = find(commands, words)
  if (!('problem' in found)) return found
  const { host, ...problem } = found
  const known = host !== undefined && (await isHost(host, places().servers[0]!))
  const sentence = known
    ? `${host} is a host; what to show of it is missing: netq ${host} show interfaces`
    : problem.problem
  const program = meantForProgram(words)
  if (known || program.json)
    await refuse(io, program, { code: 'not-understood', facts: {}, sentence }, EXIT.failed, 'netq: ')
  else await io.err(explainProblem(problem))
  return undefined
}
