/** Returns the digits that the first group of a pattern captures, or null without a match. */
export function matchInteger(text: string, pattern: RegExp): number | null {
  const digits = pattern.exec(text)?.[1]
  return digits === undefined ? null : Number(digits)
}
