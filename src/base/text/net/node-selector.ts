import { compileGlob, isGlobPattern } from '../parse/glob.ts'
import { createHostMatcher } from './hostname.ts'
import { LABEL_KEY_PATTERN, type Labels } from './labels.ts'

export interface LabeledNode {
  readonly hostname: string
  readonly labels?: Labels | undefined
}

const MAX_SELECTOR_CHARS = 253
const TERM_PATTERN = /^([^=]*?)(!?)=(.*)$/s
const VALUE_GLOB_PATTERN = /^[\p{L}\p{M}\p{N}_.:/@*?[\]!-]+$/u
const HOSTNAME_GLOB_PATTERN = /^[\w.*?[\]!-]+$/

/** Returns true for a label selector, and false for a hostname or glob, which cannot contain `=`. */
export const isLabelSelector = (pattern: string | undefined): boolean => pattern?.includes('=') === true

/** Returns true for a glob or a label selector, and false for a plain name. */
export const selectsSeveral = (pattern: string): boolean => isLabelSelector(pattern) || isGlobPattern(pattern)

/** A space joins terms too, because `+` in the query of a URL arrives as one. */
export const splitSelectorTerms = (selector: string) => selector.split(/[+ ]/)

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
  for (const term of splitSelectorTerms(pattern)) {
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

/** Splits `leaf01:swp51` at the first colon, since the name of a port may have more. */
export function splitLinkSelector(text: string): { readonly node: string; readonly port: string } {
  const [node = '', ...port] = text.split(':')
  return { node, port: port.join(':') }
}

/** Returns true for a well-formed hostname, glob or label selector. */
export const isNodePattern = (pattern: string): boolean =>
  isLabelSelector(pattern) ? findSelectorProblem(pattern) === undefined : HOSTNAME_GLOB_PATTERN.test(pattern)

/**
 * Creates a case-insensitive matcher for a hostname, a glob or a label selector. All terms of a selector must
 * hold: `key=glob`, `key!=glob` (also true without that label) or a hostname glob, joined with `+`. An
 * invalid selector matches no node.
 */
export function createNodeMatcher(pattern: string): (node: LabeledNode) => boolean {
  if (findSelectorProblem(pattern) !== undefined) return () => false
  const terms = (isLabelSelector(pattern) ? splitSelectorTerms(pattern) : [pattern]).map(compileTerm)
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

/** Creates a matcher of hostnames. A label selector matches those of `nodes` that it selects. */
export function bindNodeMatcher(
  pattern: string,
  nodes: readonly LabeledNode[],
): (hostname: string) => boolean {
  if (!isLabelSelector(pattern)) return createHostMatcher(pattern)
  const selected = new Set(nodes.filter(createNodeMatcher(pattern)).map(({ hostname }) => hostname))
  return (hostname) => selected.has(hostname)
}

export interface LabelLookup {
  getLabels(hostname: string): Labels | undefined
}

/** Creates a matcher of hostnames that looks up labels as it goes, and only for a label selector. */
export function compileHostMatcher(pattern: string, nodes: LabelLookup): (hostname: string) => boolean {
  if (!isLabelSelector(pattern)) return createHostMatcher(pattern)
  const matches = createNodeMatcher(pattern)
  return (hostname) => matches({ hostname, labels: nodes.getLabels(hostname) })
}
