import { toPrintable } from '../../base/text/format/table.ts'
import { findNearestWord } from '../../base/text/parse/edit-distance.ts'
import {
  isAbbreviation,
  matchUsage,
  type UsageInterpretation,
  type UsageMatch,
} from '../../protocol/grammar/match.ts'
import { normalizeArguments } from '../../protocol/grammar/normalize-arguments.ts'
import { findPlaceholderType } from '../../protocol/grammar/placeholder-types.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import {
  type CliCommand,
  type CommandPrefixTest,
  createCommandPrefixTest,
  formatUsageLines,
  getCommandGrammar,
  mayMatchCommand,
} from '../core/command.ts'
import { findNvidiaReading } from './nvidia-spellings.ts'
import { addsChannel, listObjectReadings } from './object-forms.ts'
import { adviseOnOtherTool } from './other-tools.ts'
import { findRepairs } from './repairs.ts'
import {
  hasSiteToken,
  mayContainChannelSecret,
  mayContainCredential,
  mayContainSecret,
} from './secret-words.ts'
import { measureCommandEditDistance, selectByWord, suggestOmittedWords, suggestWord } from './suggest.ts'
import { listVendorReadings } from './vendor-spellings.ts'

type Commands = readonly CliCommand[]
type Words = readonly string[]

/** The matched command and its arguments, or a usage error. */
export type CommandMatch = { readonly command: CliCommand; readonly args: QueryArguments } | UsageProblem

/** A usage error, with the usage lines closest to the input. */
interface UsageProblem {
  readonly problem: string
  readonly usage: readonly string[]
  /** Set if the problem leads up to the usage lines, and is incomplete without them. */
  readonly announcesUsage?: true
  /** Set if the input is a single unknown word that could be a hostname. */
  readonly host?: string
}

export function formatUsageProblem(found: CommandMatch): string {
  if (!('problem' in found)) return ''
  const usage = found.usage.map((line) => `  ${line}\n`).join('')
  return `netq: ${found.problem}\n${usage}To list all commands, run: netq help list\n`
}

/** Returns the error as one line, which includes the commands if it announces them. */
export const toSentence = ({ problem, usage, announcesUsage }: UsageProblem): string =>
  announcesUsage ? `${problem} ${usage.join('; ')}` : problem

const MAX_USAGE_LINES = 6

/** Matches words (without `netq`) to a command. Exact keywords take precedence over abbreviations. */
export function findCommand(commands: Commands, words: Words): CommandMatch {
  // `resolve` looks up addresses, and no address is named `alert`.
  if (words[0] === 'resolve' && /^alerts?$/.test(words[1] ?? '')) return suggestAcceptance(words[2])
  if (hasSiteToken(words)) return SITE_TOKEN_PROBLEM
  const exact = matchKeywords(commands, words, false)
  if (exact && 'command' in exact) return exact
  const found =
    // A whole word comes before an abbreviation: `show node` is not `show node-summary`.
    matchObjectForm(commands, words, false) ?? matchLeniently(commands, words, exact)
  return 'problem' in found && mayContainSecret(words) ? diagnoseWithoutQuoting(commands, words) : found
}

/** Tries abbreviations and the spellings of other CLIs, and otherwise explains the mistake. */
function matchLeniently(commands: Commands, words: Words, exact: CommandMatch | undefined): CommandMatch {
  const found = exact ?? matchKeywords(commands, words, true)
  if (found && 'command' in found) return found
  return (
    matchVendorReading(commands, words) ??
    matchObjectForm(commands, words, true) ??
    found ??
    diagnoseKeywordAsHost(commands, words) ??
    diagnoseHabit(commands, words) ??
    diagnoseReading(commands, words)
  )
}

