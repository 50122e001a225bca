import { EXIT } from '../../model/messages/exit.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import { demoCommand, hasDemo } from '../commands/demo.ts'
import {
  type CliCommand,
  type CommandContext,
  formatUsageLines,
  getGrammar,
  getValueHelp,
} from '../core/command.ts'
import { findCommand, findContinuations, formatUsageProblem, joinAlternatives, quoteWords } from './match.ts'

const DEMO_LINE = '  netq demo                           three servers and an agent on this machine\n'

const formatIntro = (
  withDemo: boolean,
) => `netq shows what the network is, as the agents on its nodes report it.

  netq show agents                    the agents, and whether each is heard of
  netq 'leaf*' show interfaces        of the hosts whose name begins with leaf
  netq show interfaces --watch 2      the same screen again, every 2 seconds
  netq config ts show server          the telemetry servers and their roles
${withDemo ? DEMO_LINE : ''}
  netq help list                      every command
  netq help verbose                   every command, what it does, its limits
  netq help <keywords>                the commands that have these words
  netq show interfaces --help         what may follow these words
  netq --version                      the version

Words in [ ] may be left out, one of (a|b) is chosen, <name> is a value. Words
may be cut short where that leaves no doubt. A pattern is as in a shell: *, ?,
[1-4]; put it in quotes.

The exit status is 0 if it was done or answered; 1 if the answer is no: refused,
not found, not in order; 2 if it cannot be judged or taken now: no writes; 3 if
it was not understood, or nobody answers.
`

/** The console has only the commands that the daemons answer: none of the node's, and no demo. */
const offersDemo = (commands: readonly CliCommand[]) =>
  hasDemo && commands.some(({ handledBy }) => handledBy === 'node')

const listDocumented = (commands: readonly CliCommand[]) =>
  offersDemo(commands) ? [...commands, demoCommand] : commands

/** `netq help [<keywords>...]` */
export async function printHelp(args: QueryArguments, { io, commands }: CommandContext): Promise<number> {
  if (typeof args.keywords !== 'string') {
    await io.out(formatIntro(offersDemo(commands)))
    return EXIT.success
  }
  const keywords = args.keywords.toLowerCase().split(' ')
  const having = (textOf: (command: CliCommand) => string) =>
    listDocumented(commands).filter((command) => {
      const text = textOf(command).toLowerCase()
      return keywords.every((keyword) => text.includes(keyword))
    })
  const named = having((command) => formatUsageLines(command).join(' '))
  // Who does not know what a command is called says what it is for.
  const found = named.length > 0 ? named : having(({ summary }) => summary)
  if (found.length > 0) return printCommands(found, io)
  await io.err(`netq: no command has ${JSON.stringify(args.keywords)} in it. All commands: netq help list\n`)
  return EXIT.negative
}

/** `netq help list` */
export async function printHelpList(
  _args: QueryArguments,
  { io, commands }: CommandContext,
): Promise<number> {
  await io.out(`${listDocumented(commands).flatMap(formatUsageLines).join('\n')}\n`)
  return EXIT.success
}

/** `netq help verbose` */
export function printVerboseHelp(_args: QueryArguments, { io, commands }: CommandContext): Promise<number> {
  return printCommands(listDocumented(commands), io)
}

/** `netq <words> --help`: what the words are the beginning of, and what may follow them. */
export async function printContextHelp(
  words: readonly string[],
  { io, commands }: Pick<CommandContext, 'io' | 'commands'>,
): Promise<number> {
  if (words.length === 0) {
    await io.out(formatIntro(offersDemo(commands)))
    return EXIT.success
  }
  const { begun, next } = findContinuations(commands, words)
  if (begun.length === 0) {
    await io.err(formatUsageProblem(findCommand(commands, words)))
    return EXIT.failed
  }
  await printCommands(begun, io)
  const line =
    next.length > 0
      ? `After ${quoteWords(words)} may follow ${joinAlternatives(next)}.`
      : `${quoteWords(words)} is complete.`
  await io.out(`\n${line}\n`)
  return EXIT.success
}

async function printCommands(commands: readonly CliCommand[], io: CommandContext['io']): Promise<number> {
  await io.out(commands.map(formatCommandHelp).join(''))
  return EXIT.success
}

function formatCommandHelp(command: CliCommand): string {
  const values = getGrammar(command).values.flatMap((name) => {
    const about = getValueHelp(command, name)?.description
    return about === undefined ? [] : [[`<${name}>`, about] as const]
  })
  const width = Math.max(...values.map(([name]) => name.length))
  const lines = [
    ...formatUsageLines(command),
    `    ${command.summary}`,
    ...values.map(([name, about]) => `    ${name.padEnd(width)}  ${about}`),
    ...(command.examples ?? []).map((example) => `    e.g. ${example}`),
  ]
  return lines.map((line) => `${line}\n`).join('')
}
