import { findPlaceholderType } from './placeholder-types.ts'

/**
 * A parsed usage line. One usage line defines the parser, help and completion of a command:
 *
 * | notation | meaning |
 * |---|---|
 * | `show` | a keyword |
 * | `<name>` | a value, whose name determines its type (placeholder-types.ts) |
 * | `<name>...` | one or more values, joined with spaces into one argument |
 * | `[ ... ]` | optional; adjacent optional groups may appear in any order, each at most once |
 * | `(a\|b c\|d)` | alternatives; also inside `[ ]`, or bare between single keywords: `ip\|ipv6` |
 */
export type GrammarNode =
  | { readonly kind: 'word'; readonly word: string; readonly setsFlag: boolean }
  | { readonly kind: 'value'; readonly name: string; readonly variadic: boolean }
  | { readonly kind: 'sequence' | 'choice' | 'optional'; readonly nodes: readonly GrammarNode[] }

export interface UsageGrammar {
  /** The usage line without `netq`. */
  readonly usage: string
  readonly root: GrammarNode
  readonly takesHostname: boolean
  /** Keywords after the fixed prefix. They are reserved, so no value of this command may equal one. */
  readonly keywords: ReadonlySet<string>
  /** Names of all values, in order. */
  readonly values: readonly string[]
  /** Names of the values with a recognizable format, such as `ip`. */
  readonly typedValues: readonly string[]
  /** Every prefix of the leading keywords: `show`, `show interfaces`, `show interfaces type`. */
  readonly prefixes: readonly string[]
}

/** Throws if the usage line is malformed, which is a programming error. */
export function compileUsage(usage: string): UsageGrammar {
  const root = parseUsage(usage)
  const nodes = root.kind === 'sequence' ? root.nodes : [root]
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
    typedValues: rest.flatMap(collectValueNames).filter((name) => findPlaceholderType(name)?.resembles),
    prefixes: collectPrefixes(fixed),
  }
}

function isHostname(node: GrammarNode | undefined): boolean {
  const inner = node?.kind === 'optional' ? node.nodes[0] : undefined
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
      return token === '(' ? inner : { kind: 'optional', nodes: [inner] }
    }
    if (!token.startsWith('<')) return { kind: 'word', word: token, setsFlag }
    const name = token.slice(1, token.indexOf('>'))
    return { kind: 'value', name, variadic: token.endsWith('...') }
  }

  /** Parses the inside of brackets, where `|` separates entire sequences. */
  function parseAlternatives(): GrammarNode {
    const found: GrammarNode[] = []
    do {
      const nodes: GrammarNode[] = []
      while (position < tokens.length && !')]|'.includes(tokens[position]!)) nodes.push(parseItem(true))
      if (nodes.length === 0) throw malformed()
      found.push(toSequence(nodes))
    } while (tokens[position] === '|' && position++ >= 0)
    return found.length === 1 ? found[0]! : { kind: 'choice', nodes: found }
  }

  const nodes: GrammarNode[] = []
  while (position < tokens.length) {
    const choices = [parseItem(tokens[position + 1] === '|')]
    while (tokens[position] === '|') {
      position++
      choices.push(parseItem(true))
    }
    nodes.push(choices.length === 1 ? choices[0]! : { kind: 'choice', nodes: choices })
  }
  if (nodes.length === 0) throw malformed()
  return toSequence(nodes)
}

/** Merges adjacent optional groups, so that they can appear in any order. */
function toSequence(nodes: readonly GrammarNode[]): GrammarNode {
  const joined: GrammarNode[] = []
  nodes.forEach((node, index) => {
    const previous = joined.at(-1)
    // The leading hostname is not merged, because it must come first.
    if (node.kind === 'optional' && previous?.kind === 'optional' && !(index === 1 && isHostname(previous)))
      joined[joined.length - 1] = { kind: 'optional', nodes: [...previous.nodes, ...node.nodes] }
    else joined.push(node)
  })
  return joined.length === 1 ? joined[0]! : { kind: 'sequence', nodes: joined }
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
    const choices = node.kind === 'choice' ? node.nodes : [node]
    if (!choices.every((choice) => choice.kind === 'word')) break
    paths = paths.flatMap((path) => choices.map((choice) => `${path} ${choice.word}`.trim()))
    found.push(...paths)
  }
  return found
}