function matchObjectForm(commands: Commands, words: Words, abbreviate: boolean): CommandMatch | undefined {
  const nvidiaReading = findNvidiaReading(words)
  const readings = nvidiaReading
    ? [nvidiaReading]
    : listObjectReadings(words, createCommandPrefixTest(commands))
  return readings
    .values()
    .map((reading) =>
      abbreviate ? matchCommand(commands, reading) : matchKeywords(commands, reading, false),
    )
    .find((found) => found && 'command' in found)
}

/** Returns the command that the words stand for, for its help, completions and errors. */
export function selectReading(commands: Commands, words: Words): Words {
  const nvidiaReading = findNvidiaReading(words)
  if (nvidiaReading) return nvidiaReading
  const isCommandPrefix = createCommandPrefixTest(commands)
  if (isCommandPrefix(words.slice(0, 2)) || isCommandPrefix(words.slice(1, 3))) return words
  return listObjectReadings(words, isCommandPrefix)[0] ?? words
}

/** Explains how to select a host that is named like a keyword, as in `test show bgp`. */
function diagnoseKeywordAsHost(commands: Commands, [host = '', ...rest]: Words): UsageProblem | undefined {
  // `config show bgp` is a mistaken `config` command.
  const isCommandPrefix = createCommandPrefixTest(commands)
  if (!isCommandPrefix([host]) || isCommandPrefix([host, ...rest.slice(0, 1)])) return undefined
  const found = matchCommand(commands, rest)
  if (!found || !('command' in found) || !getCommandGrammar(found.command).takesHostname) return undefined
  if (found.args.hostname !== undefined) return undefined
  return {
    problem: `${quoteWordsForError([host])} is a keyword. To select a host of that name, write it as a pattern:`,
    announcesUsage: true,
    usage: [toPrintable(`netq '${host.slice(0, -1)}[${host.at(-1)}]' ${rest.join(' ')}`)],
  }
}

/** Recognizes the vocabulary and the word order of other tools. The suggestions are never run. */
function diagnoseHabit(commands: Commands, words: Words): UsageProblem | undefined {
  const unknown = `unknown command ${quoteWordsForError(words)}.`
  const advice = adviseOnOtherTool(words, createCommandPrefixTest(commands))
  if (advice) {
    const problem = `${unknown} ${advice.purpose}, run:`
    return {
      problem,
      announcesUsage: true,
      usage: advice.commands,
      ...(words.length === 1 && { host: words[0]! }),
    }
  }
  // A single word gets suggestions from all commands.
  if (words.length < 2 || isMistypedKeyword(commands, words)) return undefined
  const repairs = findRepairs(words, (line, isLenient) => {
    let found = matchCommand(commands, line)
    if (isLenient) found ??= matchVendorReading(commands, line) ?? matchObjectForm(commands, line, true)
    return found && 'command' in found ? found : undefined
  })
  if (repairs.length === 0) return undefined
  const reason = repairs[0]!.movesHost ? ' The hostname goes first.' : ''
  return {
    problem: `${unknown}${reason}${formatSuggestion(...repairs.map(({ line }) => line))}`,
    usage: [...new Set(repairs.flatMap(({ command }) => formatUsageLines(command)))],
  }
}

function diagnoseReading(commands: Commands, words: Words): UsageProblem {
  const reading = selectReading(commands, words)
  const found = diagnoseUnknown(commands, reading)
  const problem = found.problem.replace(quoteWordsForError(reading), () => quoteWordsForError(words))
  return { ...found, problem }
}

