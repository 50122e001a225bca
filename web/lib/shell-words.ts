/** What is said of a line whose quotes are not closed. */
export const UNCLOSED_QUOTE_MESSAGE = 'Unterminated quote.'

/**
 * The words of a line, as a shell would part them: spaces count within quotes, and after a backslash. All
 * else is taken as it is: there is no shell.
 * @returns undefined: a quote is not closed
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

/** The line that has these words, for this page as for a shell. */
export const joinShellWords = (words: readonly string[]) =>
  words.map((word) => (/^[\w.:,/@%+=-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`)).join(' ')
