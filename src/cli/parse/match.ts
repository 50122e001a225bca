import { matchUsage, type UsageMatch, type UsageParse } from '../../grammar/match.ts'
import { findValueType } from '../../grammar/values.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import { toPrintable } from '../../text/format/table.ts'
import {
  type CliCommand,
  type CommandPrefixTest,
  createPrefixTest,
  formatUsageLines,
  getGrammar,
  mayMatchCommand,
} from '../core/command.ts'
import { findNearestWord, measureCommandDistance, suggestOmittedWords, suggestWord } from './suggest.ts'

/** What was typed, understood; or what to tell who typed it. */
export type CommandMatch = { readonly command: CliCommand; readonly args: QueryArguments } | UsageProblem

/** A sentence, and the usage lines nearest to what was typed. */
interface UsageProblem {
  readonly problem: string
  readonly usage: readonly string[]
  /** The one word that was typed, if it is no command and might be the name of a host. */
  readonly host?: string
}

/** What is told on the standard error. */
export function formatUsageProblem(found: CommandMatch): string {
  if (!('problem' in found)) return ''
  const usage = found.usage.map((line) => `  ${line}\n`).join('')
  return `netq: ${found.problem}\n${usage}To list all commands, run: netq help list\n`
}

/** How many usage lines an error shows at most. */
const MAX_USAGE_LINES = 6

/** Finds the command that the words (without `netq`) are. Words typed in full win over abbreviated ones. */
export function findCommand(commands: readonly CliCommand[], words: readonly string[]): CommandMatch {
  return matchCommand(commands, words) ?? diagnoseUnknown(commands, words)
}

/** Undefined: they are no command. */
function matchCommand(commands: readonly CliCommand[], words: readonly string[]): CommandMatch | undefined {
  const isTaken = createPrefixTest(commands)
  for (const abbreviate of [false, true]) {
    const candidates = abbreviate ? commands : commands.filter((command) => mayMatchCommand(command, words))
    const hits = candidates.flatMap((command) =>
      matchUsage(getGrammar(command), words, isTaken, abbreviate).parses.map((parse) => ({ command, parse })),
    )
    const least = Math.min(...hits.map((hit) => hit.parse.abbreviated))
    const best = preferUnhyphenated(
      hits.filter((hit) => hit.parse.abbreviated === least),
      words,
    )
    if (best.length === 0) continue
    const doubt = findAmbiguity(commands, words, best)
    if (doubt) return doubt
    return { command: best[0]!.command, args: best[0]!.parse.args }
  }
  return undefined
}

/** The keywords that may follow the words, which are complete; abbreviated words are understood. */
export function listNextKeywords(commands: readonly CliCommand[], words: readonly string[]): string[] {
  return findPartialMatches(commands, words, ({ outcome }) => outcome.expectedKeywords.length > 0)
    .flatMap(({ outcome }) => outcome.expectedKeywords)
    .filter(isFirst)
    .sort()
}

/**
 * The commands that the words are a beginning of, or the whole, and the keywords and `<values>` that may
 * follow.
 */
export function findContinuations(
  commands: readonly CliCommand[],
  words: readonly string[],
): { begun: readonly CliCommand[]; next: readonly string[] } {
  const begun = isMistypedKeyword(commands, words) ? [] : findPartialMatches(commands, words, () => true)
  const next = (pick: (outcome: UsageMatch) => readonly string[]) =>
    begun
      .flatMap(({ outcome }) => pick(outcome))
      .filter(isFirst)
      .sort()
  return {
    begun: begun.map(({ command }) => command),
    next: [...next((outcome) => outcome.expectedKeywords), ...next((outcome) => outcome.expectedValues)],
  }
}

/** A command that all of the words were understood as, and what its line expects then. */
interface PartialMatch {
  readonly command: CliCommand
  readonly outcome: UsageMatch
}

/** @param counts of words typed in full none of which counts, abbreviated ones are tried */
export function findPartialMatches(
  commands: readonly CliCommand[],
  words: readonly string[],
  counts: (begun: PartialMatch) => boolean,
): PartialMatch[] {
  const isTaken = createPrefixTest(commands)
  for (const abbreviate of [false, true]) {
    const begun = commands
      .filter((command) => abbreviate || mayMatchCommand(command, words))
      .map((command) => ({ command, outcome: matchUsage(getGrammar(command), words, isTaken, abbreviate) }))
      .filter(({ outcome }) => outcome.consumed === words.length)
    if (begun.some(counts)) return begun
  }
  return []
}

