/** Bounds the length of a reason, which could otherwise list thousands of hosts. */
const MAX_LISTED_NAMES = 5

/** Returns the names that `formatShortList` shows. */
export const selectListed = (names: readonly string[]): string[] => names.slice(0, MAX_LISTED_NAMES)

/** Returns `a`, `a and b`, or `a, b and c`. */
export const joinWithAnd = (names: readonly string[]): string =>
  names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`

/** Lists the first few names and counts the rest. */
export function formatShortList(names: readonly string[]): string {
  const omitted = names.length - MAX_LISTED_NAMES
  return `${selectListed(names).join(', ')}${omitted > 0 ? ` and ${omitted} more` : ''}`
}
