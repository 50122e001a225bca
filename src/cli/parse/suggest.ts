import { editDistance, findNearestWord } from '../../base/text/parse/edit-distance.ts'
import { type CliCommand, getCommandGrammar } from '../core/command.ts'

/* "Did you mean" suggestions, based on edit distance. */

/** Suggested as well, because users type them as keywords (`netq version`). */
const GLOBAL_OPTIONS = ['--help', '--version', '--watch']

/**
 * Returns the word that the user probably meant, or undefined if none is close enough.
 * @param getKey selects the part of a candidate to compare
 */
export function suggestWord(
  typed: string,
  words: readonly string[],
  getKey = (word: string) => word,
): string | undefined {
  // Ignore leading dashes: other tools spell these `--json` and `version`.
  const normalize = (word: string) => getKey(word).replace(/^--?/, '')
  const nearest = findNearestWord(typed.replace(/^--?/, ''), [...words, ...GLOBAL_OPTIONS], normalize)
  if (!nearest) return undefined
  const maxDistance = Math.max(1, Math.min(typed.length, normalize(nearest.word).length) / 3)
  return nearest.distance <= maxDistance ? nearest.word : undefined
}

/** Edit distance between the words and a command's leading keywords. Missing trailing words cost little. */
export function measureCommandEditDistance(
  command: CliCommand,
  words: readonly string[],
  hostnameCost: number,
): number {
  const { prefixes, takesHostname } = getCommandGrammar(command)
  const longest = Math.max(...prefixes.map((text) => text.split(' ').length))
  const costs = prefixes
    .map((text) => text.split(' '))
    .filter((path) => path.length === longest)
    .flatMap((path) =>
      (takesHostname ? [0, 1] : [0]).map(
        (skip) => measurePathDistance(path, words.slice(skip)) + skip * hostnameCost,
      ),
    )
  return Math.min(...costs)
}

function measurePathDistance(path: readonly string[], words: readonly string[]): number {
  return path.reduce((sum, word, index) => {
    const typed = words[index]
    if (typed === undefined) return sum + 0.1
    if (word.startsWith(typed) && typed !== '') return sum + (word === typed ? 0 : 0.1)
    // Beyond two edits, all wrong words are equally wrong.
    return sum + Math.min(2, editDistance(typed, word))
  }, 0)
}

const MAX_OMITTED_WORDS = 2

/**
 * Finds command prefixes that contain the first two words with keywords omitted, such as `show ip routes` for
 * `show routes`. The second word may be abbreviated. Fewest omissions come first.
 */
export function suggestOmittedWords(commands: readonly CliCommand[], words: readonly string[]): string[] {
  const [first = '', second = ''] = words
  if (second.length < 3) return []
  const found = new Map<string, number>()
  for (const prefix of commands.flatMap((command) => getCommandGrammar(command).prefixes)) {
    const path = prefix.split(' ')
    const omitted = path.length - 2
    const matches = path.slice(0, -1).includes(first) && path.at(-1)!.startsWith(second)
    if (matches && omitted > 0 && omitted <= MAX_OMITTED_WORDS) found.set(prefix, omitted)
  }
  return [...found].sort(([, a], [, b]) => a - b).map(([prefix]) => prefix)
}

const MIN_SEARCHED_CHARS = 4

/** Selects the commands that have a keyword like the word, or else those whose summaries mention it. */
export function selectByWord(commands: readonly CliCommand[], word: string): CliCommand[] {
  const listKeywords = (command: CliCommand) =>
    getCommandGrammar(command).prefixes.map((prefix) => prefix.split(' ').at(-1)!)
  const keyword = suggestWord(word, commands.flatMap(listKeywords))
  const named = commands.filter((command) => keyword !== undefined && listKeywords(command).includes(keyword))
  if (named.length > 0 || word.length < MIN_SEARCHED_CHARS) return named
  const isMentioned = (text: string) => text.startsWith(word.toLowerCase())
  return commands.filter(({ summary }) => summary.toLowerCase().split(' ').some(isMentioned))
}
