import type {
  ClusterStatementASTNode,
  EdgeASTNode,
  EdgeTargetASTNode,
  LiteralASTNode,
  NodeASTNode,
  NodeRefASTNode,
} from '@ts-graphviz/ast'
import type { ConfigIssue } from '../../../base/config/config-error.ts'
import { parseMacAddress } from '../../../base/text/net/neighbor-identity.ts'
import { type CableOptions, createExpectedCable } from '../../../settings/blueprint/schema.ts'
import { parseDotGraph } from './dot-graph.ts'
import { EXAMPLE_EDGE, type ParsedLinks, quoteLineAt, quoteSource } from './links.ts'
import { parsePtmOptions } from './ptm-options.ts'

/** Where a drawn edge touches its node. */
const COMPASS_SUFFIX = /:(?:[ns][ew]?|[ewc_])$/
/** Air's names for the far end of a port that has no cable. */
const NO_CABLE = ['unconnected', 'outbound']

/** What may follow the name without quotes that ends an edge. Anything else was meant as a part of it. */
const END_OF_NAME = /[\s;[}]|\/\*|(#|\/\/)\s/y

type Literal = LiteralASTNode<string>

/** Attribute values by lowercase name. */
type Attributes = ReadonlyMap<string, Literal>

/** What a graph passes on to its edges and subgraphs. */
interface Scope {
  readonly isSubgraph: boolean
  readonly findAttribute: (name: string) => Literal | undefined
  readonly options: CableOptions
  readonly edgeDefaults: Attributes
}

/**
 * Reads the edges of a DOT file.
 * @throws ConfigError at the first syntax error
 */
export function parseDotLinks(path: string, text: string): ParsedLinks {
  const reader = new DotReader(path, text)
  reader.readGraph(parseDotGraph(path, text).children, {
    isSubgraph: false,
    findAttribute: () => undefined,
    options: {},
    edgeDefaults: new Map(),
  })
  return reader.result
}

const startOf = ({ location }: Literal | NodeRefASTNode) => location!.start.offset
const endOf = ({ location }: Literal | NodeRefASTNode) => location!.end.offset
const listNodes = (target: EdgeTargetASTNode): readonly NodeRefASTNode[] =>
  target.type === 'NodeRef' ? [target] : target.children

function readAttributes(items: readonly ClusterStatementASTNode[]): Attributes {
  const attributes = items.filter((item) => item.type === 'Attribute')
  return new Map(attributes.map(({ key, value }) => [key.value.toLowerCase(), value]))
}

function readEndpoint({ id, port }: NodeRefASTNode): { node: string; port: string } {
  const name = id.value.trim()
  // Both names may be in one string: "leaf01:swp1".
  const [node = '', ...parts] = port || parseMacAddress(name) ? [name, port?.value ?? ''] : name.split(':')
  return { node: node.trim(), port: parts.join(':').replace(COMPASS_SUFFIX, '').trim() }
}

class DotReader {
  readonly result: ParsedLinks = { links: [], issues: [], warnings: [], skippedPorts: 0 }
  private readonly path: string
  private readonly text: string

  constructor(path: string, text: string) {
    this.path = path
    this.text = text
  }

  readGraph(statements: readonly ClusterStatementASTNode[], outer: Scope): void {
    // Graph attributes apply to the whole graph, but edge defaults only to the edges after them.
    const attributes = readAttributes(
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
          edgeDefaults: new Map([...scope.edgeDefaults, ...readAttributes(item.children)]),
        }
      else if (item.type === 'Subgraph') this.readGraph(item.children, { ...scope, isSubgraph: true })
    }
  }

  /** An option outside `LLDP="..."` counts too, because that is what a list without its quotes becomes. */
  private readOptions(attributes: Attributes, findAttribute: Scope['findAttribute']): CableOptions {
    const options: CableOptions = {}
    for (const name of ['lldp', 'lldptmpl', 'match_type', 'match_hostname', 'hostnametype']) {
      const literal = attributes.get(name)
      if (!literal?.value) continue
      const list = name === 'lldp' ? literal.value : `${name}=${literal.value}`
      const parsed = parsePtmOptions(list, (template) => findAttribute(template)?.value)
      for (const problem of parsed.problems)
        this.result.warnings.push(this.toIssue(literal, `${problem}. The option is ignored`))
      Object.assign(options, parsed.options)
    }
    return options
  }

  /** Adds the cable of an edge, or returns the reason why the edge is none. */
  private readEdge({ targets, children }: EdgeASTNode, scope: Scope): ConfigIssue | undefined {
    const nodes = targets.flatMap(listNodes)
    const last = nodes.at(-1)!
    const first = nodes[0]!
    const own = readAttributes(children)
    const attributes = own.size === 0 ? scope.edgeDefaults : new Map([...scope.edgeDefaults, ...own])
    const options = this.readOptions(attributes, scope.findAttribute)
    const refuse = (cause = `is not a valid link; expected an edge such as ${EXAMPLE_EDGE}`) =>
      this.toIssue(first.id, `${quoteSource(this.text.slice(startOf(first), endOf(last)))} ${cause}`)
    END_OF_NAME.lastIndex = endOf(last)
    if (this.text[endOf(last) - 1] !== '"' && !END_OF_NAME.test(this.text))
      return this.toSplitNameIssue(last.id)
    if (nodes.length > 2)
      return refuse(`joins more than two ports; write one edge for each cable, such as ${EXAMPLE_EDGE}`)

    const ends = nodes.map(readEndpoint)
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
      toIssue: (message) => this.toIssue(first.id, message),
    })
    return undefined
  }

  /**
   * To DOT, the remains of a mistyped link are nodes. It reads `leaf-01:swp1 -- b:swp1.10` as the node
   * `leaf`, a cable from `-01` to `swp1`, and the node `.10`.
   */
  private checkNode(
    { id, children }: NodeASTNode,
    previous: ClusterStatementASTNode | undefined,
    next: ClusterStatementASTNode | undefined,
    scope: Scope,
  ): void {
    // The library takes this keyword for a node if the `{` is on the next line.
    if (!id.quoted && id.value.toLowerCase() === 'subgraph') return
    const isBlank = (start: number, end: number) => /^[ \t]*$/.test(this.text.slice(start, end))
    const followsEdge =
      previous?.type === 'Edge' && isBlank(endOf(previous.targets.flatMap(listNodes).at(-1)!), startOf(id))
    const precedesEdge = next?.type === 'Edge' && isBlank(endOf(id), startOf(listNodes(next.targets[0])[0]!))
    // A subgraph often lists its nodes on one line.
    const precedesNode = next?.type === 'Node' && !scope.isSubgraph && isBlank(endOf(id), startOf(next.id))
    const isQuotedLink =
      /\n|\s-[->]\s/.test(id.value) || (children.length === 0 && /^[^:]+:[^:]+$/.test(id.value))
    if (followsEdge || precedesEdge || precedesNode || isQuotedLink)
      this.result.issues.push(this.toSplitNameIssue(id))
  }

  private toSplitNameIssue(name: Literal): ConfigIssue {
    const line = quoteLineAt(this.text, startOf(name))
    const fix = `put each name in its own quotes, as in ${EXAMPLE_EDGE}`
    return this.toIssue(name, `DOT reads a part of ${line} as not belonging to any link; ${fix}`)
  }

  private toIssue({ location }: Literal, message: string): ConfigIssue {
    return { path: this.path, line: location!.start.line, message }
  }
}
