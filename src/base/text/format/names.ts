import { pluralize } from './plurals-and-periods.ts'

/** Returns the first names of a list. A single further one is included, because a count would be longer. */
export const selectNamed = (names: readonly string[], maxNamed: number, count = names.length): string[] =>
  names.slice(0, count === maxNamed + 1 ? count : maxNamed)

/**
 * Formats `a, b and 7 other nodes`.
 * @param count the length of the whole list, if `names` is only its start
 */
export function formatNames(
  names: readonly string[],
  maxNamed: number,
  noun = 'other node',
  count = names.length,
): string {
  const named = selectNamed(names, maxNamed, count)
  const last = count > named.length ? pluralize(count - named.length, noun) : named.pop()
  return named.length > 0 ? `${named.join(', ')} and ${last}` : (last ?? '')
}
