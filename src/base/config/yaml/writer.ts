import type { Document, Node } from 'yaml'
import { loadYaml, yaml } from './library.ts'
import { needsQuotes } from './pitfalls.ts'

/** Formats values as YAML that netq and other tools read back the same. */
export async function formatYaml(value: unknown): Promise<string> {
  await loadYaml()
  // Version 1.1 quotes `on` and `off`, which Ansible would read as booleans.
  const document = new yaml.Document(null, { version: '1.1' })
  document.contents = createYamlNode(document, value)
  return document.toString({ lineWidth: 0 })
}

export function createYamlNode(document: Document, value: unknown): Node {
  const node = document.createNode(value, { aliasDuplicateObjects: false })
  yaml.visit(node, {
    Scalar(_, scalar) {
      if (typeof scalar.value === 'string' && needsQuotes(scalar.value))
        scalar.type = yaml.Scalar.QUOTE_DOUBLE
    },
  })
  return node
}
