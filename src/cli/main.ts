import { EXIT, UserError } from '../model/messages/exit.ts'
import { errorMessage } from '../platform/log.ts'
import type { QueryArguments } from '../tables/core/table.ts'
import { tables } from '../tables/index.ts'
import { ensurePeriod } from '../text/format/punctuate.ts'
import { VERSION } from '../version.ts'
import { demoCommand, isDemoCommand } from './commands/demo.ts'
import { commandsFor } from './commands/index.ts'
import type { Command, Context } from './core/command.ts'
import type { Io } from './core/io.ts'
import { paged } from './core/pager.ts'
import { refuse } from './core/report-error.ts'
import { NeedsRoot, runAsRoot } from './core/sudo.ts'
import { placeNamed, readPlaces } from './core/targets.ts'
import { complete, completionWord } from './parse/completion.ts'
import { helpAfter } from './parse/help.ts'
import { readOptions } from './parse/options.ts'
import { meantForProgram, understand } from './parse/parse.ts'

/**
 * Does what the operator typed after `netq`. Resolves to the exit status. Whatever goes wrong is told on
 * `io.err` in words.
 */
export async function run(words: readonly string[], env: NodeJS.ProcessEnv, io: Io): Promise<number> {
  const commands = commandsFor(tables)
  let asked: QueryArguments = meantForProgram(words)
  try {
    if (words[0] === completionWord) {
      const candidates = await complete(commands, words.slice(1), readPlaces(env))
      await io.out(candidates.map((candidate) => `${candidate}\n`).join(''))
      return EXIT.success
    }
    const { rest, on, help, version, watch: seconds } = readOptions(words)
    if (help && !isDemoCommand(rest))
      return await paged((to) => helpAfter(rest, { io: to, commands }), io, env)
    if (version) {
      await io.out(`netq ${VERSION}\n`)
      return EXIT.success
    }
    const understood = isDemoCommand(rest)
      ? { command: demoCommand, args: {} }
      : await understand(commands, rest, () => readPlaces(env), io)
    if (!understood) return EXIT.failed
    const { command, args } = understood
    asked = args
    const places = readPlaces(env)
    if (on !== undefined) placeNamed(places, on)
    const once = async (to: Io) => {
      const context: Context = { io: to, places, commands, ...(on === undefined ? {} : { on }) }
      if ('run' in command) return await command.run(args, context)
      const { ask } = await import('./core/request.ts')
      return await ask(command, args, context)
    }
    if (seconds === undefined) return await (shows(command) ? paged(once, io, env) : once(io))
    if (!shows(command))
      throw new Error('`--watch` repeats what shows something, and this is no such command.')
    const { watch } = await import('./core/watch.ts')
    return await watch(`Every ${seconds} s: netq ${rest.join(' ')}`, seconds * 1000, once, io)
  } catch (error) {
    const status = error instanceof NeedsRoot ? await runAsRoot(words) : undefined
    if (status !== undefined) return status
    const refused = { code: 'said', facts: {}, sentence: ensurePeriod(errorMessage(error)) }
    return refuse(io, asked, refused, error instanceof UserError ? EXIT.negative : EXIT.failed, 'netq: ')
  }
}

/** Whether a command only shows something, and may be repeated. */
function shows(command: Command): boolean {
  if (command.where === 'netqd') return true
  return command.where === 'cts-auth' ? !command.changes : /^(config show|help|example) /.test(command.usage)
}
