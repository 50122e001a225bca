import { EXIT } from '../../model/messages/exit.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import type { CliCommand } from '../core/command.ts'
import type { CommandIo } from '../core/io.ts'
import { printCommandError } from '../core/io.ts'
import type { CliTargets } from '../core/targets.ts'
import { isReportingHost } from './completion.ts'
import { type CommandMatch, findCommand, formatUsageProblem } from './match.ts'

/** What stands beside a command: options, wherever they are, as no other word begins with a dash. */
export interface GlobalOptions {
  /** The words without them. */
  readonly rest: readonly string[]
  /** The name of the place that `--on` names. */
  readonly on?: string
  /** What follows the words is asked for. Those after the first `-h` or `--help` do not count. */
  readonly help?: true
  readonly version?: true
  /** The command is run again so many seconds after its answer, until Ctrl-C. */
  readonly watch?: number
}

/** Seconds between two rounds of `--watch` if none are given. */
const DEFAULT_WATCH_INTERVAL_S = 2

/**
 * Reads `--on <name>`, `--on=<name>`, `-h`, `--help`, `--version`, `--watch [seconds]`. Throws one sentence
 * if they make no sense.
 */
export function parseGlobalOptions(words: readonly string[]): GlobalOptions {
  const helpIndex = words.findIndex((word) => word === '-h' || word === '--help')
  const relevant = helpIndex < 0 ? words : words.slice(0, helpIndex)
  const rest: string[] = []
  const names: string[] = []
  let version = false
  let watch: number | undefined
  for (let index = 0; index < relevant.length; index++) {
    const word = relevant[index]!
    if (word === '--on') names.push(relevant[++index] ?? '')
    else if (word.startsWith('--on=')) names.push(word.slice('--on='.length))
    else if (word === '--version') version = true
    else if (word === '--watch')
      watch = /^\d+$/.test(relevant[index + 1] ?? '') ? Number(relevant[++index]) : DEFAULT_WATCH_INTERVAL_S
    else if (word.startsWith('--watch=')) watch = Number(word.slice('--watch='.length))
    else rest.push(word)
  }
  if (names.length > 1) throw new Error('`--on` can be given only once.')
  if (names[0] === '') throw new Error('`--on` requires a server name, for example: netq --on ts01 ...')
  if (watch !== undefined && !(watch >= 1 && watch <= 3600))
    throw new Error(
      'the `--watch` interval must be 1 to 3600 seconds, for example: netq show agents --watch 5',
    )
  return {
    rest,
    ...(watch === undefined ? {} : { watch }),
    ...(names.length > 0 ? { on: names[0]! } : {}),
    ...(helpIndex < 0 ? {} : { help: true }),
    ...(version ? { version } : {}),
  }
}

/**
 * Whether words that are no command were meant for a program: it waits for JSON, also of why there is none.
 */
export const detectJsonFlag = (words: readonly string[]): QueryArguments =>
  words.slice(1).includes('json') ? { json: true } : {}

/**
 * The command that was typed. Where it is none, it is told why, and what may have been meant.
 * @param getTargets is asked for only where a host's name may have been typed
 */
export async function parseCommandOrReport(
  commands: readonly CliCommand[],
  words: readonly string[],
  getTargets: () => CliTargets,
  io: CommandIo,
): Promise<Exclude<CommandMatch, { readonly problem: string }> | undefined> {
  const found = findCommand(commands, words)
  if (!('problem' in found)) return found
  const { host, ...problem } = found
  const isKnownHost = host !== undefined && (await isReportingHost(host, getTargets().servers[0]!))
  const sentence = isKnownHost
    ? `${host} is a hostname and must be followed by a command, for example: netq ${host} show interfaces`
    : problem.problem
  const outputFlags = detectJsonFlag(words)
  if (isKnownHost || outputFlags.json)
    await printCommandError(
      io,
      outputFlags,
      { code: 'not-understood', facts: {}, sentence },
      EXIT.failed,
      'netq: ',
    )
  else await io.err(formatUsageProblem(problem))
  return undefined
}
