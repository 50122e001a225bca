import type {
  ClusterStatementASTNode,
  EdgeASTNode,
  EdgeTargetASTNode,
  LiteralASTNode,
  NodeASTNode,
  NodeRefASTNode,
} from '@ts-graphviz/ast'
import type { ConfigIssue } from '../../../base/config/yaml-validation.ts'
import { parseMacAddress } from '../../../base/text/net/neighbor-identity.ts'
import { type CableOptions, createExpectedCable } from '../schema.ts'
import { parseDotStatements } from './dot-syntax.ts'
import { type DotToken, isSymbol, quoteLineAt, tokenizeDot } from './dot-tokens.ts'
import { EXAMPLE_EDGE, type ParsedLinks, quoteSource } from './links.ts'
import { parsePtmOptions } from './ptm-options.ts'

/** Where a drawn edge touches its node. */
const COMPASS_SUFFIX = /:(?:[ns][ew]?|[ewc_])$/
/** Air's names for the far end of a port that has no cable. */
const NO_CABLE = ['unconnected', 'outbound']

/** Attribute values by lowercase name. */
type Attributes = ReadonlyMap<string, DotToken>

/** What a graph passes on to its edges and subgraphs. */
interface Scope {
  readonly keyword: string
  readonly isDirected: boolean
  readonly findAttribute: (name: string) => DotToken | undefined
  readonly options: CableOptions
  readonly edgeDefaults: Attributes
}

/** Reads the edges of all graphs in a DOT file. */
export function parseDotLinks(path: string, text: string): ParsedLinks {
  const tokens = tokenizeDot(path, text)
  const reader = new DotReader(path, text, tokens)
  reader.readGraph(parseDotStatements(path, text, tokens), {
    keyword: 'graph',
    isDirected: true,
    findAttribute: () => undefined,
    options: {},
    edgeDefaults: new Map(),
  })
  return reader.result
}

const toIndex = (literal: LiteralASTNode<string>) => Number(literal.value)
const listNodes = (target: EdgeTargetASTNode): readonly NodeRefASTNode[] =>
  target.type === 'NodeRef' ? [target] : target.children

class DotReader {
  readonly result: ParsedLinks = { links: [], issues: [], warnings: [], skippedPorts: 0 }
  private readonly path: string
  private readonly text: string
  private readonly tokens: readonly DotToken[]

  constructor(path: string, text: string, tokens: readonly DotToken[]) {
    this.path = path
    this.text = text
    this.tokens = tokens
  }

  readGraph(statements: readonly ClusterStatementASTNode[], outer: Scope): void {
    // Graph attributes apply to the whole graph, but edge defaults only to the edges after them.
    const attributes = this.readAttributes(
      statements.flatMap((item) =>
        item.type === 'AttributeList' && item.kind === 'Graph' ? item.children : [item],
      ),
    )
    const findAttribute = (name: string) => attributes.get(name) ?? outer.findAttribute(name)
    const options = { ...outer.options, ...this.readOptions(attributes, findAttribute) }
    let scope: Scope = { ...outer, findAttribute, options }
    for (const [i, item] of statements.entries()) {
      if (item.type === 'Edge') {
        const issue = this.readEdge(item, scope)
        if (issue) this.result.issues.push(issue)
      } else if (item.type === 'Node') this.checkNode(item, statements[i - 1], statements[i + 1], scope)
      else if (item.type === 'AttributeList' && item.kind === 'Edge')
        scope = {
          ...scope,
          edgeDefaults: new Map([...scope.edgeDefaults, ...this.readAttributes(item.children)]),
        }
      else if (item.type === 'Subgraph') {
        const keyword = item.id ? this.tokens[toIndex(item.id)]!.value.toLowerCase() : 'subgraph'
        const isDirected = keyword === 'subgraph' ? scope.isDirected : keyword === 'digraph'
        this.readGraph(item.children, { ...scope, keyword, isDirected })
      }
    }
  }

  private readAttributes(items: readonly ClusterStatementASTNode[]): Attributes {
    return new Map(
      items.flatMap((item) =>
        item.type === 'Attribute'
          ? [
              [
                this.tokens[toIndex(item.key)]!.value.toLowerCase(),
                this.tokens[toIndex(item.value)]!,
              ] as const,
            ]
          : [],
      ),
    )
  }

  /** An option outside `LLDP="..."` counts too, because that is what a list without its quotes becomes. */
  private readOptions(attributes: Attributes, findAttribute: Scope['findAttribute']): CableOptions {
    const options: CableOptions = {}
    for (const name of ['lldp', 'lldptmpl', 'match_type', 'match_hostname', 'hostnametype']) {
      const token = attributes.get(name)
      if (!token?.value) continue
      const list = name === 'lldp' ? token.value : `${name}=${token.value}`
      const parsed = parsePtmOptions(list, (template) => findAttribute(template)?.value)
      for (const problem of parsed.problems)
        this.result.warnings.push(this.toIssue(token, `${problem}. The option is ignored`))
      Object.assign(options, parsed.options)
    }
    return options
  }

