import { ConfigError } from '../../../base/config/yaml-validation.ts'
import { EXAMPLE_EDGE, quoteSource } from './links.ts'

export interface DotToken {
  /** `word` is an unquoted ID, `string` a quoted one. */
  readonly kind: 'word' | 'string' | 'symbol'
  value: string
  readonly line: number
  readonly start: number
  end: number
}

const SPACE_OR_COMMENT = /\s+|\\\n|\/\*[\s\S]*?\*\/|(?:\/\/|#).*/y
/** Word processors turn `--` into a dash. */
const SYMBOL = /--|->|[–—]|[{}[\]:;,=+]/y
/** Wider than in Graphviz, which needs quotes around `leaf-01`, `leaf01.example.net` and `Gi0/1`. */
const WORD = /(?:[\p{L}\p{N}_.]|-(?![->])|\/(?![/*])|#(?=\d))+/uy
/** An unquoted attribute value, such as a MAC address, a color or a URL. */
const VALUE = /(?!["'“”„‘’<]|#\s)(?::\/\/|(?!\/[/*]|--)[^\s,;[\]{}"])+/y
const STRING = /"((?:[^"\\]|\\[\s\S])*)"|[“”„]([^"“”\n]*)["“”]|['‘’]([^'‘’\n]*)['‘’]/y

/**
 * Splits DOT into IDs and symbols. Drops comments, and joins `"a" + "b"` and continued lines.
 * @throws ConfigError at the first text that is no token
 */
export function tokenizeDot(path: string, text: string): DotToken[] {
  const tokens: DotToken[] = []
  let start = 0
  let line = 1
  const match = (pattern: RegExp) => {
    pattern.lastIndex = start
    return pattern.exec(text)
  }
  const fail = (cause: string): never => {
    throw new ConfigError([{ path, line, message: `${quoteLineAt(text, start)} ${cause}` }])
  }
  const advance = (source: string) => {
    start += source.length
    for (let i = source.indexOf('\n'); i !== -1; i = source.indexOf('\n', i + 1)) line++
  }
  const add = (kind: DotToken['kind'], value: string, source = value) => {
    tokens.push({ kind, value, line, start, end: start + source.length })
    advance(source)
  }
  const addString = ([source, ...contents]: RegExpExecArray, isValue: boolean) => {
    const raw = contents.find((content) => content !== undefined)!
    const value = raw.replace(/\\[\s\S]/g, (pair) => (pair === '\\\n' ? '' : pair === '\\"' ? '"' : pair))
    // A missing quote would turn the links up to the next quote into text.
    const runsIntoWord = /\w/.test(text[start + source.length] ?? '')
    if (isValue ? value.includes('\n') && runsIntoWord : /[\n“”]|\s--\s/.test(value))
      fail('has an unmatched quote; put each name between two straight quotes (")')
    const first = tokens.at(-2)
    if (!isSymbol(tokens.at(-1), '+') || first?.kind !== 'string') return add('string', value, source)
    tokens.pop()
    advance(source)
    first.value += value
    first.end = start
  }

  while (start < text.length) {
    const isValue = isSymbol(tokens.at(isSymbol(tokens.at(-1), '+') ? -3 : -1), '=')
    const value = isSymbol(tokens.at(-1), '=') ? match(VALUE) : null
    const skipped = value ? null : match(SPACE_OR_COMMENT)
    if (skipped) {
      advance(skipped[0])
      continue
    }
    const string = match(STRING)
    const symbol = match(SYMBOL)
    const word = value ?? match(WORD)
    if (word) add('word', word[0])
    else if (string) addString(string, isValue)
    else if (symbol) add('symbol', symbol[0].replace(/[–—]/, '--'), symbol[0])
    else if (text[start] === '<') {
      const source = readHtmlString(text, start) ?? fail('has a `<` without its `>`')
      add('string', source.slice(1, -1), source)
    } else if (text.startsWith('/*', start)) fail('starts a comment that does not end; close it with */')
    else if (/["'“”„‘’]/.test(text[start]!))
      fail('has an unmatched quote; put each name between two straight quotes (")')
    else {
      const code = text.codePointAt(start)!.toString(16).toUpperCase().padStart(4, '0')
      const character = `${quoteSource(String.fromCodePoint(text.codePointAt(start)!))} (U+${code})`
      fail(`has ${character} outside quotes; expected an edge such as ${EXAMPLE_EDGE}`)
    }
  }
  return tokens
}

function readHtmlString(text: string, start: number): string | undefined {
  for (let i = start, depth = 0; i < text.length; i++) {
    if (text[i] === '<') depth++
    else if (text[i] === '>' && --depth === 0) return text.slice(start, i + 1)
  }
  return undefined
}

export const isSymbol = (token: DotToken | undefined, value: string): boolean =>
  token?.kind === 'symbol' && token.value === value

export function quoteLineAt(text: string, offset: number): string {
  const end = text.indexOf('\n', offset)
  return quoteSource(text.slice(text.lastIndexOf('\n', offset) + 1, end === -1 ? undefined : end))
}
