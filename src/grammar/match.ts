import type { QueryArguments } from '../tables/core/table.ts'
import type { GrammarNode, UsageGrammar } from './grammar.ts'
import { findValueType, isPlainWord } from './values.ts'

/** One way to read the words as this line. */
export interface UsageParse {
  readonly args: QueryArguments
  /** The words with abbreviations written out. */
  readonly words: readonly string[]
  readonly abbreviated: number
}

export interface UsageMatch {
  readonly parses: readonly UsageParse[]
  /** How many words were understood before one was not, or before there were no more. */
  readonly consumed: number
  /** Keywords that would have been right there. */
  readonly expectedKeywords: readonly string[]
  /** Values that would have been right there, as `<name>`. */
  readonly expectedValues: readonly string[]
  /** Why the word there is none of the values with a form of their own. */
  readonly typeErrors: readonly string[]
}

interface MatchState {
  readonly position: number
  readonly args: QueryArguments
  readonly words: readonly string[]
  readonly abbreviated: number
}

type Continuation = (state: MatchState) => void

/**
 * Reads words (without `netq`) as a usage line, in every way that is possible.
 * @param isTaken whether words are the beginning of some command: no value is read where another command's
 * word stands
 * @param abbreviate whether keywords may be cut short
 */
export function matchUsage(
  grammar: UsageGrammar,
  words: readonly string[],
  isTaken: (words: readonly string[]) => boolean,
  abbreviate = false,
): UsageMatch {
  const readings = new Map<string, UsageParse>()
  let understood = 0
  let expected = new Set<string>()
  let values = new Set<string>()
  let faults = new Set<string>()

  function reach(at: number): boolean {
    if (at > understood) {
      understood = at
      expected = new Set()
      values = new Set()
      faults = new Set()
    }
    return at === understood
  }

  function walk(node: GrammarNode, state: MatchState, next: Continuation): void {
    switch (node.kind) {
      case 'all':
        walkAll(node.nodes, state, next)
        break
      case 'any':
        walkAny(node.nodes, state, next)
        break
      case 'one':
        for (const choice of node.nodes) walk(choice, state, next)
        break
      case 'word':
        walkWord(node.word, node.setsFlag, state, next)
        break
      case 'value':
        walkValue(node.name, node.variadic, state, next)
    }
  }

  function walkAll(nodes: readonly GrammarNode[], state: MatchState, next: Continuation): void {
    const [first, ...rest] = nodes
    if (first) walk(first, state, (after) => walkAll(rest, after, next))
    else next(state)
  }

  function walkAny(nodes: readonly GrammarNode[], state: MatchState, next: Continuation): void {
    for (const node of nodes) {
      const others = nodes.filter((other) => other !== node)
      walk(node, state, (after) => walkAny(others, after, next))
    }
    next(state)
  }

  function walkWord(word: string, chosen: boolean, state: MatchState, next: Continuation): void {
    const typed = words[state.position]
    if (typed === word || (abbreviate && typed !== undefined && typed !== '' && word.startsWith(typed))) {
      next({
        position: state.position + 1,
        args: chosen ? { ...state.args, [word]: true } : state.args,
        words: [...state.words, word],
        abbreviated: state.abbreviated + (typed === word ? 0 : 1),
      })
    } else if (reach(state.position)) expected.add(word)
  }

  function walkValue(name: string, many: boolean, state: MatchState, next: Continuation): void {
    const typed = words[state.position]
    const fault = typed === undefined ? '' : validateValue(name, typed, state)
    if (typed === undefined || fault !== undefined) {
      if (!reach(state.position)) return
      values.add(`<${name}>`)
      if (fault) faults.add(fault)
      return
    }
    const before = state.args[name]
    const after: MatchState = {
      position: state.position + 1,
      args: { ...state.args, [name]: many && typeof before === 'string' ? `${before} ${typed}` : typed },
      words: [...state.words, typed],
      abbreviated: state.abbreviated,
    }
    if (many) walkValue(name, many, after, next)
    next(after)
  }

  /**
   * Undefined if the word can be this value; else why not, or '' where there is nothing to say but the usage.
   */
  function validateValue(name: string, typed: string, state: MatchState): string | undefined {
    const own = state.words.slice(grammar.takesHostname && state.args.hostname !== undefined ? 1 : 0)
    if (isTaken([...own, typed]) || grammar.keywords.has(typed)) return ''
    const kind = findValueType(name)
    if (kind) return kind.accepts(typed) ? undefined : kind.expected
    if (!isPlainWord(typed)) return ''
    return grammar.typedValues.some((form) => findValueType(form)?.resembles?.test(typed)) ? '' : undefined
  }

  walk(grammar.root, { position: 0, args: {}, words: [], abbreviated: 0 }, (state) => {
    reach(state.position)
    if (state.position === words.length)
      readings.set(JSON.stringify([state.words, Object.entries(state.args).sort()]), state)
  })
  return {
    parses: [...readings.values()],
    consumed: understood,
    expectedKeywords: [...expected],
    expectedValues: [...values],
    typeErrors: [...faults],
  }
}
