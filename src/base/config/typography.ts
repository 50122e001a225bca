/** Finds the characters that only look like ASCII, and come from a web page or a word processor. */

const UNUSUAL_SPACE = /[\u00a0\u1680\u2000-\u200a\u202f\u205f\u3000]/
const INVISIBLE = /[\0-\b\v-\x1f\x7f\u00ad\u200b\u200e\u200f\u202a-\u202e\u2060\u2066-\u2069\ufeff]/
/** Emoji and some scripts need a joiner after their own characters. */
const STRAY_JOINER = /(?<![^\0-\x7f])(?:\u200c|\u200d)/
const HIDDEN_CHARACTER = new RegExp(`${UNUSUAL_SPACE.source}|${INVISIBLE.source}|${STRAY_JOINER.source}`)

/** Returns the first no-break space or invisible character. */
export const findHiddenCharacter = (text: string): string | undefined => HIDDEN_CHARACTER.exec(text)?.[0]

/** Returns true if a command, a query or a condition has one, or a curly quote, outside straight quotes. */
export function hasTypographicSyntax(code: string): boolean {
  const unquoted = code.replace(/'[^']*'|"[^"]*"/g, ' ')
  return /[“„‘‚]/.test(unquoted) || HIDDEN_CHARACTER.test(unquoted)
}

/** The rest of a sentence about a text for which `hasTypographicSyntax` holds. */
export const TYPOGRAPHIC_SYNTAX_PROBLEM =
  'has a curly quote, a no-break space or an invisible character: retype it with straight quotes and plain spaces'
