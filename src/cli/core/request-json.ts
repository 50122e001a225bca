import { EXIT } from '../../model/messages/exit.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import type { CommandContext } from './command.ts'
import { ask } from './request.ts'

/** What every answer in JSON may have besides. */
interface WithWarnings {
  readonly notes?: readonly { readonly sentence: string }[]
}

/**
 * Asks a question for this program itself. What is to be known of the answer, or why there is none, is for
 * people: it goes to `io.err`, a line at a time.
 * @returns the answer; or, where the question ends with another exit status than 0, that
 */
export async function fetchQueryJson<T>(
  question: string,
  args: QueryArguments,
  context: CommandContext,
): Promise<(T & WithWarnings) | number> {
  const { io, commands } = context
  const command = commands.find((one) => 'question' in one && one.queryName === question)
  if (command?.handledBy !== 'netqd') throw new Error('there is no question for that')
  const parts: Buffer[] = []
  const out = async (part: string | Uint8Array) => void parts.push(Buffer.from(part))
  const asJson = {
    ...command,
    request(given: QueryArguments) {
      const { path, body } = command.request({ ...given, json: true })
      return { path, body: { ...body, inOneLine: true } }
    },
  }
  const status = await ask(asJson, args, { ...context, io: { ...io, out } })
  // An answer that has the status 1 says in its notes what is not known.
  if (status !== EXIT.success && (status !== EXIT.negative || parts.length === 0)) return status
  const answer = JSON.parse(Buffer.concat(parts).toString()) as T & WithWarnings
  for (const { sentence } of answer.notes ?? []) await io.err(`${sentence}\n`)
  return status === EXIT.success ? answer : status
}
