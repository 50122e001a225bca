type GlobToken = '*' | ((char: string) => boolean)

/** Returns true if the text contains glob metacharacters. */
export const isGlobPattern = (text: string) => /[*?[]/.test(text)

/**
 * Compiles a case-sensitive shell glob with `*`, `?`, `[a-c]` and `[!a-c]`. Other characters, including an
 * unclosed `[`, are literal. No regular expression is built, so matching takes O(pattern × name) time at
 * worst.
 */
export function compileGlob(pattern: string): (name: string) => boolean {
  const tokens = tokenize(pattern)
  return (name) => matchTokens(tokens, name)
}

/** Returns the source of a regular expression that, matched against a whole name, equals the glob. */
export function convertGlobToRegex(pattern: string): string {
  return pattern.replace(
    /\[(!|(?!!))(.[^\]]*)\]|\*+|[?.+^$(){}|[\]\\]/g,
    (text, negation: string, set?: string) => {
      if (set !== undefined) return `[${negation && '^'}${set.replace(/[[\]\\^]/g, '\\$&')}]`
      return text === '?' ? '.' : text.startsWith('*') ? '.*' : `\\${text}`
    },
  )
}

function tokenize(pattern: string): GlobToken[] {
  const tokens: GlobToken[] = []
  for (let i = 0; i < pattern.length; i++) {
    const char = pattern[i]!
    const close = char === '[' ? pattern.indexOf(']', i + (pattern[i + 1] === '!' ? 3 : 2)) : -1
    if (char === '*') {
      if (tokens.at(-1) !== '*') tokens.push('*')
    } else if (char === '?') {
      tokens.push(() => true)
    } else if (close > 0) {
      tokens.push(compileCharClass(pattern.slice(i + 1, close)))
      i = close
    } else {
      tokens.push((other) => other === char)
    }
  }
  return tokens
}

function compileCharClass(set: string): (char: string) => boolean {
  const negated = set.startsWith('!')
  const ranges = [...set.slice(negated ? 1 : 0).matchAll(/(.)-(.)|(.)/gs)].map(([, low, high, single]) => ({
    low: low ?? single!,
    high: high ?? single!,
  }))
  return (char) => ranges.some(({ low, high }) => low <= char && char <= high) !== negated
}

/** Backtracks to the most recent `*` only; an earlier one never needs to match more than it already has. */
function matchTokens(tokens: readonly GlobToken[], name: string): boolean {
  let tokenIndex = 0
  let starIndex = -1
  let starMatchEnd = 0
  for (let i = 0; i < name.length; ) {
    const token = tokens[tokenIndex]
    if (token === '*') {
      starIndex = tokenIndex++
      starMatchEnd = i
    } else if (token?.(name[i]!)) {
      tokenIndex++
      i++
    } else if (starIndex >= 0) {
      tokenIndex = starIndex + 1
      i = ++starMatchEnd
    } else {
      return false
    }
  }
  while (tokens[tokenIndex] === '*') tokenIndex++
  return tokenIndex === tokens.length
}
