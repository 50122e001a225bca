import { yaml } from './library.ts'
import { ANY_TAG, startsWithTag } from './tags.ts'

/** A place in the source at which a key, a value or a list item begins. */
interface NodeStart {
  readonly offset: number
  /** The text from there to the end of the line. */
  readonly rest: string
  /** The enclosing flow collection, `[` or `{`. */
  readonly flow: string | undefined
  /** The key before it on the same line, if it is a value. */
  readonly key: string | undefined
  readonly isListItem: boolean
  readonly isPlain: boolean
}

/** The length of a span of source, and the text that it stands for. */
type TextSpan = readonly [length: number, text: string]

/** Each repair scans the text again. What remains beyond this limit is reported as a syntax error. */
const MAX_RESCANNED_CHARS = 2_000_000

/**
 * Quotes the values that are meant as text but that YAML reads as syntax, such as `!= 1500` (a tag), `> 1500`
 * (a block scalar) or `*-leaf` (an alias), and replaces curly quotes. Line numbers do not change.
 * @returns the new source, and the offset of a value that is still not quoted if the limit was reached
 */
export function quoteAmbiguousText(original: string): { source: string; unquotedAt?: number } {
  let source = original
  for (let rescanned = 0; ; ) {
    const found = findAmbiguousText(source)
    if (!found) return { source }
    const [offset, [length, text]] = found
    rescanned += offset
    if (rescanned > MAX_RESCANNED_CHARS) return { source, unquotedAt: offset }
    source = source.slice(0, offset) + JSON.stringify(text) + source.slice(offset + length)
  }
}

function findAmbiguousText(source: string): [offset: number, TextSpan] | undefined {
  const anchors = new Set<string>()
  for (const start of listNodeStarts(source)) {
    const anchor = /^&([^\s,[\]{}]+)/.exec(start.rest)?.[1]
    if (anchor) anchors.add(anchor)
    const span = readCurlyQuoted(start) ?? readShellTest(start) ?? readUnquoted(start, source, anchors)
    if (span) return [start.offset, span]
  }
  return undefined
}

const NODE_START_TOKENS =
  /^(scalar|alias|anchor|tag|block-scalar-header|flow-(seq|map)-start|.*-quoted-scalar)$/
const LAYOUT_TOKENS = /^(space|newline|comment)$/
/** Bounds the work on a file that is one long line. */
const MAX_VALUE_CHARS = 4096

