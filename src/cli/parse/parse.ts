import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { isSiteSelection } from '../../settings/sites/site-query.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import type { CliCommand } from '../core/command.ts'
import { type CommandIo, printCommandError } from '../core/io.ts'
import type { CliTargets } from '../core/target-servers.ts'
import { isReportingHost } from './completion.ts'
import { type CommandMatch, findCommand, formatUsageProblem, toSentence } from './match.ts'

/** Options that may appear anywhere on the command line; no other word starts with a dash. */
interface GlobalOptions {
  /** The remaining words. */
  readonly rest: readonly string[]
  /** The target selected with `--on`. */
  readonly on: string | undefined
  /** The watched lab selected with `--lab`. */
  readonly lab: string | undefined
  /** The sites selected with `--site`. */
  readonly site: string | undefined
  /** Set by `-h` or `--help`. Any words after it are ignored. */
  readonly help: boolean
  readonly version: boolean
  /** Interval of `--watch`, in seconds. */
  readonly watch: number | undefined
}

const DEFAULT_WATCH_INTERVAL_S = 2

/**
 * Extracts `--on`, `--lab`, `--site`, `-h`, `--help`, `--version` and `--watch [seconds]`. Throws if one is
 * invalid.
 */
export function parseGlobalOptions(words: readonly string[]): GlobalOptions {
  const helpIndex = words.findIndex((word) => word === '-h' || word === '--help')
  const relevant = helpIndex < 0 ? words : words.slice(0, helpIndex)
  const rest: string[] = []
  const names: string[] = []
  const labs: string[] = []
  const sites: string[] = []
  let version = false
  let watch: number | undefined
  for (let index = 0; index < relevant.length; index++) {
    const word = relevant[index]!
    if (word === '--on') names.push(relevant[++index] ?? '')
    else if (word.startsWith('--on=')) names.push(word.slice('--on='.length))
    else if (word === '--lab') labs.push(relevant[++index] ?? '')
    else if (word.startsWith('--lab=')) labs.push(word.slice('--lab='.length))
    else if (word === '--site') sites.push(relevant[++index] ?? '')
    else if (word.startsWith('--site=')) sites.push(word.slice('--site='.length))
    else if (word === '--version') version = true
    else if (word === '--watch')
      watch = /^\d+$/.test(relevant[index + 1] ?? '') ? Number(relevant[++index]) : DEFAULT_WATCH_INTERVAL_S
    else if (word.startsWith('--watch=')) watch = Number(word.slice('--watch='.length))
    else rest.push(word)
  }
  if (names.length > 1) throw new Error('`--on` can be given only once.')
  if (names[0] === '') throw new Error('`--on` requires a server name, for example: netq --on ts01 ...')
  if (labs.length > 1 || labs[0] === '')
    throw new Error('`--lab` requires the name of one watched lab, for example: netq --lab clos check all')
  if (!sites.every(isSiteSelection))
    throw new Error('`--site` requires all, or site names separated by commas, for example: --site all')
  if (watch !== undefined && !(watch >= 1 && watch <= 3600))
    throw new Error('the `--watch` interval must be 1 to 3600 seconds, for example: --watch 5')
  const site = sites.join(',') || undefined
  return { rest, on: names[0], lab: labs[0], site, help: helpIndex >= 0, version, watch }
}

/** Detects `json` in words that may not parse, so that usage errors can be reported as JSON too. */
export const detectJsonFlag = (words: readonly string[]): QueryArguments =>
  words.slice(1).includes('json') ? { json: true } : {}

/**
 * Parses the words as a command. On failure, prints the error with suggestions and returns undefined.
 * @param getTargets called only if the input may be a bare hostname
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
    : toSentence(problem)
  const outputFlags = detectJsonFlag(words)
  const failure = { code: 'not-understood', facts: {}, sentence }
  if (isKnownHost || outputFlags.json)
    await printCommandError(io, outputFlags, failure, EXIT_STATUS.failed, 'netq: ')
  else await io.err(formatUsageProblem(problem))
  return undefined
}
