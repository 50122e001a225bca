import { findValueType } from './values.ts'

/**
 * A usage line, parsed. The line itself is the parser of its command, its help and its completion:
 *
 * | notation | meaning |
 * |---|---|
 * | `show` | this word |
 * | `<name>` | a value; what it must look like follows from its name (values.ts) |
 * | `<name>...` | one value or more, given as one text with spaces between them |
 * | `[ ... ]` | may be left out; groups that follow one another may come in any order, each once |
 * | `(a\|b c\|d)` | one of these; also inside `[ ]`, and without brackets between single words: `ip\|ipv6` |
 */
export type GrammarNode =
  | { readonly kind: 'word'; readonly word: string; readonly setsFlag: boolean }
  | { readonly kind: 'value'; readonly name: string; readonly variadic: boolean }
  | { readonly kind: 'all'; readonly nodes: readonly GrammarNode[] }
  | { readonly kind: 'one'; readonly nodes: readonly GrammarNode[] }
  | { readonly kind: 'any'; readonly nodes: readonly GrammarNode[] }

export interface UsageGrammar {
  /** The line without `netq`. */
  readonly usage: string
  readonly root: GrammarNode
  readonly takesHostname: boolean
  /** Words that a value of this line may not be, because they are its keywords after the fixed beginning. */
  readonly keywords: ReadonlySet<string>
  /** Names of all its values, in their order. */
  readonly values: readonly string[]
  /** Names of its values that have a form of their own, such as `ip`. */
  readonly typedValues: readonly string[]
  /** The beginnings of fixed words: `show`, `show interfaces`, `show interfaces type`, ... */
  readonly prefixes: readonly string[]
}

/**
 * Throws an Error that quotes the line if the line is not well formed: a fault of the program, not of its
 * user.
 */
export function compileUsage(usage: string): UsageGrammar {
  const root = parseUsage(usage)
  const nodes = root.kind === 'all' ? root.nodes : [root]
  const takesHostname = isHostname(nodes[0])
  const fixed = takesHostname ? nodes.slice(1) : nodes
  const start = fixed.findIndex((node) => node.kind !== 'word')
  const rest = start < 0 ? [] : fixed.slice(start)
  return {
    usage,
    root,
    takesHostname,
    keywords: new Set(rest.flatMap(collectKeywords)),
    values: [...new Set(collectValueNames(root))],
    typedValues: rest.flatMap(collectValueNames).filter((name) => findValueType(name)?.resembles),
    prefixes: collectPrefixes(fixed),
  }
}

function isHostname(node: GrammarNode | undefined): boolean {
  const inner = node?.kind === 'any' ? node.nodes[0] : undefined
  return inner?.kind === 'value' && inner.name === 'hostname'
}

function parseUsage(usage: string): GrammarNode {
  const tokens = usage.match(/<[^>]*>(?:\.\.\.)?|[[\]()|]|[^\s[\]()|<>]+/g) ?? []
  let position = 0
  const malformed = () => new Error(`malformed usage line \`${usage}\``)

  function parseItem(setsFlag: boolean): GrammarNode {
    const token = tokens[position++]
    if (token === undefined || token === ')' || token === ']' || token === '|') throw malformed()
    if (token === '(' || token === '[') {
      const inner = parseAlternatives()
      if (tokens[position++] !== (token === '(' ? ')' : ']')) throw malformed()
      return token === '(' ? inner : { kind: 'any', nodes: [inner] }
    }
    if (!token.startsWith('<')) return { kind: 'word', word: token, setsFlag: setsFlag }
    const name = token.slice(1, token.indexOf('>'))
    return { kind: 'value', name, variadic: token.endsWith('...') }
  }

  /** Inside brackets, where `|` separates whole sequences. */
  function parseAlternatives(): GrammarNode {
    const found: GrammarNode[] = []
    do {
      const nodes: GrammarNode[] = []
      while (position < tokens.length && !')]|'.includes(tokens[position]!)) nodes.push(parseItem(true))
      if (nodes.length === 0) throw malformed()
      found.push(toSequence(nodes))
    } while (tokens[position] === '|' && position++ >= 0)
    return found.length === 1 ? found[0]! : { kind: 'one', nodes: found }
  }

  const nodes: GrammarNode[] = []
  while (position < tokens.length) {
    const choices = [parseItem(tokens[position + 1] === '|')]
    while (tokens[position] === '|') {
      position++
      choices.push(parseItem(true))
    }
    nodes.push(choices.length === 1 ? choices[0]! : { kind: 'one', nodes: choices })
  }
  if (nodes.length === 0) throw malformed()
  return toSequence(nodes)
}

/** Joins optional groups that follow one another: their order is free. */
function toSequence(nodes: readonly GrammarNode[]): GrammarNode {
  const joined: GrammarNode[] = []
  nodes.forEach((node, index) => {
    const previous = joined.at(-1)
    // The host name stays in front: it is not one of the command's own options.
    if (node.kind === 'any' && previous?.kind === 'any' && !(index === 1 && isHostname(previous)))
      joined[joined.length - 1] = { kind: 'any', nodes: [...previous.nodes, ...node.nodes] }
    else joined.push(node)
  })
  return joined.length === 1 ? joined[0]! : { kind: 'all', nodes: joined }
}

function collectKeywords(node: GrammarNode): string[] {
  if (node.kind === 'word') return [node.word]
  return node.kind === 'value' ? [] : node.nodes.flatMap(collectKeywords)
}

function collectValueNames(node: GrammarNode): string[] {
  if (node.kind === 'value') return [node.name]
  return node.kind === 'word' ? [] : node.nodes.flatMap(collectValueNames)
}

function collectPrefixes(nodes: readonly GrammarNode[]): string[] {
  const found: string[] = []
  let paths = ['']
  for (const node of nodes) {
    const choices = node.kind === 'one' ? node.nodes : [node]
    if (!choices.every((choice) => choice.kind === 'word')) break
    paths = paths.flatMap((path) => choices.map((choice) => `${path} ${choice.word}`.trim()))
    found.push(...paths)
  }
  return found
}
