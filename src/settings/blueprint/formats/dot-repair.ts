/**
 * Release 0.1.0 did not read attributes, or count braces. This keeps its blueprints loading: it removes the
 * attributes that are not valid DOT, and closes the graph. Nothing that could be a cable is removed.
 */

import { ConfigError, type ConfigIssue } from '../../../base/config/yaml-validation.ts'
import { parseDotLinks } from './dot.ts'
import { isSymbol, tokenizeDot } from './dot-tokens.ts'
import { type ParsedLinks, quoteSource } from './links.ts'

const COMMENT_OR_STRING = String.raw`/\*[\s\S]*?\*/|//.*|^[ \t]*#.*|"[^"\n]*"`
const ATTRIBUTE_LIST = String.raw`\[[^\]]{0,4096}\]`
const GRAPH_SETTING = String.raw`(?<=^|[;{}])[ \t]*\w+[ \t]*=(?:"[^"\n]*"|[^\n;{}])*`
const ATTRIBUTES = new RegExp(`${COMMENT_OR_STRING}|(${ATTRIBUTE_LIST})|(${GRAPH_SETTING})`, 'gm')
const POSSIBLE_EDGE = /:\s*\S+\s*(--|->|[–—])|(--|->|[–—])\s*[^\s:]+\s*:/
const LLDP_OPTIONS = /\bLLDP\s*=\s*"[^"\n]*"/i

/** Like parseDotLinks, but repairs an invalid file if it can. Each repair is a warning. */
export function parseDotLinksWithRepairs(path: string, text: string): ParsedLinks {
  const original = tryParse(path, text)
  if (isValid(original)) return original
  const warnings: ConfigIssue[] = []
  const repaired = closeBraces(path, removeInvalidAttributes(path, text, warnings), warnings)
  const result = warnings.length > 0 ? tryParse(path, repaired) : original
  return { ...result, warnings: [...warnings, ...result.warnings] }
}

const isValid = ({ issues }: ParsedLinks) => issues.length === 0

function tryParse(path: string, text: string): ParsedLinks {
  try {
    return parseDotLinks(path, text)
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    return { links: [], issues: [...error.issues], warnings: [], skippedPorts: 0 }
  }
}

/** Line numbers do not change, and the matching options in a list are kept. */
function removeInvalidAttributes(path: string, text: string, warnings: ConfigIssue[]): string {
  let line = 1
  let counted = 0
  return text.replace(ATTRIBUTES, (source, list?: string, setting?: string, offset = 0) => {
    if ((list ?? setting) === undefined || POSSIBLE_EDGE.test(source)) return source
    if (isValid(tryParse(path, list === undefined ? source : `edge ${source}`))) return source
    line += text.slice(counted, offset).split('\n').length - 1
    counted = offset
    const message = `ignored ${quoteSource(source)}, which is not valid DOT; put each value in straight quotes`
    warnings.push({ path, line, message })
    const options = list === undefined ? undefined : LLDP_OPTIONS.exec(source)?.[0]
    return (options ? `[${options}]` : '') + source.replace(/[^\n]/g, ' ')
  })
}

function closeBraces(path: string, text: string, warnings: ConfigIssue[]): string {
  const openLines: number[] = []
  try {
    for (const token of tokenizeDot(path, text)) {
      if (isSymbol(token, '{')) openLines.push(token.line)
      else if (isSymbol(token, '}')) openLines.pop()
    }
  } catch (error) {
    if (error instanceof ConfigError) return text
    throw error
  }
  const message =
    'this `{` has no `}`, so the file may be cut off; check that no cable is missing, and add the `}`'
  for (const line of openLines) warnings.push({ path, line, message })
  return `${text}\n${'}'.repeat(openLines.length)}`
}