/** Locates the mistake by the number of its word. */
function diagnoseWithoutQuoting(commands: Commands, words: Words): UsageProblem {
  const findMatches = (count: number) =>
    findPartialMatches(commands, selectReading(commands, words.slice(0, count)), () => true)
  let valid = words.length
  while (valid > 0 && findMatches(valid).length === 0) valid--
  const { matching, next } = findCommandContinuations(commands, words.slice(0, valid))
  const mistake =
    valid === words.length ? 'the command is incomplete' : `word ${valid + 1} after netq is not valid`
  const expected = valid > 1 && next.length > 0 ? `: expected ${joinAlternatives(next)}` : ''
  const isCredential = mayContainCredential(words)
  const isRelated = ({ usage }: CliCommand) =>
    isCredential
      ? usage.startsWith('add credential ')
      : valid < 3 && mayContainChannelSecret(words) && addsChannel(usage)
  const related = new Set([
    ...(matching.length < MAX_USAGE_LINES ? matching : []),
    ...commands.filter(isRelated),
  ])
  const advice = isCredential
    ? ' If a secret starts with a dash or is a keyword, omit it and netq asks for it.'
    : ''
  return {
    problem: `${mistake}${expected}. The words are not repeated, because one may be a secret.${advice}`,
    usage: [...related].flatMap(formatUsageLines).slice(0, MAX_USAGE_LINES),
  }
}

const SITE_TOKEN_PROBLEM: UsageProblem = {
  problem:
    "a site's API token is read from the prompt or standard input, never from the command line. Nothing was changed. The token may now be in your shell history, so consider replacing it.",
  usage: [],
}

const suggestAcceptance = (id = ''): UsageProblem => ({
  problem: 'an alert resolves when its fault ends. To close it by accepting the present state, run:',
  announcesUsage: true,
  usage: [`netq accept alert ${/^\d+$/.test(id) ? id : '<alert-id>'}`],
})

/** Matches a habit from another CLI, such as `show ip bgp summary`. */
function matchVendorReading(commands: Commands, words: Words): CommandMatch | undefined {
  for (const reading of listVendorReadings(words)) {
    const found = matchCommand(commands, reading)
    if (!found || !('command' in found)) continue
    // In `show services status bad`, `status` is netq's own keyword, and the error is in its value.
    const { keywords } = getCommandGrammar(found.command)
    if (words.every((word) => reading.includes(word) || !keywords.has(word))) return found
  }
  return undefined
}

/** Returns undefined if no command matches. */
const matchCommand = (commands: Commands, words: Words): CommandMatch | undefined =>
  matchKeywords(commands, words, false) ?? matchKeywords(commands, words, true)

function matchKeywords(commands: Commands, words: Words, abbreviate: boolean): CommandMatch | undefined {
  const isCommandPrefix = createCommandPrefixTest(commands)
  const hits = commands.flatMap((command) => {
    if (!mayMatchCommand(command, words, abbreviate)) return []
    const { parses } = matchUsage(getCommandGrammar(command), words, isCommandPrefix, abbreviate)
    return parses.map((parse) => ({ command, parse }))
  })
  const best = preferUnhyphenated(selectLeastAbbreviated(hits), words)
  if (best.length === 0) return undefined
  const { command, parse } = best[0]!
  const args = normalizeArguments(getCommandGrammar(command), parse.args)
  return findAmbiguity(commands, words, best) ?? { command, args }
}

/** Lists the keywords that may follow the words, which may be abbreviated. */
export function listNextKeywords(commands: Commands, words: Words): string[] {
  const matches = findPartialMatches(commands, words, ({ match }) => match.expectedKeywords.length > 0)
  return sortUnique(matches.flatMap(({ match }) => match.expectedKeywords))
}

/** Finds the commands that the words start or complete, and the keywords and `<values>` that may follow. */
export function findCommandContinuations(
  commands: Commands,
  typed: Words,
): { matching: Commands; next: Words } {
  const words = selectReading(commands, typed)
  const matches = isMistypedKeyword(commands, words) ? [] : findPartialMatches(commands, words, () => true)
  const next = (pick: (match: UsageMatch) => Words) => sortUnique(matches.flatMap(({ match }) => pick(match)))
  return {
    matching: matches.map(({ command }) => command),
    next: [...next((match) => match.expectedKeywords), ...next((match) => match.expectedValues)],
  }
}

