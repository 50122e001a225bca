import { compileUsage, type GrammarNode } from './grammar.ts'
import { matchUsage } from './match.ts'
import { findValueHelp, findValueType, isPlainWord, parseRangeName } from './values.ts'

/**
 * What a usage line takes, as parameters with names: `asn <number-asn>` is `asn=65020`,
 * `[<remote-interface>]` is `remote-interface=swp1`, `type (bond|bridge)` is `type=bond`, and a word by
 * itself, `[origin]`, is `origin=true`.
 */
export interface UsageParameter {
  readonly name: string
  readonly required: boolean
  /**
   * The values that it can be, by their names in the line: `ip` is `<ip>` or `<ip/prefixlen>`. Empty: it is
   * words.
   */
  readonly values: readonly string[]
  /**
   * The words of the line that it can be, besides its values; none and no values: it is a word that is there
   * or not.
   */
  readonly choices: readonly string[]
  /** In one line, without a full stop. */
  readonly description: string
}

export interface UsageParameters {
  /** In the order of the line. */
  readonly list: readonly UsageParameter[]
  /**
   * The arguments that the command would have. Throws BadParameters if the line cannot be read so.
   * @param input texts by the names of parameters
   */
  toArguments(input: ReadonlyMap<string, string>): Record<string, string | true>
}

/** What was asked makes no sense; the message is one sentence. */
export class InvalidParametersError extends Error {}

/** One place of a line, with what is said there. */
interface Slot {
  /** Absent: the words are there in any case. */
  readonly parameter?: string
  readonly required: boolean
  readonly words: readonly { readonly word: string; readonly setsFlag: boolean }[]
  readonly value?: string
  readonly choices?: readonly string[]
}

/** @param fixedWords words at the end of the line that are said in any case, and are no parameters */
export function deriveParameters(usage: string, fixedWords: readonly string[] = []): UsageParameters {
  const grammar = compileUsage(usage)
  const slots = collectSlots(withFixedWords(grammar.root, fixedWords), true).filter(
    ({ parameter = '' }) => !fixedWords.includes(parameter),
  )
  const byName = Map.groupBy(slots, ({ parameter }) => parameter)
  const parameters = [...byName].flatMap(([name, sameName]) =>
    name === undefined ? [] : [toParameter(name, sameName)],
  )
  return {
    list: parameters,
    toArguments(input) {
      validateParameters(parameters, input)
      const { words, args } = toCommandLine(slots, input)
      for (const word of fixedWords) args[word] = true
      const { parses } = matchUsage(grammar, [...words, ...fixedWords], () => false)
      if (parses.some((parse) => haveSameEntries(parse.args, args))) return args
      throw new InvalidParametersError(`Invalid combination of parameters. Usage: \`${usage}\`.`)
    },
  }
}

/** The line without what can only be said in the place of these words. */
function withFixedWords(node: GrammarNode, fixedWords: readonly string[]): GrammarNode {
  if (!('nodes' in node)) return node
  const isFixed = (item: GrammarNode) => item.kind === 'word' && fixedWords.includes(item.word)
  const word = node.kind === 'one' ? node.nodes.find(isFixed) : undefined
  return word ?? { ...node, nodes: node.nodes.map((item) => withFixedWords(item, fixedWords)) }
}

function collectSlots(node: GrammarNode, required: boolean): Slot[] {
  if (node.kind === 'word') return [{ ...toFlag(node), required: false }]
  if (node.kind === 'value')
    return [{ parameter: toParameterName(node.name), required, words: [], value: node.name }]
  if (node.kind !== 'all') return node.nodes.flatMap((inner) => collectSlots(inner, false))
  const slots: Slot[] = []
  let words = 0
  for (let i = 0; i < node.nodes.length; i++) {
    const [inner, next] = [node.nodes[i]!, node.nodes[i + 1]]
    const choice = toChoice(next)
    words += inner.kind === 'word' ? 1 : 0
    if (inner.kind !== 'word') slots.push(...collectSlots(inner, required))
    else if (
      next?.kind === 'value' &&
      !(required && isCommandPrefix(node.nodes, i) && !parseRangeName(next.name))
    ) {
      slots.push({ parameter: inner.word, required, words: [inner], value: next.name })
      i++
    } else if (choice) {
      // Of `show sensors all|temp` the second word is what is shown.
      slots.push({
        parameter: words === 2 && required ? 'kind' : inner.word,
        required,
        words: [inner],
        ...choice,
      })
      i++
    } else slots.push({ ...(inner.setsFlag ? toFlag(inner) : { words: [inner] }), required: false })
  }
  return slots
}

