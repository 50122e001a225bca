import { compileGlob } from '../parse/glob.ts'
import { createHostMatcher } from './hostname.ts'

export type Labels = Readonly<Record<string, string>>

export interface LabeledNode {
  readonly hostname: string
  readonly labels?: Labels | undefined
}

/** A key is also valid as the end of a Prometheus label name. */
export const LABEL_KEY_PATTERN = /^[a-z][a-z0-9_]{0,31}$/

const MAX_SELECTOR_CHARS = 253
const TERM_PATTERN = /^([^=]*?)(!?)=(.*)$/s
const VALUE_GLOB_PATTERN = /^[\p{L}\p{M}\p{N}_.:/@*?[\]!-]+$/u
const HOSTNAME_GLOB_PATTERN = /^[\w.*?[\]!-]+$/

/** Returns true for a label selector, and false for a hostname or glob, which cannot contain `=`. */
export const isLabelSelector = (pattern: string | undefined): boolean => pattern?.includes('=') === true

/** A space joins terms too, because `+` in the query of a URL arrives as one. */
const splitTerms = (selector: string) => selector.split(/[+ ]/)

/**
 * Returns a sentence without a final period that says what is wrong with a label selector. Returns undefined
 * for a valid selector, and for any hostname pattern.
 */
export function findSelectorProblem(pattern: string): string | undefined {
  if (!isLabelSelector(pattern)) return undefined
  if (pattern.length > MAX_SELECTOR_CHARS)
    return `A label selector can have at most ${MAX_SELECTOR_CHARS} characters`
  if (pattern.includes(','))
    return 'A label selector cannot contain a comma here. Join terms with +, as in role=leaf+site=ams'
  for (const term of splitTerms(pattern)) {
    const [, key, , value = ''] = TERM_PATTERN.exec(term) ?? []
    const isValid =
      key === undefined
        ? HOSTNAME_GLOB_PATTERN.test(term)
        : LABEL_KEY_PATTERN.test(key.toLowerCase()) && VALUE_GLOB_PATTERN.test(value)
    if (!isValid)
      return `${JSON.stringify(pattern)} is not a label selector. Write key=value or key!=value, and join terms with +, as in role=leaf+site=ams*`
  }
  return undefined
}

/**
 * Creates a case-insensitive matcher for a hostname, a glob or a label selector. All terms of a selector must
 * hold: `key=glob`, `key!=glob` (also true without that label) or a hostname glob, joined with `+`. An invalid
 * selector matches no node.
 */
export function createNodeMatcher(pattern: string): (node: LabeledNode) => boolean {
  if (findSelectorProblem(pattern) !== undefined) return () => false
  const terms = (isLabelSelector(pattern) ? splitTerms(pattern) : [pattern]).map(compileTerm)
  return (node) => terms.every((matches) => matches(node))
}

function compileTerm(term: string): (node: LabeledNode) => boolean {
  const [, key, negation, glob = ''] = TERM_PATTERN.exec(term.toLowerCase()) ?? []
  if (key === undefined) {
    const matchesHost = createHostMatcher(term)
    return ({ hostname }) => matchesHost(hostname)
  }
  const matchesValue = compileGlob(glob)
  return ({ labels = {} }) =>
    (Object.hasOwn(labels, key) && matchesValue(labels[key]!.toLowerCase())) !== (negation === '!')
}
