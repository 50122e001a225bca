/** `netq setup`: asks what its flags leave open, and then runs the ordinary commands. */

import { EXIT_STATUS, UserError } from '../../contracts/messages/exit-status.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import { parseJsonObject } from '../../text/parse/json.ts'
import type { CommandContext, CommandHandler } from '../core/command.ts'
import { type CommandIo, printResult, readAnswer } from '../core/io.ts'
import { captureCommand, runSubcommand } from '../core/subcommand.ts'
import { findCommand } from '../parse/match.ts'
import { planGrowth } from './setup-growth.ts'

/** Resolves to '' for a question that is skipped. */
type Ask = (question: string, isSecret?: boolean) => Promise<string>

/** By type: the keyword of `add channel`, the argument of `setup`, and the question for each value. */
const CHANNEL_VALUES: ReadonlyMap<string, readonly (readonly [string, string, string])[]> = new Map([
  ['slack', [['webhook', 'slack-url', 'URL of the incoming webhook']]],
  ['pagerduty', [['api-integration-key', 'integration-key', 'Integration key']]],
  ['alertmanager', [['url', 'alertmanager-url', 'URL']]],
  [
    'webhook',
    [
      ['url', 'url', 'URL'],
      ['secret', 'secret', 'Signing secret, of 16 or more characters'],
    ],
  ],
])

const SWITCHES = [
  ['probes', 'Let the agents ping their gateways and each other?', 'set probes on'],
  ['flows', 'Let the agents report which TCP services are in use?', 'set flow-learning on'],
  ['harden', 'Require TLS and a login from every agent?', 'config ts harden'],
] as const

function createAsker(args: QueryArguments, io: CommandIo): Ask {
  if (args.yes || !process.stdin.isTTY) return async () => ''
  return async (question, isSecret) => {
    const answer = isSecret ? (await io.readSecrets!([`${question}: `]))[0] : await readAnswer(`${question} `)
    if (answer === undefined) throw new UserError('setup was canceled. Nothing was changed.')
    return answer.trim()
  }
}

async function planChannel(args: QueryArguments, ask: Ask): Promise<string[][]> {
  const types = [...CHANNEL_VALUES.keys()]
  const type =
    types.find((one) => args[CHANNEL_VALUES.get(one)![0]![1]]) ??
    (await ask(`Send pages to (${types.join(', ')}, or Enter to skip):`)).toLowerCase()
  if (type === '') return []
  const values = CHANNEL_VALUES.get(type)
  if (!values) return planChannel(args, ask)
  const words = ['add', 'channel', type, `${type}-1`]
  for (const [keyword, name, question] of values)
    words.push(keyword, String(args[name] ?? (await ask(question, true))))
  return [words, ['test', 'channel', words[3]!]]
}

async function planSteps(args: QueryArguments, ask: Ask): Promise<string[][]> {
  const address = String(
    args.ip ?? (await ask("This server's IP address for the nodes (Enter to detect it):")),
  )
  const steps = await planChannel(args, ask)
  for (const [flag, question, command] of SWITCHES) {
    // Hardening lists whom it would lock out, and asks again.
    const confirmation = flag === 'harden' && args.harden ? ['yes'] : []
    if (args[flag] || /^y/i.test(await ask(`${question} [y/N]`)))
      steps.push([...command.split(' '), ...confirmation])
  }
  const growth = await planGrowth(args, ask)
  // A node's line would bury the instructions for the other servers.
  if (growth.length > 0) return [...steps, ...growth]
  return [...steps, ['setup', 'node', ...(address ? ['address', address] : [])]]
}

/** Throws unless the server responds. */
async function isEnrollmentOpen(context: CommandContext): Promise<boolean> {
  const { status, out } = await captureCommand(['show', 'enrollment', 'json'], context)
  const reply = parseJsonObject(out)
  if (status !== 0) throw new Error(`${reply?.sentence}\nNothing was changed.`)
  return reply?.enrolment === 'open'
}

export const runSetup: CommandHandler = async (args, context) => {
  const { io, commands } = context
  const closing = (await isEnrollmentOpen(context)) ? [['set', 'enrollment', 'token']] : []
  const steps = [...closing, ...(await planSteps(args, createAsker(args, io)))]
  // The other words may be secrets.
  const toName = (words: readonly string[]) =>
    `netq ${words.slice(0, words[1] === 'channel' ? 4 : undefined).join(' ')}`
  const invalid = steps.find((words) => 'problem' in findCommand(commands, words))
  if (invalid) throw new UserError(`an answer does not fit \`${toName(invalid)}\`. Nothing was changed.`)
  for (const words of steps) {
    await io.out(`\n$ ${toName(words)}\n`)
    const status = await runSubcommand(words, context)
    if (status === EXIT_STATUS.success) continue
    await io.err('\nSetup has stopped. The earlier steps are in effect, and it is safe to run it again.\n')
    return status
  }
  return printResult(io, '\nThen run: netq status\n')
}
