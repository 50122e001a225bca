import type { Alias, Document, Node } from 'yaml'
import { yaml } from './library.ts'

/** Maps each alias to the node of its anchor. The library searches the whole document for each one. */
export function findAliasTargets(document: Document.Parsed): Map<Alias, Node> {
  const anchors = new Map<string, Node>()
  const targets = new Map<Alias, Node>()
  yaml.visit(document, {
    Node(_, node) {
      if (!yaml.isAlias(node)) {
        if (node.anchor) anchors.set(node.anchor, node)
      } else if (anchors.has(node.source)) targets.set(node, anchors.get(node.source)!)
    },
  })
  return targets
}
