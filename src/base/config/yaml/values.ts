import type { Alias, Document, Node, Scalar, YAMLMap } from 'yaml'
import type { z } from 'zod'
import { parseBooleanWord } from '../../text/parse/boolean-word.ts'
import { type YamlProblem, yaml } from './library.ts'
import { isMisspelledAnchor } from './secret-keys.ts'

type Schema = z.core.$ZodType
type Definition = z.core.$ZodTypes['_zod']['def']

/** Stops aliases that multiply. It counts the source text that they stand for. */
const MAX_EXPANDED_CHARS = 4_000_000
const MERGE_KEY = '<<'

/**
 * Converts a document to plain values. The schema decides the type of each scalar, not its spelling: `010` is
 * text for a name, and `"60"` is a number for a period. What does not fit is left for the schema to reject.
 */
export class YamlValueReader {
  readonly problems: YamlProblem[] = []
  private readonly document: Document.Parsed
  private aliasTargets: ReadonlyMap<Alias, Node> | undefined
  private expandedChars = 0

  constructor(document: Document.Parsed) {
    this.document = document
  }

  read(written: unknown, schema: Schema | undefined): unknown {
    const node = this.resolve(written)
    const accepted = listAlternatives(schema)
    if (yaml.isScalar(node)) return this.readScalar(node, accepted)
    if (yaml.isMap(node)) return this.readMapping(node, accepted)
    if (!yaml.isSeq(node)) return null
    const list = findType(accepted, 'array')
    const tuple = findType(accepted, 'tuple')
    return node.items.map((item, i) => this.read(item, list?.element ?? tuple?.items[i]))
  }

  private resolve(node: unknown): unknown {
    if (!yaml.isAlias(node)) return node
    if (this.expandedChars > MAX_EXPANDED_CHARS) return null
    this.aliasTargets ??= findAliasTargets(this.document)
    const target = this.aliasTargets.get(node)
    if (!target) {
      const name = isMisspelledAnchor(this.document, node.source) ? `&${node.source}` : 'of this name'
      return this.abandonAliases(
        node,
        `no anchor ${name} is defined above: correct the name, or quote the value`,
      )
    }
    const [start, end] = target.range!
    if (node.range![0] < end)
      return this.abandonAliases(node, 'this is an alias that contains itself: write the values out')
    this.expandedChars += Math.max(1, end - start)
    if (this.expandedChars <= MAX_EXPANDED_CHARS) return target
    const limit = `${MAX_EXPANDED_CHARS / 1e6} MB`
    return this.abandonAliases(node, `too many aliases: they stand for over ${limit} of text. Split the file`)
  }

  /** Reports an alias and expands no later one, because hundreds may repeat the mistake. */
  private abandonAliases(node: Alias, message: string): null {
    this.expandedChars = Infinity
    return this.report(node, message)
  }

  private readMapping(node: YAMLMap, accepted: readonly Definition[]): Record<string, unknown> {
    const entries = this.listEntries(node)
    const objects = accepted.filter((definition) => definition.type === 'object')
    // A union of mappings is told apart by a literal, such as the `type` of an integration.
    const matchesLiterals = ({ shape }: (typeof objects)[number]) =>
      [...entries].some(([key, value]) => {
        const literal = Object.hasOwn(shape, key) && shape[key]!._zod.def.type === 'literal'
        return literal && findLiteral(listAlternatives(shape[key]), String(this.resolve(value))) !== undefined
      })
    const shape = (objects.find(matchesLiterals) ?? objects[0])?.shape ?? {}
    const otherKeys = findType(accepted, 'record')?.valueType
    return Object.fromEntries(
      [...entries].map(([key, value]) => [
        key,
        this.read(value, Object.hasOwn(shape, key) ? shape[key] : otherKeys),
      ]),
    )
  }

