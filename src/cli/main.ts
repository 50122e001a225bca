import { EXIT, Refusal } from '../model/exit.ts'
import { sentenceOf } from '../platform/log.ts'
import { tables } from '../tables/index.ts'
import type { Arguments } from '../tables/table.ts'
import { ended } from '../text/sentence.ts'
import { VERSION } from '../version.ts'
import { NeedsRoot, runAsRoot } from './as-root.ts'
import type { Command, Context } from './command.ts'
import { commandsFor } from './commands.ts'
import { complete, completionWord } from './completion.ts'
import { demoCommand, isDemoCommand } from './demo.ts'
import { helpAfter } from './help.ts'
import type { Io } from './io.ts'
import { readOptions } from './options.ts'
import { paged } from './pager.ts'
import { placeNamed, readPlaces } from './places.ts'
import { refuse } from './refuse.ts'
import { meantForProgram, understand } from './understand.ts'

/**
 * Does what the operator typed after `netq`. Resolves to the exit status. Whatever goes wrong is told on
 * `io.err` in words.
 */
export async function run(words: readonly string[], env: NodeJS.ProcessEnv, io: Io): Promise<number> {
  const commands = commandsFor(tables)
  let asked: Arguments = meantForProgram(words)
  try {
    if (words[0] === completionWord) {
      const candidates = await complete(commands, words.slice(1), readPlaces(env))
      await io.out(candidates.map((candidate) => `${candidate}\n`).join(''))
      return EXIT.done
    }
    const { rest, on, help, version, watch: seconds } = readOptions(words)
    if (help && !isDemoCommand(rest))
      return await paged((to) => helpAfter(rest, { io: to, commands }), io, env)
    if (version) {
      await io.out(`netq ${VERSION}\n`)
      return EXIT.done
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
      const { ask } = await import('./ask.ts')
      return await ask(command, args, context)
    }
    if (seconds === undefined) return await (shows(command) ? paged(once, io, env) : once(io))
    if (!shows(command))
      throw new Error('`--watch` repeats what shows something, and this is no such command.')
    const { watch } = await import('./watch.ts')
    return await watch(`Every ${seconds} s: netq ${rest.join(' ')}`, seconds * 1000, once, io)
  } catch (error) {
    const status = error instanceof NeedsRoot ? await runAsRoot(words) : undefined
    if (status !== undefined) return status
    const refused = { code: 'said', facts: {}, sentence: ended(sentenceOf(error)) }
    return refuse(io, asked, refused, error instanceof Refusal ? EXIT.no : EXIT.failed, 'netq: ')
  }
}

/** Whether a command only shows something, and may be repeated. */
function shows(command: Command): boolean {
  if (command.where === 'netqd') return true
  return command.where === 'cts-auth' ? !command.changes : /^(config show|help|example) /.test(command.usage)
}
