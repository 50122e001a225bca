import type { Document, Node, ScalarTag } from 'yaml'
import { yaml } from './library.ts'
import { createYamlNode } from './writer.ts'

/** Writes a scalar as it was spelled. The library would write `010` as `10`, and `1e3` as `1e+3`. */
const VERBATIM_TAG: ScalarTag = {
  tag: 'verbatim',
  default: true,
  identify: (value) => typeof value === 'symbol',
  resolve: (text) => text,
  stringify: ({ value }) => (value as symbol).description!,
}

/** Changes keys of a document. Everything else keeps its meaning and its comments. */
export class YamlEditor {
  private readonly document: Document

  constructor(document: Document.Parsed) {
    this.document = document
    if (hasContent(document)) return
    const { commentBefore, comment } = document.contents ?? {}
    const comments = [document.commentBefore, commentBefore, comment].filter(Boolean)
    if (comments.length > 0) document.commentBefore = comments.join('\n')
    document.contents = null
  }

  /** Sets the value at a path of keys, or removes the key if the value is undefined. */
  set(path: readonly string[], value: unknown): void {
    const { document } = this
    this.expandAliasesOf(document.getIn(path, true))
    if (value !== undefined) document.setIn(path, createYamlNode(document, value))
    else if (document.hasIn(path)) document.deleteIn(path)
  }

  /** Returns true if a key of this top-level section can be changed in place. */
  isSelfContained(section: string): boolean {
    const node = this.document.get(section, true)
    return yaml.isCollection(node) && !node.has('<<') && !node.anchor
  }

  toString(): string {
    const copy = this.document.clone()
    copy.schema.tags = [...copy.schema.tags, VERBATIM_TAG]
    yaml.visit(copy, {
      Scalar(_, node) {
        if (typeof node.value === 'number' && node.source && !node.tag) node.value = Symbol(node.source)
      },
    })
    // Write an empty value in its familiar form, `rule:`.
    return copy.toString({ lineWidth: 0, nullStr: '' })
  }

  /** Replaces the aliases that refer into a node with copies, because the node is about to go. */
  private expandAliasesOf(removed: unknown): void {
    if (!yaml.isNode(removed)) return
    const targets = new Set<unknown>()
    yaml.visit(removed, { Value: (_, node) => void targets.add(node) })
    yaml.visit(this.document, (_, node) => {
      const target = yaml.isAlias(node) ? node.resolve(this.document) : undefined
      if (!target || !targets.has(target)) return undefined
      return Object.assign(target.clone() as Node, { anchor: undefined })
    })
  }
}

function hasContent({ contents }: Document.Parsed): boolean {
  return contents !== null && !(yaml.isScalar(contents) && contents.value === null)
}
