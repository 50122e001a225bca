import type { SqlViewFields } from './views.ts'

/** A condition that a row must meet to affect the result. SQLite still evaluates it on the loaded rows. */
export interface FieldCondition {
  readonly field: string
  /** False only if SQLite would reject the value. */
  mayMatch(value: unknown): boolean
  /** If set, a matching value contains one of these texts. */
  readonly substrings?: readonly string[]
}

/** A keyword, name or operator in lowercase, a literal, or the tokens within parentheses. */
type Token =
  | { readonly kind: 'word' | 'name' | 'symbol' | 'string' | 'number'; readonly text: string }
  | { readonly kind: 'group'; readonly text: ''; readonly tokens: Token[] }

/** In order: a comment, a string, a quoted name, a word or number, and any other character. */
const TOKEN_PATTERN =
  /(--[^\n]*|\/\*.*?(?:\*\/|$))|('(?:[^']|'')*')|("(?:[^"]|"")*"|`(?:[^`]|``)*`|\[[^\]]*\])|([\w$\x80-\uffff]+)|==|\S/gs
const JOIN_WORDS = [
  'natural',
  'left',
  'right',
  'full',
  'inner',
  'cross',
  'join',
  'on',
  'using',
  'indexed',
  'not',
]

/**
 * Finds the conditions to apply while a view is loaded: `=`, `in`, `glob` and `like` with literals,
 * joined by `and` in the `where` clause of the only `select` that reads the view. All of them reject null, so
 * they are also valid for either side of an outer join.
 * @param sql a valid statement
 */
export function findPushableConditions(sql: string, view: string, fields: SqlViewFields): FieldCondition[] {
  const groups = tokenize(sql)
  // SQLite also accepts a string as a table name.
  const mentions = groups.flatMap((tokens) =>
    tokens.flatMap(({ text }, i) =>
      text.toLowerCase() === view && !isSymbol(tokens[i + 1], '.') ? { tokens, position: i } : [],
    ),
  )
  if (mentions.length !== 1) return []
  const { tokens, position } = mentions[0]!
  const previous = tokens[position - 1]
  const from = tokens.findLastIndex((token, i) => i < position && isWord(token, ...CLAUSE_WORDS))
  if (!isWord(tokens[from], 'from') || isWord(tokens[from - 1], 'distinct')) return []
  if (!isWord(previous, 'from', 'join') && !isSymbol(previous, ',')) return []
  const where = findClauseEnd(tokens, position)
  if (!isWord(tokens[where], 'where')) return []
  const aliasPosition = position + (isWord(tokens[position + 1], 'as') ? 2 : 1)
  const alias = tokens[aliasPosition]!
  const hasAlias = aliasPosition < where && alias.kind !== 'symbol' && !isWord(alias, ...JOIN_WORDS)
  const qualifier = hasAlias ? alias.text.toLowerCase() : view
  const isOnlyTable = position === from + 1 && where === (hasAlias ? aliasPosition : position) + 1
  return splitConjunction(tokens.slice(where + 1, findClauseEnd(tokens, where))).flatMap((term) => {
    const isQualified = isName(term[0]) && term[0]!.text === qualifier && isSymbol(term[1], '.')
    if (!isQualified && !isOnlyTable) return []
    return parseCondition(term.slice(isQualified ? 2 : 0), fields) ?? []
  })
}

/** Reserved words, so that they cannot be names. */
const CLAUSE_WORDS = [
  'select',
  'from',
  'where',
  'group',
  'having',
  'order',
  'limit',
  'union',
  'intersect',
  'except',
]

const isWord = (token: Token | undefined, ...words: string[]) =>
  token?.kind === 'word' && words.includes(token.text)
const isSymbol = (token: Token | undefined, ...symbols: string[]) =>
  token?.kind === 'symbol' && symbols.includes(token.text)
const isName = (token: Token | undefined) => token?.kind === 'word' || token?.kind === 'name'