/** A command that consumed all the words, with what it expects next. */
interface PartialMatch {
  readonly command: CliCommand
  readonly match: UsageMatch
}

/** @param isUseful abbreviations are tried only if no exact match satisfies this predicate */
export function findPartialMatches(
  commands: Commands,
  words: Words,
  isUseful: (partial: PartialMatch) => boolean,
): PartialMatch[] {
  const isCommandPrefix = createCommandPrefixTest(commands)
  for (const abbreviate of [false, true]) {
    const matches = commands
      .filter((command) => mayMatchCommand(command, words, abbreviate))
      .map((command) => ({
        command,
        match: matchUsage(getCommandGrammar(command), words, isCommandPrefix, abbreviate),
      }))
      .filter(({ match }) => match.consumed === words.length)
    if (matches.some(isUseful)) return matches
  }
  return []
}

const sortUnique = (words: Words) => [...new Set(words)].sort()

/** A first word one edit away from a keyword is treated as a typo, not as a hostname. */
function isMistypedKeyword(commands: Commands, [first = '']: readonly string[]): boolean {
  const keywords = commands.map((command) => getCommandGrammar(command).prefixes[0]!)
  return findNearestWord(first, keywords)?.distance === 1
}

interface Hit {
  readonly command: CliCommand
  readonly parse: UsageInterpretation
}

function selectLeastAbbreviated(hits: readonly Hit[]): readonly Hit[] {
  const fewest = Math.min(...hits.map(({ parse }) => parse.abbreviated))
  return hits.filter(({ parse }) => parse.abbreviated === fewest)
}

/** Unhyphenated keywords win: `interf` means `interfaces`, not `interface-stats`. */
function preferUnhyphenated(hits: readonly Hit[], words: Words): readonly Hit[] {
  const unhyphenated = hits.filter(
    ({ parse }) => !parse.words.some((word, index) => word !== words[index] && word.includes('-')),
  )
  return unhyphenated.length > 0 ? unhyphenated : hits
}

/** An abbreviation must be unique at its position, even if only one keyword fits the rest of the line. */
function findAmbiguity(commands: Commands, words: Words, best: readonly Hit[]): CommandMatch | undefined {
  const usage = [...new Set(best.flatMap((hit) => formatUsageLines(hit.command)))].slice(0, MAX_USAGE_LINES)
  for (const { parse } of best) {
    for (const [index, typed] of words.entries()) {
      const intended = parse.words[index]!
      if (intended === typed) continue
      const before = parse.words.slice(0, index)
      const alternatives = listNextKeywords(commands, before).filter(
        (word) => isAbbreviation(typed, word) && (intended.includes('-') || !word.includes('-')),
      )
      if (alternatives.length > 1)
        return { problem: `\`${typed}\` is ambiguous: it could be ${joinAlternatives(alternatives)}.`, usage }
    }
  }
  if (best.length === 1) return undefined
  return { problem: `${quoteWordsForError(words)} is ambiguous.`, usage }
}

