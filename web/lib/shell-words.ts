export const UNCLOSED_QUOTE_MESSAGE = 'Unterminated quote.'

/**
 * Splits a line into words, honoring quotes and backslashes as a shell does. Nothing is expanded.
 * @returns undefined if a quote is unterminated
 */
export function splitShellWords(line: string): string[] | undefined {
  const words: string[] = []
  let word: string | undefined
  for (let at = 0; at < line.length; at++) {
    const char = line[at]!
    if (char === "'" || char === '"') {
      const end = line.indexOf(char, at + 1)
      if (end < 0) return undefined
      word = (word ?? '') + line.slice(at + 1, end)
      at = end
    } else if (char === ' ' || char === '\t') {
      if (word !== undefined) words.push(word)
      word = undefined
    } else word = (word ?? '') + (char === '\\' ? (line[++at] ?? '') : char)
  }
  return word === undefined ? words : [...words, word]
}

/** Joins words into a line that is valid both in the console and in a shell. */
export const joinShellWords = (words: readonly string[]) =>
  words.map((word) => (/^[\w.:,/@%+=-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`)).join(' ')

/** Returns the words of an option, or none if its field is empty. */
export const toOption = (keyword: string, value = ''): string[] =>
  value.trim() === '' ? [] : [keyword, value.trim()]
