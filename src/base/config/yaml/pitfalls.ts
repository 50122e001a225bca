/** Finds valid YAML that does not mean what its author wrote. It is refused, never corrected. */

import type { Document, Node, Scalar } from 'yaml'
import { findHiddenCharacter } from '../typography.ts'
import { type YamlProblem, yaml } from './library.ts'

/** It names no tag, because the tag may be a password. */
export const TAG_PROBLEM =
  "an unquoted ! starts a YAML tag, which netq does not resolve. Put text in single quotes, as in '!= 1500', or replace the tag with the real value"
const QUOTE_ADVICE = 'put the value in straight quotes'

const LEADING_CURLY_QUOTE = /^[“”„‘’‚]/
const SLASH_COMMENT = /(^|\s)\/[/*]/

/** Returns true for text that is a pitfall unless it is quoted. */
export const needsQuotes = (text: string): boolean =>
  LEADING_CURLY_QUOTE.test(text) || SLASH_COMMENT.test(text) || findHiddenCharacter(text) !== undefined

export function listPitfalls(document: Document.Parsed, source: string): YamlProblem[] {
  const problems: YamlProblem[] = []
  yaml.visit(document, {
    Value(role, node, ancestors) {
      const [start, end] = node.range!
      const written = source.slice(start, end)
      const isInFlow = ancestors.findLast(yaml.isCollection)?.flow === true
      const message =
        describeTag(node) ?? (yaml.isScalar(node) && describeScalar(node, written, role === 'key', isInFlow))
      const hidden = isUnquoted(node) ? findHiddenCharacter(written) : undefined
      if (message) problems.push({ offset: start, message })
      else if (hidden !== undefined)
        problems.push({
          offset: start + written.indexOf(hidden),
          message: `the text has a no-break space or an invisible character. To keep it, ${QUOTE_ADVICE}`,
        })
    },
  })
  return problems
}

const isUnquoted = (node: Node) => yaml.isScalar(node) && !node.type?.startsWith('QUOTE')

/** The library accepts the tag `!`, which would turn the command `! grep ...` into its opposite. */
function describeTag(node: Node): string | undefined {
  const isBare = yaml.isScalar(node) ? node.tag === '!' : node.tag !== undefined
  return isBare ? TAG_PROBLEM : undefined
}

function describeScalar(
  node: Scalar,
  written: string,
  isKey: boolean,
  isInFlow: boolean,
): string | undefined {
  if (node.source === '' && /^>[+-]?\d/.test(written))
    return `an unquoted > starts a block of text, and this one is empty: ${QUOTE_ADVICE}, as in '>5'`
  if (node.type !== yaml.Scalar.PLAIN) return undefined
  if (node.anchor && written === '')
    return `an unquoted & starts an anchor, and no value follows: ${QUOTE_ADVICE}`
  if (isKey && written.endsWith(':')) return `a colon at the end makes this a key: ${QUOTE_ADVICE}`
  if (LEADING_CURLY_QUOTE.test(written)) return `curly quotes do not quote a value: ${QUOTE_ADVICE}`
  if (isInFlow && SLASH_COMMENT.test(written))
    return 'JSON has no comments: remove this one, or write the file as YAML and start it with #'
  return undefined
}
