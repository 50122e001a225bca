import { parsePrefix } from '../../base/text/net/ip.ts'
import { bindNodeMatcher, type LabeledNode } from '../../base/text/net/node-selector.ts'
import { compileGlob } from '../../base/text/parse/glob.ts'
import type { PlannedChange } from '../../protocol/change-gate/change.ts'
import { ANY_TABLE, parseFindingPattern } from '../../protocol/change-gate/patterns.ts'
import { queryableTableTitles } from '../../tables/index.ts'
import type { FindingSubject } from './report-builder.ts'

export type HostMatcher = (hostname: string) => boolean

interface Declaration {
  readonly text: string
  /** Absent if it names no nodes. */
  readonly matchesHost: HostMatcher | undefined
  matchesObject(subject: FindingSubject): boolean
}

export const NAMED_NODE_NOTE = 'node of this change'
export const PREEXISTING_NOTE = 'since before the change'
const DECLARED_NOTE = 'declared'

/** Tells which findings a change has declared, by naming nodes or with patterns. */
export class ChangeScope {
  readonly change: PlannedChange
  readonly isNamed: HostMatcher
  private readonly ignored: readonly Declaration[]
  private readonly declarations: readonly Declaration[]
  private readonly matched = new Set<string>()

  constructor(change: PlannedChange, nodes: readonly LabeledNode[]) {
    this.change = change
    const isListed = change.nodes === undefined ? () => false : bindNodeList(change.nodes, nodes)
    // An address or a prefix at the end of a lost path is behind a node, so no wildcard names it.
    const isNode = (name: string) => !parsePrefix(name) || nodes.some(({ hostname }) => hostname === name)
    this.isNamed = (name) => isListed(name) && isNode(name)
    this.ignored = change.ignore.map((text) => compileDeclaration(text, nodes))
    this.declarations = [...change.expect.map((text) => compileDeclaration(text, nodes)), ...this.ignored]
  }

  isIgnored(subject: FindingSubject): boolean {
    return this.ignored.some((declaration) => matches(declaration, subject))
  }

  /** Returns why a finding on one node is expected, if it is. */
  findExcuse(subject: FindingSubject): string | undefined {
    const found = this.declarations.filter((declaration) => matches(declaration, subject))
    for (const { text } of found) this.matched.add(text)
    return found.length > 0 ? DECLARED_NOTE : undefined
  }

  /** Like `findExcuse`, for a finding on several nodes. The named and the declared nodes count together. */
  findSharedExcuse(
    subject: FindingSubject,
    isConfinedTo: (matches: HostMatcher) => boolean,
  ): string | undefined {
    const found = this.declarations.filter((declaration) => declaration.matchesObject(subject))
    const isNamedOrDeclared = (host: string) =>
      this.isNamed(host) || found.some(({ matchesHost }) => matchesHost?.(host))
    if (found.every(({ matchesHost }) => matchesHost) && !isConfinedTo(isNamedOrDeclared)) return undefined
    for (const { text } of found) this.matched.add(text)
    return isConfinedTo(this.isNamed) ? NAMED_NODE_NOTE : DECLARED_NOTE
  }

  listUnmatched(): string[] {
    return this.change.expect.filter((text) => !this.matched.has(text))
  }
}

const matches = ({ matchesHost, matchesObject }: Declaration, subject: FindingSubject) =>
  matchesObject(subject) && matchesHost?.(subject.hostname) !== false

function bindNodeList(list: string, nodes: readonly LabeledNode[]): HostMatcher {
  const matchers = list.split(',').map((pattern) => bindNodeMatcher(pattern, nodes))
  return (hostname) => matchers.some((matchesHost) => matchesHost(hostname))
}

/** Puts one space around each word, as in `swp51(spine01)`. A colon within an address stays. */
const toWords = (text: string) => ` ${text} `.replace(/(?:[ (),]|: )+/g, ' ')

function compileDeclaration(text: string, nodes: readonly LabeledNode[]): Declaration {
  const pattern = parseFindingPattern(text)
  const kinds = pattern.kind === ANY_TABLE ? queryableTableTitles : [pattern.kind]
  // Whole words, so that swp1 does not match swp10.
  const matchesWords = pattern.what === undefined ? undefined : compileGlob(`*${toWords(pattern.what)}*`)
  return {
    text,
    matchesHost: pattern.nodes === undefined ? undefined : bindNodeList(pattern.nodes, nodes),
    matchesObject: ({ kind, what, detail }) =>
      kinds.includes(kind) &&
      matchesWords?.(toWords(kind === 'config' ? `${what} ${detail}` : what)) !== false,
  }
}
