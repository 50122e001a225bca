import { match, type Outcome, type Reading } from '../../grammar/match.ts'
import { kindOf } from '../../grammar/values.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import { toPrintable } from '../../text/format/table.ts'
import { type Command, grammarOf, type IsTaken, mayBe, takenBy, usageLinesOf } from '../core/command.ts'
import { distance, fuller, meantBy, nearest } from './suggest.ts'

/** What was typed, understood; or what to tell who typed it. */
export type Found = { readonly command: Command; readonly args: QueryArguments } | Problem

/** A sentence, and the usage lines nearest to what was typed. */
interface Problem {
  readonly problem: string
  readonly usage: readonly string[]
  /** The one word that was typed, if it is no command and might be the name of a host. */
  readonly host?: string
}

/** What is told on the standard error. */
export function explainProblem(found: Found): string {
  if (!('problem' in found)) return ''
  const usage = found.usage.map((line) => `  ${line}\n`).join('')
  return `netq: ${found.problem}\n${usage}All commands: netq help list\n`
}

/** How many usage lines an error shows at most. */
const shownLines = 6

/** Finds the command that the words (without `netq`) are. Words typed in full win over abbreviated ones. */
export function find(commands: readonly Command[], words: readonly string[]): Found {
  return read(commands, words) ?? unknown(commands, words)
}

/** Undefined: they are no command. */
function read(commands: readonly Command[], words: readonly string[]): Found | undefined {
  const isTaken = takenBy(commands)
  for (const abbreviate of [false, true]) {
    const candidates = abbreviate ? commands : commands.filter((command) => mayBe(command, words))
    const hits = candidates.flatMap((command) =>
      match(grammarOf(command), words, isTaken, abbreviate).readings.map((reading) => ({ command, reading })),
    )
    const least = Math.min(...hits.map((hit) => hit.reading.abbreviated))
    const best = plainFirst(
      hits.filter((hit) => hit.reading.abbreviated === least),
      words,
    )
    if (best.length === 0) continue
    const doubt = doubtful(commands, words, best)
    if (doubt) return doubt
    return { command: best[0]!.command, args: best[0]!.reading.args }
  }
  return undefined
}

/** The keywords that may follow the words, which are complete; abbreviated words are understood. */
export function following(commands: readonly Command[], words: readonly string[]): string[] {
  return begunBy(commands, words, ({ outcome }) => outcome.words.length > 0)
    .flatMap(({ outcome }) => outcome.words)
    .filter(isFirst)
    .sort()
}

/**
 * The commands that the words are a beginning of, or the whole, and the keywords and `<values>` that may
 * follow.
 */
export function expectedAfter(
  commands: readonly Command[],
  words: readonly string[],
): { begun: readonly Command[]; next: readonly string[] } {
  const begun = isSlip(commands, words) ? [] : begunBy(commands, words, () => true)
  const next = (pick: (outcome: Outcome) => readonly string[]) =>
    begun
      .flatMap(({ outcome }) => pick(outcome))
      .filter(isFirst)
      .sort()
  return {
    begun: begun.map(({ command }) => command),
    next: [...next((outcome) => outcome.words), ...next((outcome) => outcome.values)],
  }
}

/** A command that all of the words were understood as, and what its line expects then. */
interface Begun {
  readonly command: Command
  readonly outcome: Outcome
}

/** @param counts of words typed in full none of which counts, abbreviated ones are tried */
export function begunBy(
  commands: readonly Command[],
  words: readonly string[],
  counts: (begun: Begun) => boolean,
): Begun[] {
  const isTaken = takenBy(commands)
  for (const abbreviate of [false, true]) {
    const begun = commands
      .filter((command) => abbreviate || mayBe(command, words))
      .map((command) => ({ command, outcome: match(grammarOf(command), words, isTaken, abbreviate) }))
      .filter(({ outcome }) => outcome.understood === words.length)
    if (begun.some(counts)) return begun
  }
  return []
}

