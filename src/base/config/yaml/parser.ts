import type { Document, LineCounter, ScalarTag, YAMLError } from 'yaml'
import { normalizeLineEnds } from '../text-decoding.ts'
import { findHiddenCharacter } from '../typography.ts'
import { type YamlProblem, yaml } from './library.ts'
import { listPitfalls, TAG_PROBLEM } from './pitfalls.ts'
import { omitQuotedInput } from './secret-keys.ts'

export interface YamlSyntax {
  /** The text of the file, with LF line ends. */
  readonly source: string
  readonly document: Document.Parsed
  readonly lines: LineCounter
}

/** Ansible's mark for text that is not a template. Unlike other tags, it stands for no other value. */
const UNSAFE_TAG: ScalarTag = { tag: '!unsafe', resolve: (text) => text }

/**
 * Parses the single document of a file. A warning of the library is a problem too.
 * @param options `mayQuoteInput`: include the library's own messages, without the input that they repeat
 */
export function parseYamlSyntax(
  text: string,
  { mayQuoteInput = true } = {},
): YamlSyntax & { problems: YamlProblem[] } {
  // The library does not end a line at a lone CR, so one comment would hide the rest of the file.
  const source = normalizeLineEnds(text)
  const lines = new yaml.LineCounter()
  const document = yaml.parseDocument(source, {
    // This schema only finds the empty values. YamlValueReader reads text from a scalar's source.
    schema: 'core',
    customTags: [UNSAFE_TAG],
    resolveKnownTags: false,
    lineCounter: lines,
    prettyErrors: false,
    // The library compares each key with all before it, which takes minutes for a large mapping.
    uniqueKeys: false,
  })
  const errors = [...document.errors, ...document.warnings, ...listDuplicateKeys(document)]
  errors.sort((a, b) => a.pos[0] - b.pos[0])
  const problems =
    errors.length > 0 ? explainErrors(errors, source, mayQuoteInput) : listPitfalls(document, source)
  return { source, document, lines, problems }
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

/** Reports one error per line. A tab is reported alone, because it causes errors in other lines. */
function explainErrors(errors: readonly YAMLError[], source: string, mayQuoteInput: boolean): YamlProblem[] {
  const tab = /^ *\t[ \t]*[^\s#]/m.exec(source)
  if (
    tab &&
    !/^\s*[[{]/.test(source) &&
    errors.some(({ code }) => code !== 'DUPLICATE_KEY' && code !== 'TAG_RESOLVE_FAILED')
  )
    return [{ offset: tab.index, message: 'not valid YAML (the line is indented with a tab): use spaces' }]
  const byLine = Map.groupBy(errors, ({ pos }) => source.lastIndexOf('\n', pos[0] - 1) + 1)
  return [...byLine].map(([lineStart, [error]]) => {
    const line = source.slice(lineStart).split('\n', 1)[0]!
    return { offset: error!.pos[0], message: explainError(error!, line, mayQuoteInput) }
  })
}

function explainError(error: YAMLError, line: string, mayQuoteInput: boolean): string {
  if (error.code === 'TAG_RESOLVE_FAILED') return TAG_PROBLEM
  if (error.code === 'MULTIPLE_DOCS')
    return 'a second YAML document starts here: remove the `---`, or use two files'
  const detail = mayQuoteInput ? ` (${omitQuotedInput(error.message)})` : ''
  return `not valid YAML${detail}: ${suggestFix(error, line)}`
}

function suggestFix({ code }: YAMLError, line: string): string {
  if (code === 'DUPLICATE_KEY') return 'this key is already set above; merge the two, or remove one'
  if (code === 'BAD_DQ_ESCAPE') return 'put text with a backslash in single quotes'
  if (findHiddenCharacter(line) !== undefined) return 'use only plain spaces'
  if (/^(<{7}|>{7})/.test(line)) return 'resolve the merge conflict, and remove its markers'
  if (line.startsWith('```')) return 'remove this Markdown code fence, and the other one'
  if (/^[\s-]*[\w-]+:[^\s:]/.test(line)) return 'put a space after the colon'
  if (/^\s*[\w-]+\s*=/.test(line)) return 'write `key: value`, not `key = value`'
  if (/^\s*(\/\/|;)/.test(line)) return 'start a comment with #'
  return 'check the indentation, brackets and quotes. If the value is text, put all of it in single quotes'
}