function diagnoseUnknown(commands: Commands, words: Words): UsageProblem {
  if (words.length === 0) return { problem: 'no command given.', usage: [] }
  const isCommandPrefix = createCommandPrefixTest(commands)
  const formatUnknown = (...suggestions: readonly (string | undefined)[]) =>
    `unknown command ${quoteWordsForError(words)}.${formatSuggestion(...suggestions)}`
  if (words.length === 1 && !isCommandPrefix(words)) {
    const [word = ''] = words
    // The caller can ask the servers whether this is really a host.
    const host = findPlaceholderType('hostname')!.accepts(word) ? { host: word } : {}
    const allPrefixes = new Set(commands.flatMap((command) => getCommandGrammar(command).prefixes))
    const suggestion = suggestWord(word, [...allPrefixes], (text) => text.split(' ').at(-1)!)
    return { problem: formatUnknown(suggestion), usage: [], ...host }
  }
  const lowercased = words.map((word) => word.toLowerCase())
  const lowercaseMatch = lowercased.join() === words.join() ? undefined : matchCommand(commands, lowercased)
  if (lowercaseMatch && 'command' in lowercaseMatch)
    return { problem: formatUnknown(lowercased.join(' ')), usage: formatUsageLines(lowercaseMatch.command) }
  const unprefixed = words[0] === 'config' && words[1] === 'ts' ? words.slice(2) : []
  // Not findCommand: its diagnosis would put `config ts` back, and come here again.
  const misplaced =
    unprefixed.length > 1 &&
    (matchCommand(commands, unprefixed) ?? matchObjectForm(commands, unprefixed, true))
  if (misplaced && 'command' in misplaced)
    return { problem: formatUnknown(unprefixed.join(' ')), usage: formatUsageLines(misplaced.command) }
  const [first = '', ...rest] = words
  const hostless = findPlaceholderType('hostname')!.accepts(first) ? matchCommand(commands, rest) : undefined
  if (hostless && 'command' in hostless && !getCommandGrammar(hostless.command).takesHostname) {
    const problem = `${quoteWordsForError(rest)} does not take a hostname. Omit ${quoteWordsForError([first])}.`
    return { problem, usage: formatUsageLines(hostless.command) }
  }
  const mistyped = isMistypedKeyword(commands, words)
  const fullCommands = mistyped ? [] : suggestFullCommands(commands, words, isCommandPrefix)
  if (fullCommands.length > 0) {
    const isSuggested = (command: CliCommand) =>
      getCommandGrammar(command).prefixes.some((text) => fullCommands.some((path) => path.endsWith(text)))
    const usage = commands.filter(isSuggested).flatMap(formatUsageLines).slice(0, MAX_USAGE_LINES)
    return { problem: formatUnknown(...fullCommands.slice(0, 3)), usage }
  }
  const ranked = commands
    .map((command) => {
      const { takesHostname, prefixes } = getCommandGrammar(command)
      // Otherwise the typo would be parsed as a hostname.
      const match =
        mistyped && takesHostname
          ? { ...NO_MATCH, expectedKeywords: prefixes.slice(0, 1) }
          : matchUsage(getCommandGrammar(command), words, isCommandPrefix)
      const cost = measureCommandEditDistance(command, words, mistyped ? 3 : 0.25)
      return { command, match, rank: cost - 1.5 * match.consumed }
    })
    .sort((a, b) => a.rank - b.rank)
  const closeMatches = ranked.filter(({ rank }) => rank <= ranked[0]!.rank + 0.5)
  const consumed = Math.max(...closeMatches.map(({ match }) => match.consumed))
  const closest = closeMatches.map(({ match }) => match).filter((match) => match.consumed === consumed)
  const candidates = closeMatches.map(({ command }) => command)
  return {
    problem: describeMismatch(commands, words, closest),
    usage: listRelatedUsage(candidates, words.slice(0, consumed), words[consumed], isCommandPrefix),
  }
}

/** More commands than this share only a verb or a hostname, so the first few are a random choice. */
const MAX_RELATED_COMMANDS = 15

/**
 * @param valid the words that the candidates accept
 * @param unexpected the word after those, if there is one
 */
function listRelatedUsage(
  candidates: Commands,
  valid: Words,
  unexpected: string | undefined,
  isCommandPrefix: CommandPrefixTest,
): string[] {
  const help = toPrintable(['netq', ...valid, '--help'].join(' '))
  const limit = valid.length < 2 ? MAX_USAGE_LINES : MAX_RELATED_COMMANDS
  const isVague = unexpected !== undefined && candidates.length > limit
  const usage = (isVague ? selectByWord(candidates, unexpected) : candidates).flatMap(formatUsageLines)
  const shown = usage.slice(0, MAX_USAGE_LINES)
  if (isVague)
    return valid.some((word) => isCommandPrefix([word]))
      ? [...shown, `For what can follow, run: ${help}`]
      : shown
  return usage.length > shown.length
    ? [...shown, `... and ${usage.length - shown.length} more: ${help}`]
    : shown
}

