/** Bounds the length of a reason, which could otherwise list thousands of hosts. */
const MAX_LISTED_NAMES = 5

/** Lists the first few names and counts the rest. */
export function formatShortList(names: readonly string[]): string {
  const omitted = names.length - MAX_LISTED_NAMES
  return `${names.slice(0, MAX_LISTED_NAMES).join(', ')}${omitted > 0 ? ` and ${omitted} more` : ''}`
}
