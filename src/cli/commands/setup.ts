/** `netq setup`: asks what its flags leave open, and runs the ordinary commands for each answer at once. */

import { isIP } from 'node:net'
import { findServerListProblem } from '../../base/config/server-list-validation.ts'
import { resolvePaths } from '../../base/platform/paths.ts'
import { parseJsonObject } from '../../base/text/parse/json.ts'
import { EXIT_STATUS, UserError } from '../../protocol/messages/exit-status.ts'
import { formatKeyAdvice } from '../../protocol/messages/secrets-key-advice.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import type { CommandContext, CommandHandler } from '../core/command.ts'
import { printResult } from '../core/io.ts'
import { findCommand } from '../parse/match.ts'
import { Questioner } from './questioner.ts'
import { planChannel, requireValidChannelFlags } from './setup-channel.ts'
import { captureCommand, runSubcommand } from './subcommand.ts'

const GROWTH_QUESTION = 'For a cluster, its three addresses, this one first (Enter to skip):'

/** Resolves to the command lines of a step, without `netq`. */
type StepPlanner = (
  args: QueryArguments,
  questioner: Questioner,
  context: CommandContext,
) => Promise<string[][]>

/** @param isYesDefault applies only at a terminal. A script turns on nothing but what its flags name. */
function createSwitchPlanner(
  flag: string,
  setting: string,
  question: string,
  isYesDefault: boolean,
): StepPlanner {
  return async (args, questioner) =>
    args[flag] || (await questioner.confirm(question, isYesDefault)) ? [['set', setting, 'on']] : []
}

/** Ends with the instructions for the other servers, or else with the line for the nodes. */
const planLastStep: StepPlanner = async (args, questioner) => {
  const growth = await planGrowth(args, (question) => questioner.ask(question))
  // A node's line would bury the instructions for the other servers.
  if (growth.length > 0) return growth
  const address =
    args.ip ??
    (await questioner.ask("This server's IP address for the nodes (Enter to detect it):", {
      findProblem: (answer) =>
        answer === '' || isIP(answer) ? undefined : 'Answer with an IPv4 or IPv6 address, such as 10.0.0.5.',
    }))
  return [['setup', 'node', ...(address ? ['address', String(address)] : [])]]
}

const STEPS: readonly StepPlanner[] = [
  planEnrollment,
  planChannel,
  createSwitchPlanner('probes', 'probes', 'Let the agents ping their gateways and each other?', false),
  createSwitchPlanner('flows', 'flow-learning', 'Let the agents report which TCP services are in use?', true),
  planLastStep,
]

/** The further words of a channel may be secrets. */
const formatCommand = (words: readonly string[]): string =>
  `netq ${words.slice(0, words[1] === 'channel' ? 4 : undefined).join(' ')}`

function findSyntaxProblem(lines: readonly string[][], { commands }: CommandContext): string | undefined {
  const invalid = lines.find((words) => 'problem' in findCommand(commands, words))
  return invalid && `an answer does not fit \`${formatCommand(invalid)}\``
}

/** Throws UserError for a flag that only a later step would refuse. */
async function requireValidFlags(args: QueryArguments, context: CommandContext): Promise<void> {
  requireValidChannelFlags(args)
  const silent = new Questioner(context.io, false)
  const lines = [...(await planChannel(args, silent)), ...(await planLastStep(args, silent, context))]
  const problem = findSyntaxProblem(lines, context)
  if (problem !== undefined) throw new UserError(`${problem}. Nothing was changed.`)
}

/** Stops at the first command that fails, and resolves to its exit status. */
async function runCommands(lines: readonly string[][], context: CommandContext): Promise<number> {
  const { io } = context
  const problem = findSyntaxProblem(lines, context)
  if (problem !== undefined) {
    await io.err(`netq: ${problem}.\n`)
    return EXIT_STATUS.negative
  }
  for (const words of lines) {
    await io.out(`\n$ ${formatCommand(words)}\n`)
    const status = await runSubcommand(words, context)
    if (status !== EXIT_STATUS.success) return status
  }
  if (lines.length > 0 && io.isTerminal) await io.out('\n')
  return EXIT_STATUS.success
}

/** If the commands for a typed answer fail, offers to ask the questions of this step again. */
async function runStep(
  plan: StepPlanner,
  args: QueryArguments,
  questioner: Questioner,
  context: CommandContext,
): Promise<number> {
  for (;;) {
    const answersBefore = questioner.answerCount
    const status = await runCommands(await plan(args, questioner, context), context)
    if (status === EXIT_STATUS.success || questioner.answerCount === answersBefore) return status
    if (!(await questioner.confirm('\nThis step failed. Answer it again?', true))) return status
  }
}

export const runSetup: CommandHandler = async (args, context) => {
  const { io } = context
  await requireValidFlags(args, context)
  const questioner = new Questioner(io, !args.yes && process.stdin.isTTY === true)
  for (const plan of STEPS) {
    const status = await runStep(plan, args, questioner, context)
    if (status === EXIT_STATUS.success) continue
    await io.err('\nSetup has stopped. The earlier steps are in effect, and it is safe to run it again.\n')
    return status
  }
  const advice = formatKeyAdvice(resolvePaths('/').secretsKey)
  return printResult(io, `${io.isTerminal ? '' : '\n'}${advice}\nThen run: netq status\n`)
}

/** Resolves to the commands that end the setup if it grows the server, and otherwise to none. */
export async function planGrowth(
  args: QueryArguments,
  ask: (question: string) => Promise<string>,
): Promise<string[][]> {
  let answer = String(args.addresses ?? (await ask(GROWTH_QUESTION)))
  while (answer !== '') {
    const addresses = answer.split(/[\s,]+/)
    const problem = findServerListProblem(addresses, 'ts')
    if (problem === undefined) return [['setup', 'join', ...addresses]]
    if (args.addresses !== undefined) throw new UserError(`${problem}. Nothing was changed.`)
    answer = await ask(`${problem}.\n${GROWTH_QUESTION}`)
  }
  return []
}

/** Throws unless the server responds. */
async function isEnrollmentOpen(context: CommandContext): Promise<boolean> {
  const { status, out } = await captureCommand(['show', 'enrollment', 'json'], context)
  const reply = parseJsonObject(out)
  if (status !== 0) throw new Error(`${reply?.sentence}\nNothing was changed.`)
  return reply?.enrolment === 'open'
}

async function planEnrollment(
  _args: QueryArguments,
  _questioner: Questioner,
  context: CommandContext,
): Promise<string[][]> {
  return (await isEnrollmentOpen(context)) ? [['set', 'enrollment', 'token']] : []
}
