import { EXIT } from '../../model/messages/exit.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import type { CliCommand } from '../core/command.ts'
import type { CommandIo } from '../core/io.ts'
import { printCommandError } from '../core/report-error.ts'
import type { CliTargets } from '../core/targets.ts'
import { isReportingHost } from './completion.ts'
import { type CommandMatch, findCommand, formatUsageProblem } from './match.ts'

/**
 * Whether words that are no command were meant for a program: it waits for JSON, also of why there is none.
 */
export const detectJsonFlag = (words: readonly string[]): QueryArguments =>
  words.slice(1).includes('json') ? { json: true } : {}

/**
 * The command that was typed. Where it is none, it is told why, and what may have been meant.
 * @param places is asked for only where a host's name may have been typed
 */
export async function parseCommandOrReport(
  commands: readonly CliCommand[],
  words: readonly string[],
  places: () => CliTargets,
  io: CommandIo,
): Promise<Exclude<CommandMatch, { readonly problem: string }> | undefined> {
  const found = findCommand(commands, words)
  if (!('problem' in found)) return found
  const { host, ...problem } = found
  const known = host !== undefined && (await isReportingHost(host, places().servers[0]!))
  const sentence = known
    ? `${host} is a host; what to show of it is missing: netq ${host} show interfaces`
    : problem.problem
  const program = detectJsonFlag(words)
  if (known || program.json)
    await printCommandError(
      io,
      program,
      { code: 'not-understood', facts: {}, sentence },
      EXIT.failed,
      'netq: ',
    )
  else await io.err(formatUsageProblem(problem))
  return undefined
}