const isFirst = <T>(item: T, index: number, all: readonly T[]) => all.indexOf(item) === index

/** A first word that is nearly a keyword is a mistyped keyword rather than a host's name. */
function isSlip(commands: readonly Command[], [first = '']: readonly string[]): boolean {
  const keywords = commands.map((command) => grammarOf(command).beginnings[0]!)
  return nearest(first, keywords)?.distance === 1
}

interface Hit {
  readonly command: Command
  readonly reading: Reading
}

/** A plain keyword is meant before one with a hyphen: `int` is `interfaces` and not `interface-stats`. */
function plainFirst(hits: readonly Hit[], words: readonly string[]): readonly Hit[] {
  const plain = hits.filter(
    ({ reading }) => !reading.words.some((word, index) => word !== words[index] && word.includes('-')),
  )
  return plain.length > 0 ? plain : hits
}

/**
 * An abbreviation must leave no other keyword possible at its place, even if that one would not fit the rest.
 */
function doubtful(
  commands: readonly Command[],
  words: readonly string[],
  best: readonly Hit[],
): Found | undefined {
  const usage = [...new Set(best.flatMap((hit) => usageLinesOf(hit.command)))].slice(0, shownLines)
  for (const { reading } of best) {
    for (const [index, typed] of words.entries()) {
      const meant = reading.words[index]!
      if (meant === typed) continue
      const could = following(commands, reading.words.slice(0, index)).filter(
        (word) => word.startsWith(typed) && (meant.includes('-') || !word.includes('-')),
      )
      if (could.length > 1)
        return { problem: `\`${typed}\` could be ${either(could)}: type more of it.`, usage }
    }
  }
  if (best.length === 1) return undefined
  return { problem: `${quoted(words)} can be read in more than one way.`, usage }
}

function unknown(commands: readonly Command[], words: readonly string[]): Problem {
  if (words.length === 0) return { problem: 'a command is missing.', usage: [] }
  const isTaken = takenBy(commands)
  if (words.length === 1 && !isTaken(words)) {
    const [word = ''] = words
    // One that looks like a host's name may be one; who asks the servers knows.
    const host = kindOf('hostname')!.accepts(word) ? { host: word } : {}
    const beginnings = new Set(commands.flatMap((command) => grammarOf(command).beginnings))
    const near = meantBy(word, [...beginnings], (text) => text.split(' ').at(-1)!)
    return { problem: `there is no command ${quoted(words)}.${meaning(near)}`, usage: [], ...host }
  }
  const small = words.map((word) => word.toLowerCase())
  const inSmall = small.join() === words.join() ? undefined : read(commands, small)
  if (inSmall && 'command' in inSmall)
    return {
      problem: `there is no command ${quoted(words)}.${meaning(small.join(' '))}`,
      usage: usageLinesOf(inSmall.command),
    }
  const [first = '', ...rest] = words
  const without = kindOf('hostname')!.accepts(first) ? read(commands, rest) : undefined
  if (without && 'command' in without && !grammarOf(without.command).takesHostname) {
    const problem = `${quoted(rest)} is not asked of a host: leave out ${quoted([first])}.`
    return { problem, usage: usageLinesOf(without.command) }
  }
  const mistyped = isSlip(commands, words)
  const whole = mistyped ? [] : lackingOf(commands, words, isTaken)
  if (whole.length > 0) {
    const named = (command: Command) =>
      grammarOf(command).beginnings.some((one) => whole.some((path) => path.endsWith(one)))
    return {
      problem: `there is no command ${quoted(words)}.${meaning(...whole.slice(0, 3))}`,
      usage: commands.filter(named).flatMap(usageLinesOf).slice(0, shownLines),
    }
  }
  const ranked = commands
    .map((command) => {
      const { takesHostname, beginnings } = grammarOf(command)
      // The slip would be read as the name of a host.
      const outcome =
        mistyped && takesHostname
          ? { ...nothing, words: beginnings.slice(0, 1) }
          : match(grammarOf(command), words, isTaken)
      const cost = distance(command, words, mistyped ? 3 : 0.25)
      return { command, outcome, rank: cost - 1.5 * outcome.understood }
    })
    .sort((a, b) => a.rank - b.rank)
  const near = ranked.filter(({ rank }) => rank <= ranked[0]!.rank + 0.5)
  const understood = Math.max(...near.map(({ outcome }) => outcome.understood))
  const closest = near.filter(({ outcome }) => outcome.understood === understood)
  const usage = near.flatMap(({ command }) => usageLinesOf(command))
  const shown = usage.slice(0, shownLines)
  if (usage.length > shownLines) {
    const more = ['netq', ...words.slice(0, understood), '--help'].join(' ')
    shown.push(`... and ${usage.length - shownLines} more: ${toPrintable(more)}`)
  }
  return {
    problem: explain(
      words,
      understood,
      closest.map(({ outcome }) => outcome),
      (count) => expectedAfter(commands, words.slice(0, count)).next,
    ),
    usage: shown,
  }
}

