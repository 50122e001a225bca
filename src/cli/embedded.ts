import { EXIT, UserError } from '../model/messages/exit.ts'
import { errorMessage } from '../platform/log.ts'
import type { QueryArguments } from '../tables/core/table.ts'
import { tables } from '../tables/index.ts'
import { ensurePeriod } from '../text/format/punctuate.ts'
import { VERSION } from '../version.ts'
import { commandsAfar } from './commands/index.ts'
import type { Io } from './core/io.ts'
import { refuse } from './core/report-error.ts'
import { ask } from './core/request.ts'
import type { Places } from './core/targets.ts'
import { complete } from './parse/completion.ts'
import { helpAfter } from './parse/help.ts'
import { readOptions } from './parse/options.ts'
import { meantForProgram, understand } from './parse/parse.ts'

/** Somebody who types without a shell: in the console of the server of this root. */
export interface Visitor {
  readonly root: string
  readonly session: string
}

const commands = commandsAfar(tables)

/**
 * Does what was typed after `netq`, with the rights of the visitor's session. Resolves to the exit status.
 * Whatever goes wrong is told on `io.err` in words; rejects only where `io` does.
 */
export async function runAfar(words: readonly string[], visitor: Visitor, io: Io): Promise<number> {
  let asked: QueryArguments = meantForProgram(words)
  try {
    const { rest, on, help, version, watch } = readOptions(words)
    if (help) return await helpAfter(rest, { io, commands })
    if (version && rest.length === 0) {
      await io.out(`netq ${VERSION}\n`)
      return EXIT.success
    }
    if (on !== undefined || watch !== undefined)
      throw new Error('`--on` and `--watch` are for a terminal: leave them out here.')
    const places = placesOf(visitor)
    const understood = await understand(commands, rest, () => places, io)
    if (!understood) return EXIT.failed
    const { command, args } = understood
    asked = args
    const context = { io, places, commands, session: visitor.session }
    return await ('run' in command ? command.run(args, context) : ask(command, args, context))
  } catch (error) {
    const refused = { code: 'said', facts: {}, sentence: ensurePeriod(errorMessage(error)) }
    return refuse(io, asked, refused, error instanceof UserError ? EXIT.negative : EXIT.failed, 'netq: ')
  }
}

/** What the last of the words may become, as at a prompt. */
export async function completeAfar(words: readonly string[], visitor: Visitor): Promise<string[]> {
  const candidates = await complete(commands, words, placesOf(visitor))
  return candidates.filter((candidate) => candidate !== '--watch')
}

function placesOf({ root }: Visitor): Places {
  const here = { root }
  return { servers: [here], node: here, named: false }
}
