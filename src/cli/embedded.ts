import { EXIT, UserError } from '../model/messages/exit.ts'
import { errorMessage } from '../platform/log.ts'
import type { QueryArguments } from '../tables/core/table.ts'
import { tables } from '../tables/index.ts'
import { ensurePeriod } from '../text/format/prose.ts'
import { VERSION } from '../version.ts'
import { buildEmbeddedCommands } from './commands/index.ts'
import type { CommandIo } from './core/io.ts'
import { printCommandError } from './core/io.ts'
import { runRemoteCommand } from './core/request.ts'
import type { CliTargets } from './core/targets.ts'
import { completeCommandLine } from './parse/completion.ts'
import { printContextHelp } from './parse/help.ts'
import { detectJsonFlag, parseCommandOrReport, parseGlobalOptions } from './parse/parse.ts'

/** Identifies a console user: the server's root directory and the session token. */
export interface ConsoleCaller {
  readonly root: string
  readonly session: string
}

const commands = buildEmbeddedCommands(tables)

/**
 * Runs a command line (without `netq`) for a console user, with the permissions of the session. Resolves to
 * the exit status. Errors are printed; the promise rejects only if `io` does.
 */
export async function runEmbeddedCli(
  words: readonly string[],
  caller: ConsoleCaller,
  io: CommandIo,
): Promise<number> {
  let parsedArgs: QueryArguments = detectJsonFlag(words)
  try {
    const { rest, on, help, version, watch } = parseGlobalOptions(words)
    if (help) return await printContextHelp(rest, { io, commands })
    if (version && rest.length === 0) {
      await io.out(`netq ${VERSION}\n`)
      return EXIT.success
    }
    if (on !== undefined || watch !== undefined)
      throw new Error('`--on` and `--watch` are not available in the console.')
    const targets = toTargets(caller)
    const parsed = await parseCommandOrReport(commands, rest, () => targets, io)
    if (!parsed) return EXIT.failed
    const { command, args } = parsed
    parsedArgs = args
    const context = { io, targets, commands, session: caller.session }
    return await ('run' in command ? command.run(args, context) : runRemoteCommand(command, args, context))
  } catch (error) {
    const failure = { code: 'said', facts: {}, sentence: ensurePeriod(errorMessage(error)) }
    return printCommandError(
      io,
      parsedArgs,
      failure,
      error instanceof UserError ? EXIT.negative : EXIT.failed,
      'netq: ',
    )
  }
}

/** Returns completions for the last word. */
export async function completeEmbeddedCli(
  words: readonly string[],
  caller: ConsoleCaller,
): Promise<string[]> {
  const candidates = await completeCommandLine(commands, words, toTargets(caller))
  return candidates.filter((candidate) => candidate !== '--watch')
}

function toTargets({ root }: ConsoleCaller): CliTargets {
  const local = { root }
  return { servers: [local], node: local, isDemo: false }
}