const isFirst = <T>(item: T, index: number, all: readonly T[]) => all.indexOf(item) === index

/** A first word that is nearly a keyword is a mistyped keyword rather than a host's name. */
function isMistypedKeyword(commands: readonly CliCommand[], [first = '']: readonly string[]): boolean {
  const keywords = commands.map((command) => getGrammar(command).prefixes[0]!)
  return findNearestWord(first, keywords)?.distance === 1
}

interface Hit {
  readonly command: CliCommand
  readonly parse: UsageParse
}

/** A plain keyword is meant before one with a hyphen: `int` is `interfaces` and not `interface-stats`. */
function preferUnhyphenated(hits: readonly Hit[], words: readonly string[]): readonly Hit[] {
  const plain = hits.filter(
    ({ parse }) => !parse.words.some((word, index) => word !== words[index] && word.includes('-')),
  )
  return plain.length > 0 ? plain : hits
}

/**
 * An abbreviation must leave no other keyword possible at its place, even if that one would not fit the rest.
 */
function findAmbiguity(
  commands: readonly CliCommand[],
  words: readonly string[],
  best: readonly Hit[],
): CommandMatch | undefined {
  const usage = [...new Set(best.flatMap((hit) => formatUsageLines(hit.command)))].slice(0, MAX_USAGE_LINES)
  for (const { parse } of best) {
    for (const [index, typed] of words.entries()) {
      const meant = parse.words[index]!
      if (meant === typed) continue
      const could = listNextKeywords(commands, parse.words.slice(0, index)).filter(
        (word) => word.startsWith(typed) && (meant.includes('-') || !word.includes('-')),
      )
      if (could.length > 1)
        return { problem: `\`${typed}\` is ambiguous: it could be ${joinAlternatives(could)}.`, usage }
    }
  }
  if (best.length === 1) return undefined
  return { problem: `${quoteWords(words)} matches more than one usage.`, usage }
}

function diagnoseUnknown(commands: readonly CliCommand[], words: readonly string[]): UsageProblem {
  if (words.length === 0) return { problem: 'no command given.', usage: [] }
  const isTaken = createPrefixTest(commands)
  if (words.length === 1 && !isTaken(words)) {
    const [word = ''] = words
    // One that looks like a host's name may be one; who asks the servers knows.
    const host = findValueType('hostname')!.accepts(word) ? { host: word } : {}
    const beginnings = new Set(commands.flatMap((command) => getGrammar(command).prefixes))
    const near = suggestWord(word, [...beginnings], (text) => text.split(' ').at(-1)!)
    return {
      problem: `unknown command ${quoteWords(words)}.${formatSuggestion(near)}`,
      usage: [],
      ...host,
    }
  }
  const small = words.map((word) => word.toLowerCase())
  const inSmall = small.join() === words.join() ? undefined : matchCommand(commands, small)
  if (inSmall && 'command' in inSmall)
    return {
      problem: `unknown command ${quoteWords(words)}.${formatSuggestion(small.join(' '))}`,
      usage: formatUsageLines(inSmall.command),
    }
  const [first = '', ...rest] = words
  const without = findValueType('hostname')!.accepts(first) ? matchCommand(commands, rest) : undefined
  if (without && 'command' in without && !getGrammar(without.command).takesHostname) {
    const problem = `${quoteWords(rest)} does not take a hostname. Omit ${quoteWords([first])}.`
    return { problem, usage: formatUsageLines(without.command) }
  }
  const mistyped = isMistypedKeyword(commands, words)
  const whole = mistyped ? [] : suggestFullCommands(commands, words, isTaken)
  if (whole.length > 0) {
    const named = (command: CliCommand) =>
      getGrammar(command).prefixes.some((one) => whole.some((path) => path.endsWith(one)))
    return {
      problem: `unknown command ${quoteWords(words)}.${formatSuggestion(...whole.slice(0, 3))}`,
      usage: commands.filter(named).flatMap(formatUsageLines).slice(0, MAX_USAGE_LINES),
    }
  }
  const ranked = commands
    .map((command) => {
      const { takesHostname, prefixes } = getGrammar(command)
      // The slip would be read as the name of a host.
      const outcome =
        mistyped && takesHostname
          ? { ...NO_MATCH, words: prefixes.slice(0, 1) }
          : matchUsage(getGrammar(command), words, isTaken)
      const cost = measureCommandDistance(command, words, mistyped ? 3 : 0.25)
      return { command, outcome, rank: cost - 1.5 * outcome.consumed }
    })
    .sort((a, b) => a.rank - b.rank)
  const near = ranked.filter(({ rank }) => rank <= ranked[0]!.rank + 0.5)
  const understood = Math.max(...near.map(({ outcome }) => outcome.consumed))
  const closest = near.filter(({ outcome }) => outcome.consumed === understood)
  const usage = near.flatMap(({ command }) => formatUsageLines(command))
  const shown = usage.slice(0, MAX_USAGE_LINES)
  if (usage.length > MAX_USAGE_LINES) {
    const more = ['netq', ...words.slice(0, understood), '--help'].join(' ')
    shown.push(`... and ${usage.length - MAX_USAGE_LINES} more: ${toPrintable(more)}`)
  }
  return {
    problem: describeMismatch(
      words,
      understood,
      closest.map(({ outcome }) => outcome),
      (count) => findContinuations(commands, words.slice(0, count)).next,
    ),
    usage: shown,
  }
}

