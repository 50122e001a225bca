import type { QuerySpec } from '../../tables/core/table.ts'
import { compileUsage, type GrammarNode } from './grammar.ts'
import { matchUsage, type UsageInterpretation } from './match.ts'
import { normalizeArguments } from './normalize-arguments.ts'
import {
  findPlaceholderHelp,
  findPlaceholderType,
  isLeftToPrefix,
  isPlainWord,
  parseRangePlaceholder,
} from './placeholder-types.ts'

/**
 * A named REST parameter derived from a usage line: `asn <number-asn>` becomes `asn=65020`,
 * `[<remote-interface>]` becomes `remote-interface=swp1`, `type (bond|bridge)` becomes `type=bond`, and the
 * bare keyword `[origin]` becomes `origin=true`.
 */
export interface RestParameter {
  readonly name: string
  readonly required: boolean
  /** Names of the values that it accepts, if any: `ip` accepts `<ip>` or `<ip/prefixlen>`. */
  readonly values: readonly string[]
  /** Keywords that it accepts. A parameter with neither choices nor values is a boolean flag. */
  readonly choices: readonly string[]
  /** One line, without a trailing period. */
  readonly description: string
}

export interface RestParameterMapping {
  /** In usage-line order. */
  readonly list: readonly RestParameter[]
  /**
   * Converts parameter values to the arguments of the equivalent command line.
   * @throws InvalidParametersError if they do not match the usage line
   */
  toArguments(input: ReadonlyMap<string, string>): Record<string, string | true>
}

export class InvalidParametersError extends Error {}

/** One position in a usage line: its keywords, and the value or choices that follow them. */
interface Slot {
  /** Absent for fixed keywords. */
  readonly parameter?: string
  readonly required: boolean
  readonly words: readonly { readonly word: string; readonly setsFlag: boolean }[]
  readonly value?: string
  readonly choices?: readonly string[]
}

/** @param fixedWords trailing keywords, such as `json`, that are always supplied and are not parameters */
export function deriveRestParameters(
  usage: string,
  fixedWords: readonly string[] = [],
): RestParameterMapping {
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
      // The parameter's name tells a value from a keyword, so no word is reserved.
      const isUnreserved = (word: string, value: string) => args[value] === word
      const { parses } = matchUsage(grammar, [...words, ...fixedWords], () => false, false, isUnreserved)
      if (parses.some((parse) => haveSameEntries(parse.args, args))) return normalizeArguments(grammar, args)
      throw new InvalidParametersError(`Invalid combination of parameters. Usage: \`${usage}\`.`)
    },
  }
}

/** The parameters of a query with JSON output, which the REST API and the MCP tools share. */
export const deriveQueryParameters = ({ usage, restUsage = usage }: QuerySpec): RestParameterMapping =>
  deriveRestParameters(`[<hostname>] ${restUsage}`, ['json'])

/** Removes the alternatives that the fixed words exclude. */
function withFixedWords(node: GrammarNode, fixedWords: readonly string[]): GrammarNode {
  if (!('nodes' in node)) return node
  const isFixed = (item: GrammarNode) => item.kind === 'word' && fixedWords.includes(item.word)
  const word = node.kind === 'choice' ? node.nodes.find(isFixed) : undefined
  return word ?? { ...node, nodes: node.nodes.map((item) => withFixedWords(item, fixedWords)) }
}

function collectSlots(node: GrammarNode, required: boolean): Slot[] {
  if (node.kind === 'word') return [{ ...toFlag(node), required: false }]
  if (node.kind === 'value')
    return [{ parameter: toParameterName(node.name), required, words: [], value: node.name }]
  if (node.kind !== 'sequence') return node.nodes.flatMap((inner) => collectSlots(inner, false))
  const slots: Slot[] = []
  let words = 0
  for (let i = 0; i < node.nodes.length; i++) {
    const inner = node.nodes[i]!
    const next = node.nodes[i + 1]
    const choice = toChoice(next)
    words += inner.kind === 'word' ? 1 : 0
    if (inner.kind !== 'word') slots.push(...collectSlots(inner, required))
    else if (
      next?.kind === 'value' &&
      !(required && isCommandPrefix(node.nodes, i) && !parseRangePlaceholder(next.name))
    ) {
      slots.push({ parameter: inner.word, required, words: [inner], value: next.name })
      i++
    } else if (choice) {
      // In `show sensors all|temp`, the second word names the command, so the parameter is called `kind`.
      const parameter = words === 2 && required ? 'kind' : inner.word
      slots.push({ parameter, required, words: [inner], ...choice })
      i++
    } else slots.push({ ...(inner.setsFlag ? toFlag(inner) : { words: [inner] }), required: false })
  }
  return slots
}