  /** Applies merge keys: the mapping's own keys win, then those of earlier merged mappings. */
  private listEntries(node: YAMLMap): Map<string, unknown> {
    const toKey = (key: unknown) => (yaml.isScalar(key) ? toSourceText(key) : String(key))
    const entries = new Map(node.items.map(({ key, value }) => [toKey(this.resolve(key)), value]))
    if (!entries.has(MERGE_KEY)) return entries
    const merged = this.resolve(entries.get(MERGE_KEY))
    entries.delete(MERGE_KEY)
    for (const base of yaml.isSeq(merged) ? merged.items.map((item) => this.resolve(item)) : [merged]) {
      if (yaml.isMap(base)) {
        for (const [key, value] of this.listEntries(base)) if (!entries.has(key)) entries.set(key, value)
      } else if (this.expandedChars <= MAX_EXPANDED_CHARS)
        this.report(node, '`<<` must name a mapping that has an anchor above, as in `<<: *base`')
    }
    return entries
  }

  private readScalar(node: Scalar, accepted: readonly Definition[]): unknown {
    const { value } = node
    const text = toSourceText(node)
    const wants = (type: Definition['type']) => findType(accepted, type) !== undefined
    if (value === null) return wants('string') && !wants('nullable') ? this.readMissingText(node) : null
    if (wants('string')) return text
    const literal = findLiteral(accepted, text)
    if (literal !== undefined) return literal
    if (wants('boolean')) return parseBooleanWord(text) ?? text
    if (wants('number')) return typeof value === 'number' ? value : (parseNumber(text) ?? text)
    const element = findType(accepted, 'array')?.element
    if (findType(listAlternatives(element), 'string'))
      return text.split(/[\s,;]+/).filter((word) => word !== '')
    if ((wants('object') || wants('record')) && /^[\w-]+:\S/.test(text))
      return this.report(node, 'put a space after the colon, as in `key: value`')
    return typeof value === 'number' && String(value) !== text ? text : value
  }

  private readMissingText(node: Scalar): null {
    const { source, comment } = node
    if (source)
      return this.report(node, `${source} means no value: remove the key, or write '${source}' for text`)
    if (!/^[^\s#]/.test(comment ?? '')) return null
    return this.report(node, 'the value is empty, because # starts a comment: put the value in quotes')
  }

  private report(node: Node, message: string): null {
    this.problems.push({ offset: node.range?.[0] ?? 0, message })
    return null
  }
}

/** In double quotes, `\b` is a backspace to YAML, but its author means a word boundary. */
function toSourceText({ value, source }: Scalar): string {
  return (source ?? String(value)).replaceAll('\b', '\\b')
}

/** Lists what a schema accepts as input, through its wrappers and unions. */
function listAlternatives(schema: Schema | undefined): Definition[] {
  if (!schema) return []
  const definition = (schema as z.core.$ZodTypes)._zod.def
  if (definition.type === 'union') return definition.options.flatMap(listAlternatives)
  if (definition.type === 'pipe') return listAlternatives(definition.in)
  return [definition, ...('innerType' in definition ? listAlternatives(definition.innerType) : [])]
}

function findType<Type extends Definition['type']>(accepted: readonly Definition[], type: Type) {
  return accepted.find(
    (definition): definition is Extract<Definition, { type: Type }> => definition.type === type,
  )
}

/** Keywords are case-insensitive, and `1.0` is the number 1. */
function findLiteral(accepted: readonly Definition[], text: string): unknown {
  return findType(accepted, 'literal')?.values.find(
    (value) => String(value).toLowerCase() === text.toLowerCase() || value === parseNumber(text),
  )
}

/** Accepts thousands separators, as in 100,000 and 100_000. */
function parseNumber(text: string): number | undefined {
  const isNumber = /^([+-]?\d+(\.\d+)?(e\+?\d+)?|0x[\da-f]+|\d{1,3}([,_ ]\d{3})+)$/i.test(text.trim())
  return isNumber ? Number(text.replace(/[,_ ]/g, '')) : undefined
}

/** Maps each alias to the node of its anchor. The library searches the whole document for each one. */
function findAliasTargets(document: Document.Parsed): Map<Alias, Node> {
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