  /** Adds the cable of an edge, or returns the reason why the edge is none. */
  private readEdge({ targets, children }: EdgeASTNode, scope: Scope): ConfigIssue | undefined {
    const nodes = targets.flatMap(listNodes)
    const last = nodes.at(-1)!
    const span = this.tokens.slice(toIndex(nodes[0]!.id), this.findEnd(last) + 1)
    const first = span[0]!
    const own = this.readAttributes(children)
    const attributes = own.size === 0 ? scope.edgeDefaults : new Map([...scope.edgeDefaults, ...own])
    const options = this.readOptions(attributes, scope.findAttribute)
    const refuse = (cause = `is not a valid link; expected an edge such as ${EXAMPLE_EDGE}`) =>
      this.toIssue(first, `${quoteSource(this.text.slice(first.start, span.at(-1)!.end))} ${cause}`)
    if (!scope.isDirected && span.some((token) => isSymbol(token, '->'))) return refuse()
    if (nodes.length > 2)
      return refuse(`joins more than two ports; write one edge for each cable, such as ${EXAMPLE_EDGE}`)

    const ends = nodes.map((node) => this.readEndpoint(node))
    for (const [i, name] of ['tailport', 'headport'].entries()) {
      const end = ends[i]!
      const port = `:${attributes.get(name)?.value ?? ''}`.replace(COMPASS_SUFFIX, '').slice(1)
      if (own.has(name) && port && end.port && port !== end.port)
        return refuse(`has another port in ${name}; remove one of the two`)
      end.port ||= port
    }
    if (ends.some(({ node, port }) => NO_CABLE.includes((port || node).toLowerCase()))) {
      this.result.skippedPorts++
      return undefined
    }
    if (ends.some(({ node, port }) => !node || !port)) return refuse()
    const tail = ends[0]!
    const head = ends[1]!
    this.result.links.push({
      cable: createExpectedCable([tail.node, tail.port, head.node, head.port], {
        ...scope.options,
        ...options,
      }),
      hasOwnOptions: Object.keys(options).length > 0,
      toIssue: (message) => this.toIssue(first, message),
    })
    return undefined
  }

  private readEndpoint(reference: NodeRefASTNode): { node: string; port: string } {
    const index = toIndex(reference.id)
    const [name = '', ...parts] = this.tokens
      .slice(index, this.findEnd(reference) + 1)
      .flatMap(({ kind, value }) => (kind === 'symbol' ? [] : [value.trim()]))
    // People also write both names in one string: "leaf01:swp1".
    const [node = '', ...port] =
      parts.length > 0 || parseMacAddress(name) ? [name, ...parts] : name.split(':')
    return { node: node.trim(), port: port.join(':').replace(COMPASS_SUFFIX, '').trim() }
  }

  /** Returns the index of the last token of `node:port:compass`. */
  private findEnd({ id }: NodeRefASTNode): number {
    let index = toIndex(id)
    while (isSymbol(this.tokens[index + 1], ':')) index += 2
    return index
  }

  /** To DOT, the remains of a mistyped link are nodes: `a:1 -- b:Ethernet 1/1`, or `"a:1" "b:1"`. */
  private checkNode(
    node: NodeASTNode,
    previous: ClusterStatementASTNode | undefined,
    next: ClusterStatementASTNode | undefined,
    scope: Scope,
  ): void {
    const index = toIndex(node.id)
    const token = this.tokens[index]!
    const touches = (other: DotToken | undefined) => other?.kind !== 'symbol' && other?.line === token.line
    const before = touches(this.tokens[index - 1])
    const after = touches(this.tokens[index + 1])
    const isBare = node.children.length === 0
    const isStray =
      (before && previous?.type === 'Edge') ||
      (after && next?.type === 'Edge') ||
      (isBare && /^[^:]+:[^:]+$/.test(token.value)) ||
      // A subgraph often lists its nodes on one line.
      (!before && after && next?.type === 'Node' && scope.keyword !== 'subgraph')
    if (!isStray) return
    const fix = `quote names that contain spaces, and write edges such as ${EXAMPLE_EDGE}`
    const line = quoteLineAt(this.text, token.start)
    this.result.issues.push(
      this.toIssue(token, `${line} has ${quoteSource(token.value)} outside any link; ${fix}`),
    )
  }

  private toIssue({ line }: DotToken, message: string): ConfigIssue {
    return { path: this.path, line, message }
  }
}
