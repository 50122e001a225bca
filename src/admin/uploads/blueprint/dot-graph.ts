import { DotSyntaxError, type GraphASTNode, parse } from '@ts-graphviz/ast'
import { ConfigError, type ConfigIssue } from '../../../base/config/config-error.ts'
import { EXAMPLE_EDGE, quoteLineAt } from './links.ts'

const MAX_SUBGRAPH_LEVELS = 32

interface Position {
  readonly offset: number
  readonly line: number
}

/**
 * Parses a file that has exactly one complete graph.
 * @throws ConfigError at the first syntax error
 */
export function parseDotGraph(path: string, text: string): GraphASTNode {
  // The size of the request bounds the input and the tree.
  const limits = { maxInputSize: 0, maxASTNodes: 0, maxNestingDepth: MAX_SUBGRAPH_LEVELS + 1 }
  try {
    return parse(text, limits).children.find((child) => child.type === 'Graph')!
  } catch (error) {
    if (!(error instanceof DotSyntaxError)) throw error
    throw new ConfigError([{ path, ...describeError(text, error) }])
  }
}

function describeError(text: string, error: DotSyntaxError): Omit<ConfigIssue, 'path'> {
  const { location } = (error.cause ?? {}) as { location?: { start: Position } }
  if (!location) {
    // The library checks the depth before it parses, and gives that position only in its message.
    const line = Number(/\(line (\d+)/.exec(error.message)?.[1] ?? 1)
    return { line, message: `this nests more than ${MAX_SUBGRAPH_LEVELS} subgraphs; remove some levels` }
  }
  const { offset, line } = location.start
  if (offset >= text.length) return describeEarlyEnd(text)
  const advice = /^-[->]/.test(text.slice(offset, offset + 2))
    ? 'join two ends with `--` in a graph, and with `->` in a digraph'
    : `write one graph, with each name and value in straight quotes: graph { ${EXAMPLE_EDGE} }`
  const found = describeCharacter(text.codePointAt(offset)!)
  return { line, message: `${quoteLineAt(text, offset)} has an unexpected ${found}; ${advice}` }
}

/** After a missing quote, names and the text between them swap roles, up to the end of the file. */
function describeEarlyEnd(text: string): Omit<ConfigIssue, 'path'> {
  const hasOddQuotes = (part: string) => part.replaceAll('\\"', '').split('"').length % 2 === 0
  const lines = text.trimEnd().split('\n')
  const incomplete = 'check that the file is complete'
  if (hasOddQuotes(text))
    return {
      line: lines.findIndex(hasOddQuotes) + 1,
      message: `a quote is not closed; ${incomplete}, and put each name between two straight quotes (")`,
    }
  return {
    line: lines.length,
    message: `the file ends before its graph does; ${incomplete}, and that each \`{\`, \`[\` and \`/*\` is closed`,
  }
}

function describeCharacter(code: number): string {
  const character = String.fromCodePoint(code)
  if (character === '\n') return 'line break'
  if (character === ' ') return 'space'
  if (/[!-~]/.test(character)) return `\`${character}\``
  return `character U+${code.toString(16).toUpperCase().padStart(4, '0')}`
}
