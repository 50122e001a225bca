import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import {
  type CliCommand,
  type CommandContext,
  type CommandHandler,
  formatUsageLines,
  getCommandGrammar,
  getValueHelp,
} from '../core/command.ts'
import { demoCommand, hasDemo } from '../core/demo.ts'
import { type CommandIo, printResult } from '../core/io.ts'
import { watchLabCommand } from '../core/watch-lab.ts'
import {
  findCommand,
  findCommandContinuations,
  formatUsageProblem,
  joinAlternatives,
  quoteWordsForError,
} from './match.ts'
import { mayContainSecret } from './secret-words.ts'

const DEMO_LINES = `  netq demo                           run three servers and an agent locally
  netq watch lab                      watch a containerlab or netlab lab, as root
`

const formatIntro = (
  withDemo: boolean,
) => `netq shows the state of the network, as reported by the agents on its nodes.

  netq status                         the network and the servers on one screen
  netq show alerts                    what is wrong now, and why
  netq check all                      run every check
  netq trace 10.0.0.5 from leaf01     follow a packet
  netq show outages                   who lost traffic, and for how long
  netq show impact spine01            what taking a node down would break

  netq show agents                    list agents and their heartbeat status
  netq 'leaf*' show interfaces        only hosts whose names start with leaf
  netq show interfaces --watch 2      refresh the output every 2 seconds
  netq check bgp --site all           ask every site: all, or names with commas

  netq setup                          add nodes, a channel and more servers
  netq show|add|set|del <noun>        label, channel, threshold, device, ...
  netq export                         print the configuration, for: netq apply
  netq config ts show server          list telemetry servers and their roles
${withDemo ? DEMO_LINES : ''}
  netq help list                      list all commands
  netq help verbose                   list all commands with descriptions
  netq help <keywords>                search commands by keyword
  netq show interfaces --help         show the options of a command
  netq --version                      print the version

In usage lines, [ ] is optional, (a|b) is a choice and <name> is a value.
Keywords can be abbreviated to any unique prefix. Patterns use shell wildcards
(*, ?, [1-4]) and must be quoted.

Exit status: 0 success; 1 negative result (rejected, not found, check failed);
2 result unknown or writes unavailable; 3 usage error, or no server responded.
`

/** The console offers neither the node commands nor the demo and `watch lab`. */
const offersDemo = (commands: readonly CliCommand[]) =>
  hasDemo && commands.some(({ handledBy }) => handledBy === 'node')

const listDocumented = (commands: readonly CliCommand[]) =>
  offersDemo(commands) ? [...commands, demoCommand, watchLabCommand] : commands

export const printHelp: CommandHandler = async (args, { io, commands }) => {
  if (typeof args.keywords !== 'string') return printResult(io, formatIntro(offersDemo(commands)))
  const keywords = args.keywords.toLowerCase().split(' ')
  const search = (getText: (command: CliCommand) => string) =>
    listDocumented(commands).filter((command) => {
      const text = getText(command).toLowerCase()
      return keywords.every((keyword) => text.includes(keyword))
    })
  const byUsage = search((command) => formatUsageLines(command).join(' '))
  // Fall back to the summaries, for users who know the task but not the command name.
  const found = byUsage.length > 0 ? byUsage : search(({ summary }) => summary)
  if (found.length > 0) return printCommands(found, io)
  const subject = mayContainSecret(args.keywords.split(' ')) ? 'these words' : JSON.stringify(args.keywords)
  await io.err(`netq: no command matches ${subject}. Run: netq help list\n`)
  return EXIT_STATUS.negative
}

export const printHelpList: CommandHandler = (_args, { io, commands }) =>
  printResult(io, `${listDocumented(commands).flatMap(formatUsageLines).join('\n')}\n`)

export const printVerboseHelp: CommandHandler = (_args, { io, commands }) =>
  printCommands(listDocumented(commands), io)

/** `netq <words> --help`: shows the commands that start with the words, and what may follow. */
export async function printContextHelp(
  words: readonly string[],
  { io, commands }: Pick<CommandContext, 'io' | 'commands'>,
): Promise<number> {
  if (words.length === 0) return printResult(io, formatIntro(offersDemo(commands)))
  const { matching, next } = findCommandContinuations(commands, words)
  if (matching.length === 0) {
    await io.err(formatUsageProblem(findCommand(commands, words)))
    return EXIT_STATUS.failed
  }
  await printCommands(matching, io)
  const hint = next.length > 0 ? `can be followed by ${joinAlternatives(next)}` : 'takes no further arguments'
  const subject = mayContainSecret(words) ? 'The command' : quoteWordsForError(words)
  return printResult(io, `\n${subject} ${hint}.\n`)
}

const printCommands = (commands: readonly CliCommand[], io: CommandIo) =>
  printResult(io, commands.map(formatCommandHelp).join(''))

function formatCommandHelp(command: CliCommand): string {
  const values = getCommandGrammar(command).values.flatMap((name) => {
    const description = getValueHelp(command, name)?.description
    return description === undefined ? [] : [[`<${name}>`, description] as const]
  })
  const width = Math.max(...values.map(([name]) => name.length))
  const lines = [
    ...formatUsageLines(command),
    `    ${command.summary}`,
    ...values.map(([name, description]) => `    ${name.padEnd(width)}  ${description}`),
    ...(command.examples ?? []).map((example) => `    e.g. ${example}`),
  ]
  return lines.map((line) => `${line}\n`).join('')
}