/**
 * Checks that only keywords and the optional hostname precede this position. Such keywords name the command,
 * as in `diff <text-time>`, not the value. Ranges such as `show vlan <1-4096>` are the exception, because
 * they have no other name.
 */
const isCommandPrefix = (nodes: readonly GrammarNode[], last: number) =>
  nodes.slice(0, last + 1).every(({ kind }, n) => kind === 'word' || (n === 0 && kind === 'optional'))

const toFlag = (node: Extract<GrammarNode, { kind: 'word' }>) => ({ parameter: node.word, words: [node] })
const toParameterName = (value: string) => value.replace(/\/.*/, '')

/** Recognizes a choice among keywords and at most one value. */
function toChoice(node: GrammarNode | undefined): Pick<Slot, 'choices' | 'value'> | undefined {
  if (node?.kind !== 'choice') return undefined
  const choices = node.nodes.flatMap((choice) => (choice.kind === 'word' ? [choice.word] : []))
  const [value, ...others] = node.nodes.flatMap((choice) => (choice.kind === 'value' ? [choice.name] : []))
  const count = choices.length + (value === undefined ? 0 : 1)
  if (choices.length === 0 || others.length > 0 || count < node.nodes.length) return undefined
  return { choices, ...(value === undefined ? {} : { value }) }
}

function toParameter(name: string, slots: readonly Slot[]): RestParameter {
  const values = slots.flatMap(({ value }) => (value === undefined ? [] : [value]))
  const choices = slots.flatMap((slot) => slot.choices ?? [])
  const descriptions = values.flatMap((value) => findPlaceholderHelp(value)?.description ?? [])
  const words = choices.length > 0 ? choices.join(', ') : `same as \`${name}\` on the command line`
  const description = [...(choices.length > 0 ? [words] : []), ...descriptions].join('; or ') || words
  return { name, required: slots.some(({ required }) => required), values, choices, description }
}

/** Throws if a parameter is unknown, has an invalid value, or is required and missing. */
function validateParameters(parameters: readonly RestParameter[], input: ReadonlyMap<string, string>): void {
  for (const [name, text] of input) {
    const parameter = parameters.find((item) => item.name === name)
    if (!parameter) {
      const hint = `Valid parameters: ${parameters.map((item) => item.name).join(', ')}.`
      throw new InvalidParametersError(`Unknown parameter ${JSON.stringify(name)}. ${hint}`)
    }
    const error = findValueError(parameter, text)
    if (error !== undefined) throw new InvalidParametersError(`Parameter ${name} must ${error}.`)
  }
  const missing = parameters.find(({ name, required }) => required && !input.has(name))
  if (missing)
    throw new InvalidParametersError(`Missing required parameter ${missing.name}: ${missing.description}.`)
}

/** Returns the text that follows `Parameter x must`, or undefined if the value is valid. */
function findValueError({ values, choices }: RestParameter, text: string): string | undefined {
  if (choices.includes(text)) return undefined
  if (choices.length > 0 && values.length === 0) return `be one of: ${choices.join(', ')}`
  if (values.length === 0) return ['true', 'false'].includes(text) ? undefined : 'be true or false'
  if (values.some((value) => findPlaceholderType(value)?.accepts(text) ?? isPlainWord(text))) return undefined
  const expected = values.flatMap((value) => findPlaceholderType(value)?.expected ?? [])
  const problem = values.map((value) => findPlaceholderType(value)?.explain?.(text)).find(Boolean)
  if (problem) return `be valid: ${problem}`
  return expected.length > 0 ? `be ${expected.join(' or ')}` : 'not be empty or start with a dash'
}

/** Builds the command-line words for the parameters, and the arguments that those words must parse to. */
function toCommandLine(slots: readonly Slot[], input: ReadonlyMap<string, string>) {
  const words: string[] = []
  const args: Record<string, string | true> = {}
  const used = new Set<string>()
  const valueNames = slots.flatMap(({ value }) => value ?? [])
  for (const { parameter, words: slotWords, value, choices } of slots) {
    const text = parameter === undefined ? undefined : input.get(parameter)
    if (parameter !== undefined) {
      if (text === undefined || used.has(parameter)) continue
      if (value === undefined && !choices && text === 'false') continue
      // `<ip>` and `<ip/prefixlen>` share a parameter name; use the slot whose type fits.
      if (
        value !== undefined &&
        !choices?.includes(text) &&
        (isLeftToPrefix(value, text, valueNames) || !(findPlaceholderType(value)?.accepts(text) ?? true))
      )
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

function haveSameEntries(a: UsageInterpretation['args'], b: UsageInterpretation['args']): boolean {
  const names = Object.keys(a)
  return names.length === Object.keys(b).length && names.every((name) => a[name] === b[name])
}