/** The commands of which a word was left out, behind the name of a host too. */
function suggestFullCommands(
  commands: readonly CliCommand[],
  words: readonly string[],
  isTaken: CommandPrefixTest,
): string[] {
  const [host = '', ...rest] = words
  const plain = isTaken(words.slice(0, 2)) ? [] : suggestOmittedWords(commands, words)
  const isHost = !isTaken([host]) && findValueType('hostname')!.accepts(host)
  if (plain.length > 0 || !isHost || isTaken(rest.slice(0, 2))) return plain
  const asked = commands.filter((command) => getGrammar(command).takesHostname)
  return suggestOmittedWords(asked, rest).map((one) => `${host} ${one}`)
}

const NO_MATCH: UsageMatch = {
  parses: [],
  consumed: 0,
  expectedKeywords: [],
  expectedValues: [],
  typeErrors: [],
}

/** @param listNextKeywords what may follow so many of the words, of any command */
function describeMismatch(
  words: readonly string[],
  understood: number,
  outcomes: readonly UsageMatch[],
  listNextKeywords: (count: number) => readonly string[],
): string {
  const unique = (pick: (outcome: UsageMatch) => readonly string[]) => [...new Set(outcomes.flatMap(pick))]
  const next = [
    ...unique((outcome) => outcome.expectedKeywords),
    ...unique((outcome) => outcome.expectedValues),
  ]
  const typed = words[understood]
  if (typed === undefined) {
    return `${quoteWords(words)} is incomplete${next.length > 0 ? `: expected ${joinAlternatives(next)}` : ''}.`
  }
  const near = suggestWord(
    typed,
    unique((outcome) => outcome.expectedKeywords),
  )
  const faults = unique((outcome) => outcome.typeErrors)
  if (faults.length > 0)
    return `${quoteWords([typed])} is not ${joinAlternatives(faults)}.${formatSuggestion(near)}`
  if (understood < 2) return `unknown command ${quoteWords(words)}.${formatSuggestion(near)}`
  // A slip may have been taken for a value: in `show bgp arround 1h` for the name of a peer.
  const before = words[understood - 1]!
  const instead = suggestWord(before, listNextKeywords(understood - 1))
  const meant = near ?? (instead === before ? undefined : instead)
  const [alone, another] = listNextKeywords(understood)
  const only = meant === undefined && alone && !another ? `: expected ${alone}` : ''
  return `unexpected ${quoteWords([typed])} after ${quoteWords(words.slice(0, understood))}${only}.${formatSuggestion(meant)}`
}

/** ` Did you mean ...?`, or nothing where that is not known. */
const formatSuggestion = (...meant: readonly (string | undefined)[]) => {
  const known = meant.flatMap((one) => (one === undefined ? [] : [quoteWords([one])]))
  return known.length === 0 ? '' : ` Did you mean ${joinAlternatives(known)}?`
}

/** Words as they stand in a sentence. */
export function quoteWords(words: readonly string[]): string {
  const text = toPrintable(words.join(' '))
  return `\`${text.length > 200 ? `${text.slice(0, 200)}...` : text}\``
}

/** `a`, `a or b`, `a, b or c` */
export function joinAlternatives(words: readonly string[]): string {
  if (words.length < 2) return words.join('')
  return `${words.slice(0, -1).join(', ')} or ${words.at(-1)}`
}