/**
 * Whether only words stand up to this one, and the host. They say what `diff <text-time>` does, and not what
 * the value is; but `<1-4096>` in `show vlan <1-4096>` has no other name.
 */
const isCommandPrefix = (nodes: readonly GrammarNode[], last: number) =>
  nodes.slice(0, last + 1).every(({ kind }, n) => kind === 'word' || (n === 0 && kind === 'any'))

const toFlag = (node: Extract<GrammarNode, { kind: 'word' }>) => ({ parameter: node.word, words: [node] })
const toParameterName = (value: string) => value.replace(/\/.*/, '')

/** What can be said in one place: some words, or also a value that is none of them. */
function toChoice(node: GrammarNode | undefined): Pick<Slot, 'choices' | 'value'> | undefined {
  if (node?.kind !== 'one') return undefined
  const choices = node.nodes.flatMap((choice) => (choice.kind === 'word' ? [choice.word] : []))
  const [value, ...others] = node.nodes.flatMap((choice) => (choice.kind === 'value' ? [choice.name] : []))
  const count = choices.length + (value === undefined ? 0 : 1)
  if (choices.length === 0 || others.length > 0 || count < node.nodes.length) return undefined
  return { choices, ...(value === undefined ? {} : { value }) }
}

function toParameter(name: string, slots: readonly Slot[]): UsageParameter {
  const values = slots.flatMap(({ value }) => (value === undefined ? [] : [value]))
  const choices = slots.flatMap((slot) => slot.choices ?? [])
  const descriptions = values.flatMap((value) => findValueHelp(value)?.description ?? [])
  const words = choices.length > 0 ? choices.join(', ') : `same as \`${name}\` on the command line`
  const description = [...(choices.length > 0 ? [words] : []), ...descriptions].join('; or ') || words
  return { name, required: slots.some(({ required }) => required), values, choices, description: description }
}

/** Throws unless each parameter that is given is one, and has what it can be; and if one is missing. */
function validateParameters(parameters: readonly UsageParameter[], input: ReadonlyMap<string, string>): void {
  for (const [name, text] of input) {
    const parameter = parameters.find((item) => item.name === name)
    if (!parameter) {
      const names = parameters.map((item) => item.name).join(', ')
      throw new InvalidParametersError(
        `Unknown parameter ${JSON.stringify(name)}. Valid parameters: ${names}.`,
      )
    }
    const error = findValueError(parameter, text)
    if (error !== undefined) throw new InvalidParametersError(`Parameter ${name} must ${error}.`)
  }
  const missing = parameters.find(({ name, required }) => required && !input.has(name))
  if (missing)
    throw new InvalidParametersError(`Missing required parameter ${missing.name}: ${missing.description}.`)
}

/** What completes `The parameter x is ...`; undefined if nothing is wrong. */
function findValueError({ values, choices }: UsageParameter, text: string): string | undefined {
  if (choices.includes(text)) return undefined
  if (choices.length > 0 && values.length === 0) return `be one of: ${choices.join(', ')}`
  if (values.length === 0) return ['true', 'false'].includes(text) ? undefined : 'be true or false'
  if (values.some((value) => findValueType(value)?.accepts(text) ?? isPlainWord(text))) return undefined
  const expected = values.flatMap((value) => findValueType(value)?.expected ?? [])
  return expected.length > 0 ? `be ${expected.join(' or ')}` : 'not be empty or start with a dash'
}

/** The words that the parameters are in the line, and the arguments that they are to be read as. */
function toCommandLine(slots: readonly Slot[], input: ReadonlyMap<string, string>) {
  const words: string[] = []
  const args: Record<string, string | true> = {}
  const used = new Set<string>()
  for (const { parameter, words: slotWords, value, choices } of slots) {
    const text = parameter === undefined ? undefined : input.get(parameter)
    if (parameter !== undefined) {
      if (text === undefined || used.has(parameter)) continue
      if (value === undefined && !choices && text === 'false') continue
      // `<ip>` and `<ip/prefixlen>` have the same name: it is the one that it can be.
      if (value !== undefined && !choices?.includes(text) && !(findValueType(value)?.accepts(text) ?? true))
        continue
      used.add(parameter)
    }
    for (const { word, setsFlag } of slotWords) {
      words.push(word)
      if (setsFlag) args[word] = true
    }
    if (text === undefined) continue
    if (choices?.includes(text)) args[text] = true
    else if (value !== undefined) args[value] = text
    if (value !== undefined || choices) words.push(text)
  }
  return { words, args }
}

function haveSameEntries(
  item: Readonly<Record<string, unknown>>,
  other: Readonly<Record<string, unknown>>,
): boolean {
  const names = Object.keys(item)
  return names.length === Object.keys(other).length && names.every((name) => item[name] === other[name])
}
