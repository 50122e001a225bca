import type { Document, LineCounter, YAMLError } from 'yaml'
import { succeeds } from '../../attempt.ts'
import { normalizeLineEnds, normalizeSpaces } from '../text-decoding.ts'
import { findForeignSyntax } from './foreign-syntax.ts'
import { type YamlProblem, yaml } from './library.ts'
import { quoteAmbiguousText } from './quoting.ts'
import { omitQuotedInput } from './secret-keys.ts'

export interface YamlSyntax {
  /** The text that was parsed. It has the lines of the file, with plain spaces and added quotes. */
  readonly source: string
  readonly document: Document.Parsed
  readonly lines: LineCounter
}

/**
 * Parses the single document of a file.
 * @param options `mayQuoteInput`: include the library's own messages, without the input that they repeat
 */
export function parseYamlSyntax(
  text: string,
  { mayQuoteInput = true } = {},
): YamlSyntax & { problems: YamlProblem[] } {
  const normalized = normalizeLineEnds(text)
  const isJson = succeeds(() => JSON.parse(normalized))
  const { source, unquotedAt } = isJson ? { source: normalized } : prepareSource(normalized)
  const lines = new yaml.LineCounter()
  // The library compares each key with all before it, which takes minutes for a large mapping.
  const all = yaml.parseAllDocuments(source, { lineCounter: lines, prettyErrors: false, uniqueKeys: false })
  const [document = yaml.parseDocument(source), second] = all.length > 1 ? all.filter(hasContent) : all
  const syntax = { source, document, lines }
  const fail = (offset: number, message: string) => ({ ...syntax, problems: [{ offset, message }] })
  if (source.includes('\0'))
    return fail(
      source.indexOf('\0'),
      'the file has NUL bytes: it is binary or partly UTF-16. Save it as UTF-8',
    )
  if (unquotedAt !== undefined)
    return fail(unquotedAt, 'too many values have curly quotes or need quotes: put them in straight quotes')
  const foreign = isJson ? undefined : findForeignSyntax(source)
  if (foreign) return fail(foreign.offset, foreign.message)
  const errors = [...document.errors, ...listDuplicateKeys(document)].sort((a, b) => a.pos[0] - b.pos[0])
  if (errors.length > 0) return { ...syntax, problems: explainErrors(errors, source, mayQuoteInput) }
  if (second)
    return fail(second.range[0], 'a second YAML document starts here: remove the `---`, or use two files')
  return { ...syntax, problems: [] }
}

function prepareSource(text: string): ReturnType<typeof quoteAmbiguousText> {
  // Quoted text keeps its characters, because it may be a password.
  const quotedOrNot = /((?<!\w)(?:"(?:[^"\\\n]|\\.)*"|'[^'\n]*'))|[^"']+/g
  return quoteAmbiguousText(text.replace(quotedOrNot, (part, quoted) => quoted ?? normalizeSpaces(part)))
}

function listDuplicateKeys(document: Document.Parsed): YAMLError[] {
  const errors: YAMLError[] = []
  yaml.visit(document, {
    Map(_, { items }) {
      const seen = new Set<unknown>()
      for (const { key } of items) {
        if (!yaml.isScalar(key)) continue
        const [start = 0, end = start] = key.range ?? []
        if (seen.has(key.value))
          errors.push(new yaml.YAMLParseError([start, end], 'DUPLICATE_KEY', 'Map keys must be unique'))
        seen.add(key.value)
      }
    },
  })
  return errors
}

export function hasContent({ contents }: Document.Parsed): boolean {
  return contents !== null && !(yaml.isScalar(contents) && contents.value === null)
}

/** Reports one error per line. A tab is reported alone, because it causes errors in other lines. */
function explainErrors(errors: readonly YAMLError[], source: string, mayQuoteInput: boolean): YamlProblem[] {
  const tab = /^ *\t[ \t]*[^\s#]/m.exec(source)
  if (tab && !/^\s*[[{]/.test(source) && errors.some(({ code }) => code !== 'DUPLICATE_KEY'))
    return [{ offset: tab.index, message: 'not valid YAML (the line is indented with a tab): use spaces' }]
  const byLine = Map.groupBy(errors, ({ pos }) => source.lastIndexOf('\n', pos[0] - 1) + 1)
  return [...byLine].map(([lineStart, [error]]) => {
    const advice = suggestFix(error!, source.slice(lineStart).split('\n', 1)[0]!)
    const detail = mayQuoteInput ? ` (${omitQuotedInput(error!.message)})` : ''
    return { offset: error!.pos[0], message: `not valid YAML${detail}: ${advice}` }
  })
}

function suggestFix({ code }: YAMLError, line: string): string {
  if (code === 'DUPLICATE_KEY') return 'this key is already set above; merge the two, or remove one'
  if (code === 'BAD_DQ_ESCAPE') return 'put text with a backslash in single quotes'
  if (/^[\s-]*[\w-]+:[^\s:]/.test(line)) return 'put a space after the colon'
  if (/^\s*[\w-]+\s*=/.test(line)) return 'write `key: value`, not `key = value`'
  if (/^\s*(\/\/|;)/.test(line)) return 'start a comment with #'
  return 'check the indentation, brackets and quotes. If the value is text, put all of it in single quotes'
}
