import { findTable } from '../../tables/index.ts'

/** Hosts share most values, so a lookup classifies each once. This bounds its cache. */
const MAX_CLASSIFIED_VALUES = 100_000

/** Selects the keys with one of the values, and those whose value is not canonical and so may be equal. */
export function createLookupFilter(
  name: string,
  lookup: readonly string[],
): ((key: string) => boolean) | undefined {
  const table = findTable(name)
  if (!table?.index) return undefined
  const { keys, index } = table
  const position = keys.indexOf(index.field)
  const wanted = new Set(lookup)
  const rejected = new Set<string>()
  return (key) => {
    const parts = key.split(' ')
    const value = parts[position]!
    if (parts.length !== keys.length || wanted.has(value)) return true
    if (rejected.has(value)) return false
    if (index.classify(value) === undefined) return true
    if (rejected.size < MAX_CLASSIFIED_VALUES) rejected.add(value)
    return false
  }
}
