type GlobToken = '*' | ((char: string) => boolean)

/** Whether a text may stand for several names: for globMatcher, others stand for themselves. */
export const isGlobPattern = (text: string) => /[*?[]/.test(text)

/**
 * Whether a name fits a pattern as a shell has it: `*` any run, `?` one character, `[a-c]` one of these,
 * `[!a-c]` one that is not; everything else is itself, as is a `[` that is never closed. Case counts. Takes
 * time proportional to pattern times name at worst, whatever the pattern: no regular expression is built from
 * it.
 */
export function compileGlob(pattern: string): (name: string) => boolean {
  const tokens = tokenize(pattern)
  return (name) => matchTokens(tokens, name)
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

/** Greedy, going back to the last `*` only: an earlier one never has to take more than it did. */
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
