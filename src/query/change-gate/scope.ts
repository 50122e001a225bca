import { parsePrefix } from '../../base/text/net/ip.ts'
import type { LabeledNode, LabelLookup } from '../../base/text/net/node-selector.ts'
import type { PlannedChange } from '../../protocol/change-gate/change.ts'
import {
  compileDeclaration,
  compileNodeList,
  type Declaration,
  type HostMatcher,
  namesRemoval,
} from '../../protocol/change-gate/declarations.ts'
import type { FindingSubject } from './report-builder.ts'

export const NAMED_NODE_NOTE = 'node of this change'
export const PREEXISTING_NOTE = 'since before the change'
export const REMOVAL_NOTE = 'follows from a declared removal'
const DECLARED_NOTE = 'declared'

/** Tells which findings a change has declared, by naming nodes or with patterns. */
export class ChangeScope {
  readonly change: PlannedChange
  readonly isNamed: HostMatcher
  private readonly expected: readonly Declaration[]
  private readonly ignored: readonly Declaration[]
  private readonly declarations: readonly Declaration[]
  private readonly matched = new Set<string>()

  constructor(change: PlannedChange, nodes: readonly LabeledNode[]) {
    this.change = change
    const labels = toLabelLookup(nodes)
    const isListed = change.nodes === undefined ? () => false : compileNodeList(change.nodes, labels)
    // An address or a prefix at the end of a lost path is behind a node, so no wildcard names it.
    const isNode = (name: string) => !parsePrefix(name) || nodes.some(({ hostname }) => hostname === name)
    this.isNamed = (name) => isListed(name) && isNode(name)
    this.ignored = change.ignore.map((text) => compileDeclaration(text, labels))
    this.expected = change.expect.map((text) => compileDeclaration(text, labels))
    this.declarations = [...this.expected, ...this.ignored]
  }

  isIgnored(subject: FindingSubject): boolean {
    return this.ignored.some((declaration) => declaration.matches(subject))
  }

  /** Returns why a finding on one node is expected, if it is. */
  findExcuse(subject: FindingSubject): string | undefined {
    const found = this.declarations.filter((declaration) => declaration.matches(subject))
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

  /** Returns the patterns of `expect` that declare the removal of a row. */
  listRemovalPatterns(subject: FindingSubject): string[] {
    return this.expected.filter((one) => namesRemoval(one) && one.matches(subject)).map(({ text }) => text)
  }

  listUnmatched(): string[] {
    return this.change.expect.filter((text) => !this.matched.has(text))
  }
}

/** A node that is listed twice, as at the start and at the end of a change, has the labels of both. */
export function toLabelLookup(nodes: readonly LabeledNode[]): LabelLookup {
  const byName = Map.groupBy(nodes, ({ hostname }) => hostname)
  return { getLabels: (name) => Object.assign({}, ...(byName.get(name) ?? []).map(({ labels }) => labels)) }
}
