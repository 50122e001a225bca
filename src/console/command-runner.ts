import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Visitor } from '../cli/embedded.ts'
import type { ConsoleOutput } from '../model/protocol/console.ts'
import { MAX_ARGUMENT_CHARS } from '../model/protocol/local-api.ts'
import { readBodyText } from '../platform/net/body.ts'
import { toSafeJson } from '../text/format/safe-json.ts'

const LINE_BYTES = 16_384
/** The most words of a line. */
const MOST_WORDS = 200
/** Lines that are carried out at once: of everybody, and of one account, which may only look. */
const AT_ONCE = { all: 16, each: 4 }

/** The command's own code, which is loaded when somebody types: it takes more memory than all of the door. */
const command = () => import('../cli/embedded.ts')

/** `netq` for those who are logged in: no shell, no process, and the rights of their session. */
export class Commands {
  /** By whose lines are carried out, an entry each. */
  private readonly running: string[] = []

  /**
   * Carries out what a call asks for, and answers as that goes on.
   * @param user whose session it is
   * @returns why it is not carried out, in a sentence
   */
  async run(
    visitor: Visitor,
    user: string,
    call: IncomingMessage,
    response: ServerResponse,
  ): Promise<string | undefined> {
    const words = wordsIn(await readBodyText(call, LINE_BYTES))
    if (!words) return 'That is no line of words.'
    const own = this.running.filter((one) => one === user).length
    if (own >= AT_ONCE.each) return 'Too many commands of yours are carried out: wait for one of them.'
    if (this.running.length >= AT_ONCE.all)
      return 'Too many commands are carried out at once: try again in a moment.'
    this.running.push(user)
    try {
      response.writeHead(200, { 'content-type': 'application/x-ndjson', 'cache-control': 'no-store' })
      const say = (said: ConsoleOutput) => written(response, `${toSafeJson(said)}\n`)
      const decoder = new TextDecoder()
      const { runAfar } = await command()
      const exit = await runAfar(words, visitor, {
        out: (text, goesOn = false) =>
          say({ out: typeof text === 'string' ? text : decoder.decode(text, { stream: goesOn }) }),
        err: (text) => say({ err: text }),
        // The page asks itself, with what was said in sight.
        confirm: async () => undefined,
      })
      await say({ exit })
      response.end()
      return undefined
    } finally {
      this.running.splice(this.running.indexOf(user), 1)
    }
  }

  async complete(words: readonly string[], visitor: Visitor): Promise<string[]> {
    if (!areWords(words)) return []
    const { completeAfar } = await command()
    return completeAfar(words, visitor)
  }
}

const areWords = (words: unknown): words is string[] =>
  Array.isArray(words) &&
  words.length <= MOST_WORDS &&
  words.every((word) => typeof word === 'string' && word.length <= MAX_ARGUMENT_CHARS)

function wordsIn(text = ''): readonly string[] | undefined {
  try {
    const { words } = JSON.parse(text) as Record<string, unknown>
    return areWords(words) ? words : undefined
  } catch {
    return undefined
  }
}

/** Resolves once there is room for more. Rejects if who asked has hung up: nobody works on it for nothing. */
function written(response: ServerResponse, text: string): Promise<void> {
  return new Promise((resolve, reject) => {
    response.write(text, (error) => (error ? reject(error) : resolve()))
  })
}