/** Returns the tokens of the statement and of each pair of parentheses. */
function tokenize(sql: string): Token[][] {
  const groups: Token[][] = [[]]
  const open = [...groups]
  for (const [text, comment, string, name, word] of sql.matchAll(TOKEN_PATTERN)) {
    const tokens = open.at(-1) ?? []
    if (comment) continue
    if (string) tokens.push({ kind: 'string', text: text.slice(1, -1).replaceAll("''", "'") })
    else if (name) tokens.push({ kind: 'name', text: text.slice(1, -1).toLowerCase() })
    else if (word)
      tokens.push({ kind: /^\d{1,15}$/.test(text) ? 'number' : 'word', text: text.toLowerCase() })
    else if (text === ')') open.pop()
    else if (text !== '(') tokens.push({ kind: 'symbol', text })
    else {
      const inner: Token[] = []
      tokens.push({ kind: 'group', text: '', tokens: inner })
      groups.push(inner)
      open.push(inner)
    }
  }
  return groups
}

/** Returns the position of the next clause. `from` starts none here: it belongs to `is distinct from`. */
function findClauseEnd(tokens: readonly Token[], after: number): number {
  const isEnd = (token: Token) =>
    isSymbol(token, ';') || (isWord(token, ...CLAUSE_WORDS) && token.text !== 'from')
  const end = tokens.findIndex((token, i) => i > after && isEnd(token))
  return end < 0 ? tokens.length : end
}

/** Returns terms that must all be true for the expression to be true. */
function splitConjunction(tokens: readonly Token[]): Token[][] {
  if (tokens.some((token) => isWord(token, 'or', 'case', 'select'))) return []
  const terms: Token[][] = [[]]
  let openBetweens = 0
  for (const token of tokens) {
    if (isWord(token, 'and') && openBetweens === 0) terms.push([])
    else terms.at(-1)!.push(token)
    if (isWord(token, 'between')) openBetweens++
    else if (isWord(token, 'and') && openBetweens > 0) openBetweens--
  }
  return terms.flatMap((term) =>
    term.length === 1 && term[0]!.kind === 'group' ? splitConjunction(term[0]!.tokens) : [term],
  )
}

function parseCondition(term: readonly Token[], fields: SqlViewFields): FieldCondition | undefined {
  const [column, operator, operand] = term
  const field = Object.keys(fields).find((name) => isName(column) && name.toLowerCase() === column!.text)
  if (field === undefined || !operand || term.length > 3) return undefined
  const isText = fields[field] === 'text'
  if (!isText && fields[field] !== 'integer') return undefined
  if (isWord(operator, 'glob', 'like'))
    return isText && operand.kind === 'string'
      ? createPatternCondition(field, operator!.text, operand.text)
      : undefined
  const isList = isWord(operator, 'in') && operand.kind === 'group'
  if (!isList && !isSymbol(operator, '=', '==')) return undefined
  const literals = isList
    ? operand.tokens.filter((token, i) => i % 2 === 0 || !isSymbol(token, ','))
    : [operand]
  if (!literals.every(({ kind }) => kind === (isText ? 'string' : 'number'))) return undefined
  const texts = literals.map(({ text }) => text)
  // A row key does not preserve control characters.
  if (texts.some((text) => /[^ -~]/.test(text))) return undefined
  const values = new Set<unknown>(isText ? texts : texts.map(Number))
  // A host can push a value of another type, which SQLite converts.
  const mayMatch = (value: unknown) =>
    values.has(value) || (value !== null && typeof value !== (isText ? 'string' : 'number'))
  return { field, mayMatch, ...(isText && { substrings: texts }) }
}

/** Compares only the text before the first wildcard. */
function createPatternCondition(field: string, operator: string, pattern: string): FieldCondition {
  const start = /^[a-z\d .:/-]*/i.exec(pattern)![0]
  const isMatch = (value: string) =>
    operator === 'glob'
      ? value.startsWith(start)
      : value.slice(0, start.length).toLowerCase() === start.toLowerCase()
  const isCaseExact = operator === 'glob' || !/[a-z]/i.test(start)
  return {
    field,
    mayMatch: (value) => (typeof value === 'string' ? isMatch(value) : value !== null),
    ...(isCaseExact && start !== '' && { substrings: [start] }),
  }
}
