/** The step of `netq setup` that adds a channel and tests it. */

import { isHttpUrl } from '../../base/text/net/endpoint.ts'
import { UserError } from '../../protocol/messages/exit-status.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import type { AnswerRule, Questioner } from './questioner.ts'

interface ChannelValue extends Required<AnswerRule> {
  /** In `add channel`. */
  readonly keyword: string
  /** In `setup`. */
  readonly argument: string
  readonly question: string
}

const MIN_SECRET_CHARS = 16

const findUrlProblem = (answer: string): string | undefined =>
  isHttpUrl(answer)
    ? undefined
    : 'The URL must start with https:// or http://, and have no username or password.'

const VALUES_BY_TYPE: ReadonlyMap<string, readonly ChannelValue[]> = new Map<string, ChannelValue[]>([
  [
    'slack',
    [
      {
        keyword: 'webhook',
        argument: 'slack-url',
        question: 'URL of the incoming webhook (a secret, so it is not shown):',
        isSecret: true,
        findProblem: findUrlProblem,
      },
    ],
  ],
  [
    'pagerduty',
    [
      {
        keyword: 'api-integration-key',
        argument: 'integration-key',
        question: 'Integration key (not shown):',
        isSecret: true,
        findProblem: (answer) => (answer === '' ? 'The integration key is required.' : undefined),
      },
    ],
  ],
  [
    'alertmanager',
    [
      {
        keyword: 'url',
        argument: 'alertmanager-url',
        question: 'URL:',
        isSecret: false,
        findProblem: findUrlProblem,
      },
    ],
  ],
  [
    'webhook',
    [
      { keyword: 'url', argument: 'url', question: 'URL:', isSecret: false, findProblem: findUrlProblem },
      {
        keyword: 'secret',
        argument: 'secret',
        question: `Signing secret, of ${MIN_SECRET_CHARS} or more characters (not shown):`,
        isSecret: true,
        findProblem: ({ length }) =>
          length < MIN_SECRET_CHARS
            ? `The secret must have ${MIN_SECRET_CHARS} or more characters.`
            : undefined,
      },
    ],
  ],
])
const TYPES = [...VALUES_BY_TYPE.keys()]

/** Throws UserError if a flag has a value that the channel would refuse. */
export function requireValidChannelFlags(args: QueryArguments): void {
  for (const { argument, findProblem } of [...VALUES_BY_TYPE.values()].flat()) {
    const problem = args[argument] === undefined ? undefined : findProblem(String(args[argument]))
    if (problem !== undefined) throw new UserError(`${problem} Nothing was changed.`)
  }
}

async function askForType(questioner: Questioner): Promise<string> {
  const names = TYPES.join(', ')
  const answer = await questioner.ask(`Send pages to (${names}, or Enter to skip):`, {
    findProblem: (text) =>
      text === '' || TYPES.includes(text.toLowerCase()) ? undefined : `Answer one of ${names}.`,
  })
  return answer.toLowerCase()
}

/** Resolves to the commands that add and test the channel, or to none. */
export async function planChannel(args: QueryArguments, questioner: Questioner): Promise<string[][]> {
  const flagged = TYPES.find((one) => args[VALUES_BY_TYPE.get(one)![0]!.argument])
  const type = flagged ?? (await askForType(questioner))
  if (type === '') return []
  const name = `${type}-1`
  const words = ['add', 'channel', type, name]
  for (const value of VALUES_BY_TYPE.get(type)!)
    words.push(value.keyword, String(args[value.argument] ?? (await questioner.ask(value.question, value))))
  return [words, ['test', 'channel', name]]
}