/** The commands of which a word was left out, behind the name of a host too. */
function lackingOf(commands: readonly Command[], words: readonly string[], isTaken: IsTaken): string[] {
  const [host = '', ...rest] = words
  const plain = isTaken(words.slice(0, 2)) ? [] : fuller(commands, words)
  const isHost = !isTaken([host]) && kindOf('hostname')!.accepts(host)
  if (plain.length > 0 || !isHost || isTaken(rest.slice(0, 2))) return plain
  const asked = commands.filter((command) => grammarOf(command).takesHostname)
  return fuller(asked, rest).map((one) => `${host} ${one}`)
}

const nothing: Outcome = { readings: [], understood: 0, words: [], values: [], faults: [] }

/** @param following what may follow so many of the words, of any command */
function explain(
  words: readonly string[],
  understood: number,
  outcomes: readonly Outcome[],
  following: (count: number) => readonly string[],
): string {
  const unique = (pick: (outcome: Outcome) => readonly string[]) => [...new Set(outcomes.flatMap(pick))]
  const next = [...unique((outcome) => outcome.words), ...unique((outcome) => outcome.values)]
  const typed = words[understood]
  if (typed === undefined) {
    return `${quoted(words)} is not complete${next.length > 0 ? `: ${either(next)} is missing` : ''}.`
  }
  const near = meantBy(
    typed,
    unique((outcome) => outcome.words),
  )
  const faults = unique((outcome) => outcome.faults)
  if (faults.length > 0) return `${quoted([typed])} is not ${either(faults)}.${meaning(near)}`
  if (understood < 2) return `there is no command ${quoted(words)}.${meaning(near)}`
  // A slip may have been taken for a value: in `show bgp arround 1h` for the name of a peer.
  const before = words[understood - 1]!
  const instead = meantBy(before, following(understood - 1))
  const meant = near ?? (instead === before ? undefined : instead)
  const [alone, another] = following(understood)
  const only = meant === undefined && alone && !another ? `: only ${alone} may follow` : ''
  return `${quoted([typed])} is not understood after ${quoted(words.slice(0, understood))}${only}.${meaning(meant)}`
}

/** ` Did you mean ...?`, or nothing where that is not known. */
const meaning = (...meant: readonly (string | undefined)[]) => {
  const known = meant.flatMap((one) => (one === undefined ? [] : [quoted([one])]))
  return known.length === 0 ? '' : ` Did you mean ${either(known)}?`
}

/** Words as they stand in a sentence. */
export function quoted(words: readonly string[]): string {
  const text = toPrintable(words.join(' '))
  return `\`${text.length > 200 ? `${text.slice(0, 200)}...` : text}\``
}

/** `a`, `a or b`, `a, b or c` */
export function either(words: readonly string[]): string {
  if (words.length < 2) return words.join('')
  return `${words.slice(0, -1).join(', ')} or ${words.at(-1)}`
}