/** Suggests commands from which the user omitted a keyword, with or without a leading hostname. */
function suggestFullCommands(commands: Commands, words: Words, isCommandPrefix: CommandPrefixTest): string[] {
  const [host = '', ...rest] = words
  const direct = isCommandPrefix(words.slice(0, 2)) ? [] : suggestOmittedWords(commands, words)
  const isHost = !isCommandPrefix([host]) && findPlaceholderType('hostname')!.accepts(host)
  if (direct.length > 0 || !isHost || isCommandPrefix(rest.slice(0, 2))) return direct
  const hostCommands = commands.filter((command) => getCommandGrammar(command).takesHostname)
  return suggestOmittedWords(hostCommands, rest).map((text) => `${host} ${text}`)
}

const NO_MATCH = { parses: [], consumed: 0, expectedValues: [], typeErrors: [] }

/** @param matches the closest matches, which have all consumed the same number of words */
function describeMismatch(commands: Commands, words: Words, matches: readonly UsageMatch[]): string {
  const { consumed } = matches[0]!
  const listExpected = (count: number) => findCommandContinuations(commands, words.slice(0, count)).next
  const unique = (pick: (match: UsageMatch) => readonly string[]) => [...new Set(matches.flatMap(pick))]
  const keywords = unique((match) => match.expectedKeywords)
  const next = [...keywords, ...unique((match) => match.expectedValues)]
  const typed = words[consumed]
  if (typed === undefined) {
    return `${quoteWordsForError(words)} is incomplete${next.length > 0 ? `: expected ${joinAlternatives(next)}` : ''}.`
  }
  const nearMiss = matches.find((match) => match.nearMiss)?.nearMiss
  if (nearMiss) return `cannot use ${quoteWordsForError([nearMiss.text])}: ${nearMiss.problem}.`
  const suggestion = suggestWord(typed, keywords)
  const typeErrors = unique((match) => match.typeErrors)
  if (typeErrors.length > 0)
    return `${quoteWordsForError([typed])} is not ${joinAlternatives(typeErrors)}.${formatSuggestion(suggestion)}`
  if (consumed < 2) return `unknown command ${quoteWordsForError(words)}.${formatSuggestion(suggestion)}`
  // The typo may have been parsed as a value: in `show bgp arround 1h`, as a peer name.
  const before = words[consumed - 1]!
  const corrected = suggestWord(before, listExpected(consumed - 1))
  const intended = suggestion ?? (corrected === before ? undefined : corrected)
  const [firstExpected, secondExpected] = listExpected(consumed)
  const expectation =
    intended === undefined && firstExpected && !secondExpected ? `: expected ${firstExpected}` : ''
  return `unexpected ${quoteWordsForError([typed])} after ${quoteWordsForError(words.slice(0, consumed))}${expectation}.${formatSuggestion(intended)}`
}

/** Returns ` Did you mean ...?`, or '' if there are no suggestions. */
const formatSuggestion = (...intended: readonly (string | undefined)[]) => {
  const quotedWords = intended.flatMap((text) => (text === undefined ? [] : [quoteWordsForError([text])]))
  return quotedWords.length === 0 ? '' : ` Did you mean ${joinAlternatives(quotedWords)}?`
}

/** Quotes user input for an error message, sanitized and limited to 200 characters. */
export function quoteWordsForError(words: Words): string {
  const text = toPrintable(words.join(' '))
  return `\`${text.length > 200 ? `${text.slice(0, 200)}...` : text}\``
}

/** Returns `a`, `a or b`, or `a, b or c`. */
export function joinAlternatives(words: Words): string {
  if (words.length < 2) return words.join('')
  return `${words.slice(0, -1).join(', ')} or ${words.at(-1)}`
}