function* listNodeStarts(source: string): Generator<NodeStart> {
  const flows: string[] = []
  let offset = 0
  let previous = ''
  let lastScalar = ''
  let isPlain = false
  let isSameLine = false
  for (const token of new yaml.Lexer().lex(source)) {
    const type: string = isPlain ? 'scalar' : (yaml.CST.tokenType(token) ?? '')
    if (
      !isPlain &&
      (token === yaml.CST.SCALAR || token === yaml.CST.DOCUMENT || token === yaml.CST.FLOW_END)
    ) {
      isPlain = token === yaml.CST.SCALAR
      if (token === yaml.CST.FLOW_END) flows.length = 0
      continue
    }
    if (NODE_START_TOKENS.test(type) && token !== '' && previous !== 'block-scalar-header') {
      const rest = source.slice(offset, offset + MAX_VALUE_CHARS).split('\n', 1)[0]!
      const key = previous === 'map-value-ind' && isSameLine ? lastScalar : undefined
      const isListItem = previous === 'seq-item-ind' || flows.at(-1) === '['
      if (rest.length < MAX_VALUE_CHARS) yield { offset, rest, flow: flows.at(-1), key, isListItem, isPlain }
    }
    if (/^flow-.*-start$/.test(type)) flows.push(token)
    if (/^flow-.*-end$/.test(type)) flows.pop()
    if (type.endsWith('scalar')) lastScalar = token.replace(/["']/g, '')
    if (type === 'newline') isSameLine = false
    if (!LAYOUT_TOKENS.test(type)) [previous, isSameLine] = [type, true]
    offset += token.length
    isPlain = false
  }
}

/** An editor may have replaced only one of the two quotes. */
const CURLY_QUOTED = /^(?:[“”„]([^“”„]*?)[“”"]|"([^"“”]*)[“”](?!.*")|[‘’‚]([^‘]*?)[‘’']|'([^'‘’]*)’(?!.*'))/
const CURLY_QUOTED_BEFORE = {
  flow: new RegExp(String.raw`${CURLY_QUOTED.source}(?=\s*([,:\]}]|$)|\s+#)`),
  value: new RegExp(String.raw`${CURLY_QUOTED.source}(?=\s*$|\s+#)`),
  key: new RegExp(String.raw`${CURLY_QUOTED.source}(?=\s*$|\s+#|\s*:(\s|$))`),
}

function readCurlyQuoted({ rest, flow, key }: NodeStart): TextSpan | undefined {
  const match = CURLY_QUOTED_BEFORE[flow ? 'flow' : key === undefined ? 'key' : 'value'].exec(rest)
  if (!match) return undefined
  const doubleQuoted = match[1] ?? match[2]
  if (doubleQuoted === undefined) return [match[0].length, (match[3] ?? match[4]!).replace(/''|’’/g, "'")]
  try {
    return [match[0].length, JSON.parse(`"${doubleQuoted}"`)]
  } catch {
    return [match[0].length, doubleQuoted]
  }
}

/** The arguments of `test`. No program's name looks like their beginning. */
const TEST_ARGUMENTS =
  /^! +"?\$|^(! +)?(-[a-zA-Z] |("[^"]*"|[^\s,'"]+) +-(nt|ot|ef) |("[^"]*"|\$\(.*\)|`.*`|\$\S+|\d+) +-(eq|ne|[lg][te]) |("[^"]*"|\$\(.*\)|[^\s,'"]+) +[!=]?= )/

/** `command: [ -e /run/x ]` is the shell's test, not a list. */
function readShellTest({ rest, key, flow }: NodeStart): TextSpan | undefined {
  if (key !== 'command' || !rest.startsWith('[')) return undefined
  const value = readToEndOfValue(rest, flow)
  const inner = /^\[([^[].*)\]$/.exec(value)?.[1]?.trim()
  if (inner === undefined || findClosingBracket(value) < value.length - 1) return undefined
  return TEST_ARGUMENTS.test(inner) ? [value.length, `[ ${inner} ]`] : undefined
}

function readUnquoted(start: NodeStart, source: string, anchors: ReadonlySet<string>): TextSpan | undefined {
  const { rest, flow, key, isListItem, isPlain } = start
  if (/^["'&{]/.test(rest)) return undefined
  // In a check's `message: fan #2 failed`, the number is text; a year or a ticket number starts a comment.
  // The nested `message` of a notifier rule is a pattern, which a comment must not change.
  const isCheckMessage = key === 'message' && /\S/.test(source[source.lastIndexOf('\n', start.offset) + 1]!)
  if (isCheckMessage && isPlain && !flow && /^[^#]*\w #\d\d?\b/.test(rest)) {
    const message = rest.replace(/\s+#(?!\d\d?\b).*|\s+$/, '')
    return [message.length, message]
  }
  const value = readToEndOfValue(rest, flow)
  const isText = (): boolean => {
    if (value.startsWith('!')) return !startsWithTag(value) && !isTagOfBlock(value, source, start)
    // In a file with anchors, an unknown name is more likely a typo than a glob.
    if (value.startsWith('*'))
      return !anchors.has(value.slice(1)) && !(anchors.size > 0 && /^\*\w[\w-]*$/.test(value))
    if (/^[|>]/.test(value)) return flow !== undefined || !isBlockScalarHeader(value, source, start.offset)
    if (key === undefined && !isListItem) return false
    if (value.startsWith('[')) return !flow && hasTextAfterBrackets(value, key)
    if (/^[@`%]|^[\da-f:]*::$/i.test(value)) return true
    const hasColon = /:(\s|$)/.test(value)
    return flow ? !hasColon && /[[{]/.test(value) : hasColon && key !== undefined
  }
  return isText() ? [value.length, value] : undefined
}

/** Returns the unquoted value at the start of `rest`, without a comment. */
function readToEndOfValue(rest: string, flow: string | undefined): string {
  const line = rest.replace(/\s#.*/, '')
  let depth = 0
  for (const { 0: char, index } of flow ? line.matchAll(/[,[\]{}]/g) : []) {
    if (char === '[' || char === '{') depth++
    else if (depth === 0) return line.slice(0, index).trimEnd()
    else if (char !== ',') depth--
  }
  return line.trimEnd()
}

const TAGGED_KEY = new RegExp(String.raw`^${ANY_TAG} +[\w-]+:(\s|$)`)
const LONE_TAG = new RegExp(String.raw`^${ANY_TAG}( +&\S+)?$`)

/** `!up` is a condition, unless it introduces a key, a block scalar, or a value in the lines below. */
function isTagOfBlock(value: string, source: string, { offset, key, isListItem, flow }: NodeStart): boolean {
  if (flow !== undefined) return false
  if (/^!\S*\s+[|>][+-]?$/.test(value)) return true
  if (key === undefined && TAGGED_KEY.test(value)) return true
  if (!LONE_TAG.test(value)) return false
  const line = source.slice(source.lastIndexOf('\n', offset) + 1, offset)
  if (/^(--- +)?$/.test(line)) return true
  const [, indent = '', first] = /\n( *)([^\s#])/.exec(source.slice(offset)) ?? []
  if (key === undefined) return isListItem && indent.length > line.lastIndexOf('-')
  const keyColumn = line.search(/[^ -]/)
  return indent.length > keyColumn || (indent.length === keyColumn && first === '-')
}

/** `>5` is a valid header, but it is a comparison unless an indented block follows. */
function isBlockScalarHeader(value: string, source: string, offset: number): boolean {
  if (!/^[|>]([+-]?[1-9]?|[1-9][+-])$/.test(value)) return false
  if (!/^>.?\d$/.test(value)) return true
  const keyColumn = source.slice(source.lastIndexOf('\n', offset) + 1).search(/[^ -]/)
  const nextIndent = /\n( *)[^\s#]/.exec(source.slice(offset))?.[1] ?? ''
  return nextIndent.length > (source[offset - 2] === '-' ? keyColumn - 2 : keyColumn)
}

/** As in the glob `[ab]*`, or in `[ -e /run/x ] && echo ok`. */
function hasTextAfterBrackets(value: string, key: string | undefined): boolean {
  const close = findClosingBracket(value)
  if (key !== 'command' && value.slice(0, close).includes(', ')) return false
  return /^\s*[^\s,\]#:]|^:\S/.test(value.slice(close + 1))
}

/** Returns the index of the bracket that closes the first one, or the length of the text. */
function findClosingBracket(value: string): number {
  let depth = 0
  for (const { 0: token, index } of value.matchAll(
    /(?<!\w)(?:"(?:[^"\\]|\\.)*(?:"|$)|'[^']*(?:'|$))|[[\]]/g,
  )) {
    if (token === '[') depth++
    if (token === ']' && --depth === 0) return index
  }
  return value.length
}
