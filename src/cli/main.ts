import { VERSION } from '../base/version.ts'
import { EXIT_STATUS } from '../protocol/messages/exit-status.ts'
import { tables } from '../tables/index.ts'
import { buildCommands } from './commands/index.ts'
import type { CliCommand, CommandContext } from './core/command.ts'
import { demoCommand, isDemoCommand } from './core/demo.ts'
import { type CommandIo, printResult, printThrownError } from './core/io.ts'
import { runWithPager } from './core/pager.ts'
import { bindToSites } from './core/site-option.ts'
import { RootRequiredError, rerunWithSudo } from './core/sudo.ts'
import { getTargetByName, readCliTargets } from './core/target-servers.ts'
import { formatZoneWarning } from './core/time-arguments.ts'
import { isWatchLabCommand, selectLabServer, watchLabCommand } from './core/watch-lab.ts'
import { COMPLETE_SUBCOMMAND, completeCommandLine } from './parse/completion.ts'
import { printContextHelp } from './parse/help.ts'
import { hintAtMisplacedHost } from './parse/misplaced-host.ts'
import { detectJsonFlag, parseCommandOrReport, parseGlobalOptions } from './parse/parse.ts'

/** Built once, so that a process that runs many command lines keeps their compiled grammars. */
let allCommands: readonly CliCommand[] | undefined

/** Runs a command line (without `netq`), prints any error, and resolves to the exit status. */
export async function runCommandLine(
  words: readonly string[],
  env: NodeJS.ProcessEnv,
  io: CommandIo,
): Promise<number> {
  allCommands ??= buildCommands(tables)
  const commands = allCommands
  let parsedArgs = detectJsonFlag(words)
  try {
    if (words[0] === COMPLETE_SUBCOMMAND) {
      const candidates = await completeCommandLine(commands, words.slice(1), readCliTargets(env), env)
      return await printResult(io, candidates.map((candidate) => `${candidate}\n`).join(''))
    }
    const { rest, on, lab, site, help, version, watch: seconds } = parseGlobalOptions(words)
    const separate = findSeparateProgram(rest)
    if (help && !separate)
      return await runWithPager((output) => printContextHelp(rest, { io: output, commands }), io, env)
    if (version) return await printResult(io, `netq ${VERSION}\n`)
    const readTargets = () => readCliTargets(lab === undefined ? env : selectLabServer(lab, env))
    const parsed = separate
      ? { command: separate, args: {} }
      : await parseCommandOrReport(commands, rest, readTargets, io)
    if (!parsed) return EXIT_STATUS.failed
    const { args } = parsed
    parsedArgs = args
    const command = bindToSites(parsed.command, site)
    const zoneWarning = formatZoneWarning(args, Date.now())
    if (zoneWarning) await io.err(zoneWarning)
    // These would start an agent on the lab's host, or act on its installed netq.
    if (lab !== undefined && (command.handledBy === 'node' || command.usage.split(' ')[0] === 'setup'))
      throw new Error('this command does not apply to a watched lab. Nothing was changed.')
    const targets = readTargets()
    if (on !== undefined) getTargetByName(targets, on)
    const runOnce = async (output: CommandIo) => {
      const context: CommandContext = { io: output, targets, commands, ...(on && { on }) }
      if ('run' in command) return await command.run(args, context)
      const remote = await import('./core/remote-command.ts')
      const input = await command.readInput?.(args, io)
      const status = await remote.runRemoteCommand(command, { ...args, ...input }, context)
      await hintAtMisplacedHost({ words: rest, command, args, status }, context)
      return status
    }
    if (seconds === undefined)
      return await (isReadOnly(command) ? runWithPager(runOnce, io, env) : runOnce(io))
    if (!isReadOnly(command)) throw new Error('`--watch` works only with read-only commands.')
    const watcher = await import('./core/watch.ts')
    const title = `Every ${seconds} s: netq ${rest.join(' ')}${site === undefined ? '' : ` --site ${site}`}`
    return await watcher.watchCommand(title, seconds * 1000, runOnce, io)
  } catch (error) {
    const status = error instanceof RootRequiredError ? await rerunWithSudo(words) : undefined
    return status ?? printThrownError(io, parsedArgs, error)
  }
}

/** Recognizes the commands that are not in the grammar, because `bin/netq` runs them. */
function findSeparateProgram(words: readonly string[]): CliCommand | undefined {
  if (isDemoCommand(words)) return demoCommand
  return isWatchLabCommand(words) ? watchLabCommand : undefined
}

/** Only read-only commands are paged or accept `--watch`. */
function isReadOnly(command: CliCommand): boolean {
  return 'request' in command ? !command.mutates : /^(config show|help|example|status) /.test(command.usage)
}
