import type { QueryArguments } from '../../tables/core/table.ts'
import type { GrammarNode, UsageGrammar } from './grammar.ts'
import { findPlaceholderType, isLeftToPrefix, isPlainWord, STANDARD_INPUT } from './placeholder-types.ts'

/** One valid interpretation of the words. */
export interface UsageInterpretation {
  readonly args: QueryArguments
  /** The words with abbreviations expanded. */
  readonly words: readonly string[]
  readonly abbreviated: number
}

export interface UsageMatch {
  readonly parses: readonly UsageInterpretation[]
  /** The largest number of words that any interpretation consumed. */
  readonly consumed: number
  /** Keywords that would be valid at that position. */
  readonly expectedKeywords: readonly string[]
  /** Values that would be valid at that position, as `<name>`. */
  readonly expectedValues: readonly string[]
  /** The value types that the word at that position failed to match. */
  readonly typeErrors: readonly string[]
  /** The value at that position and why it is invalid, if its type can tell. */
  readonly nearMiss?: { readonly text: string; readonly problem: string } | undefined
}

interface MatchState extends UsageInterpretation {
  readonly position: number
}

type Continuation = (state: MatchState) => void

/** Enough for `Sat Dec 26 2026 06:00:00 GMT+0100` and the longer forms of `date`. */
const MAX_VALUE_WORDS = 8

export const isAbbreviation = (typed: string, keyword: string): boolean =>
  typed !== '' && keyword.startsWith(typed)

/**
 * Matches words (without `netq`) against a usage line, and returns every valid interpretation.
 * @param isCommandPrefix prevents another command's keyword from being parsed as a value
 * @param abbreviate whether keywords may be abbreviated
 * @param isUnreserved whether a word may be this value even if it is a keyword
 */
export function matchUsage(
  grammar: UsageGrammar,
  words: readonly string[],
  isCommandPrefix: (words: readonly string[]) => boolean,
  abbreviate = false,
  isUnreserved: (word: string, value: string) => boolean = () => false,
): UsageMatch {
  const parses = new Map<string, UsageInterpretation>()
  let consumed = 0
  let expected = new Set<string>()
  let values = new Set<string>()
  let typeErrors = new Set<string>()
  let nearMiss: UsageMatch['nearMiss']

  function recordProgress(position: number): boolean {
    if (position > consumed) {
      consumed = position
      expected = new Set()
      values = new Set()
      typeErrors = new Set()
      nearMiss = undefined
    }
    return position === consumed
  }

  function walk(node: GrammarNode, state: MatchState, next: Continuation): void {
    if (node.kind === 'word') walkWord(node.word, node.setsFlag, state, next)
    else if (node.kind === 'value') walkValue(node.name, node.variadic, state, next)
    else if (node.kind === 'sequence') walkSequence(node.nodes, state, next)
    else if (node.kind === 'optional') walkOptional(node.nodes, state, next)
    else for (const choice of node.nodes) walk(choice, state, next)
  }

  function walkSequence(nodes: readonly GrammarNode[], state: MatchState, next: Continuation): void {
    const [first, ...rest] = nodes
    if (first) walk(first, state, (after) => walkSequence(rest, after, next))
    else next(state)
  }

  function walkOptional(nodes: readonly GrammarNode[], state: MatchState, next: Continuation): void {
    for (const node of nodes) {
      const others = nodes.filter((other) => other !== node)
      walk(node, state, (after) => walkOptional(others, after, next))
    }
    next(state)
  }

  function walkWord(word: string, setsFlag: boolean, state: MatchState, next: Continuation): void {
    const typed = words[state.position]
    if (typed === word || (abbreviate && typed !== undefined && isAbbreviation(typed, word))) {
      next({
        position: state.position + 1,
        args: setsFlag ? { ...state.args, [word]: true } : state.args,
        words: [...state.words, word],
        abbreviated: state.abbreviated + (typed === word ? 0 : 1),
      })
    } else if (recordProgress(state.position)) expected.add(word)
  }

  /** Takes the longest run of words that forms one value, so that no part of it becomes another argument. */
  function takeValueWords(name: string, { position, words: before }: MatchState): readonly string[] {
    const joins = findPlaceholderType(name)?.joins
    const run = words.slice(position, position + (joins ? MAX_VALUE_WORDS : 1))
    while (run.length > 1 && !joins?.(run, before)) run.pop()
    return run
  }

  function walkValue(name: string, variadic: boolean, state: MatchState, next: Continuation): void {
    const run = takeValueWords(name, state)
    const typed = run.length === 0 ? undefined : run.join(' ')
    const typeError = typed === undefined ? '' : validateValue(name, typed, state)
    if (typed === undefined || typeError !== undefined) {
      if (!recordProgress(state.position)) return
      values.add(`<${name}>`)
      if (!typeError || typed === undefined) return
      typeErrors.add(typeError)
      const problem = findPlaceholderType(name)?.explain?.(typed)
      if (problem) nearMiss = { text: typed, problem }
      return
    }
    const previous = state.args[name]
    const value = variadic && typeof previous === 'string' ? `${previous} ${typed}` : typed
    const after: MatchState = {
      position: state.position + run.length,
      args: { ...state.args, [name]: value },
      words: [...state.words, ...run],
      abbreviated: state.abbreviated,
    }
    if (variadic) walkValue(name, variadic, after, next)
    next(after)
  }

  /** Returns undefined for a valid value; otherwise the expected type, or '' if there is none to name. */
  function validateValue(name: string, typed: string, state: MatchState): string | undefined {
    const commandWords = state.words.slice(grammar.takesHostname && state.args.hostname !== undefined ? 1 : 0)
    const type = findPlaceholderType(name)
    // No option can come first, so a leading hostname may be named like one: `probe diff 2h 1h`.
    const isOption = state.position > 0 && grammar.keywords.has(typed) && !type?.acceptsKeywords
    const isKeyword = isOption || isCommandPrefix([...commandWords, typed])
    if (isKeyword && !isUnreserved(typed, name)) return ''
    if (isLeftToPrefix(name, typed, grammar.values)) return ''
    if (type) return type.accepts(typed) ? undefined : type.expected
    if (!isPlainWord(typed) && !(name === 'file' && typed === STANDARD_INPUT)) return ''
    const others = grammar.typedValues.map((other) => findPlaceholderType(other)!)
    return others.some((other) => other.resembles?.test(typed) || other.accepts(typed)) ? '' : undefined
  }

  walk(grammar.root, { position: 0, args: {}, words: [], abbreviated: 0 }, (state) => {
    recordProgress(state.position)
    if (state.position === words.length)
      parses.set(JSON.stringify([state.words, Object.entries(state.args).sort()]), state)
  })
  return {
    parses: [...parses.values()],
    consumed,
    expectedKeywords: [...expected],
    expectedValues: [...values],
    typeErrors: [...typeErrors],
    nearMiss,
  }
}
