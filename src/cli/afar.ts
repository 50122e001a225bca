import { EXIT, Refusal } from '../model/exit.ts'
import { sentenceOf } from '../platform/log.ts'
import { tables } from '../tables/index.ts'
import type { Arguments } from '../tables/table.ts'
import { ended } from '../text/sentence.ts'
import { VERSION } from '../version.ts'
import { ask } from './ask.ts'
import { commandsAfar } from './commands.ts'
import { complete } from './completion.ts'
import { helpAfter } from './help.ts'
import type { Io } from './io.ts'
import { readOptions } from './options.ts'
import type { Places } from './places.ts'
import { refuse } from './refuse.ts'
import { meantForProgram, understand } from './understand.ts'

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
  let asked: Arguments = meantForProgram(words)
  try {
    const { rest, on, help, version, watch } = readOptions(words)
    if (help) return await helpAfter(rest, { io, commands })
    if (version && rest.length === 0) {
      await io.out(`netq ${VERSION}\n`)
      return EXIT.done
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
    const refused = { code: 'said', facts: {}, sentence: ended(sentenceOf(error)) }
    return refuse(io, asked, refused, error instanceof Refusal ? EXIT.no : EXIT.failed, 'netq: ')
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
