import { type ClusterStatementASTNode, DotSyntaxError, parse } from '@ts-graphviz/ast'
import { ConfigError } from '../../../base/config/yaml-validation.ts'
import { type DotToken, isSymbol, quoteLineAt } from './dot-tokens.ts'
import { EXAMPLE_EDGE } from './links.ts'

const MAX_NESTING_DEPTH = 32
const GRAPH_KEYWORDS = ['graph', 'digraph', 'subgraph']
const DEFAULTS_KEYWORDS = ['graph', 'node', 'edge']
const isId = (token: DotToken | undefined) => token !== undefined && token.kind !== 'symbol'
const toKeyword = (token: DotToken | undefined) => (token?.kind === 'word' ? token.value.toLowerCase() : '')

/**
 * Parses the statements of a file. Each ID in the result is an index into `tokens`, and each graph is a
 * subgraph whose ID is its keyword.
 *
 * The library gets one canonical spelling, because it refuses some valid DOT (a comment inside an edge, a
 * space after a colon, `[a=1][b=2]`, a second graph) and misreads the compass point `ne`.
 * @throws ConfigError at the first syntax error
 */
export function parseDotStatements(
  path: string,
  text: string,
  tokens: readonly DotToken[],
): ClusterStatementASTNode[] {
  const fail = ({ line, start }: DotToken, cause: string): never => {
    throw new ConfigError([{ path, line, message: `${quoteLineAt(text, start)} ${cause}` }])
  }
  const parts = toCanonicalParts(tokens, fail)
  try {
    const canonical = parts.map(({ spelling }) => spelling).join('')
    // The size of the request bounds the tree.
    return parse(`graph {${canonical}}`, { startRule: 'Graph', maxASTNodes: 0 }).children
  } catch (error) {
    if (!(error instanceof DotSyntaxError)) throw error
    const { location } = (error.cause ?? {}) as { location?: { start: { offset: number } } }
    let offset = (location?.start.offset ?? 0) - 'graph {'.length
    const part = parts.find(({ spelling }) => {
      offset -= spelling.length
      return offset < 0
    })
    const index = part?.index ?? tokens.length
    // An unfinished statement is noticed only at the next one.
    const isUnfinished =
      ['--', '->', ':', '='].some((symbol) => isSymbol(tokens[index - 1], symbol)) ||
      (isSymbol(tokens[index - 2], ':') && isId(tokens[index]))
    const token = (isUnfinished ? undefined : tokens[index]) ?? tokens[index - 1]!
    return fail(token, `is not a valid link; expected an edge such as ${EXAMPLE_EDGE}`)
  }
}

interface CanonicalPart {
  readonly spelling: string
  /** The token that the part stands for. */
  readonly index: number
}

function toCanonicalParts(
  tokens: readonly DotToken[],
  fail: (token: DotToken, cause: string) => never,
): CanonicalPart[] {
  const parts: CanonicalPart[] = []
  const openBraces: DotToken[] = []
  let i = 0
  const emit = (spelling: string) => parts.push({ spelling, index: i })
  const isAhead = (distance: number, symbol: string) => isSymbol(tokens[i + distance], symbol)

  /** Merges consecutive lists. A word without a value is a drawing flag. */
  const emitAttributes = () => {
    const opening = tokens[i]!
    emit('[')
    for (i++; !isAhead(0, ']') || isAhead(1, '['); i++) {
      const token = tokens[i]
      if (isId(token) && isAhead(1, '=') && isId(tokens[i + 2])) {
        emit(`"${i}"="${i + 2}" `)
        i += 2
      } else if (isAhead(0, ']')) i++
      else if (!token || ['[', '{', '}', '--', '->'].some((symbol) => isAhead(0, symbol)))
        fail(opening, 'has a `[` without its `]`')
      else if (toKeyword(token) === 'lldp') fail(token, 'needs a value, such as LLDP="match_type=portdescr"')
    }
    emit('] ')
  }

  for (; i < tokens.length; i++) {
    const token = tokens[i]!
    const keyword = isSymbol(tokens[i - 1], ':') || isSymbol(tokens[i - 1], '=') ? '' : toKeyword(token)
    const hasName = isId(tokens[i + 1]) && isAhead(2, '{')
    if (keyword === 'strict' && GRAPH_KEYWORDS.includes(toKeyword(tokens[i + 1]))) continue
    if (GRAPH_KEYWORDS.includes(keyword) && (hasName || isAhead(1, '{'))) {
      emit(`subgraph "${i}" `)
      if (hasName) i++
    } else if (DEFAULTS_KEYWORDS.includes(keyword) && isAhead(1, '[')) emit(`${keyword} `)
    else if (isId(token)) {
      emit(`"${i}"${isAhead(1, ':') || isAhead(1, '=') ? '' : ' '}`)
      // The reader takes further parts of a port, such as a compass point, from the tokens.
      if (isSymbol(tokens[i - 1], ':')) {
        parts[parts.length - 1] = { spelling: `"${i}" `, index: i }
        while (isAhead(1, ':') && isId(tokens[i + 2])) i += 2
      }
    } else if (token.value === '[') emitAttributes()
    else if (token.value === '{') {
      if (openBraces.push(token) > MAX_NESTING_DEPTH)
        fail(token, `nests more than ${MAX_NESTING_DEPTH} subgraphs; remove some levels`)
      emit('{ ')
    } else if (token.value === '}') {
      // Links after a brace that closes the graph too early still count.
      if (openBraces.pop()) emit('} ')
    } else if (token.value === '--' || token.value === '->') emit('-- ')
    else if (token.value !== ';' && token.value !== ',') emit(token.value)
  }
  const unclosed = openBraces.at(-1)
  if (unclosed) fail(unclosed, 'has a `{` without its `}`; check that the file is complete, and add the `}`')
  return parts
}
