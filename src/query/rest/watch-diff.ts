import { toSafeJson } from '../../text/format/safe-json.ts'

type JsonResult = Readonly<Record<string, unknown>>

/**
 * Diffs two JSON results by top-level key. A list yields its `gone` and `new` items, and a changed record
 * appears in both. Any other key yields its new value, or null if it was removed.
 */
export function diffResults(before: JsonResult, after: JsonResult): JsonResult {
  const names = new Set([...Object.keys(before), ...Object.keys(after)])
  return Object.fromEntries(
    [...names].flatMap((name) => {
      const [oldValue, newValue] = [before[name], after[name]]
      if (toSafeJson(oldValue ?? null) === toSafeJson(newValue ?? null)) return []
      if (!Array.isArray(oldValue ?? []) || !Array.isArray(newValue ?? [])) return [[name, newValue ?? null]]
      const [oldItems, newItems] = [serializeItems(oldValue), serializeItems(newValue)]
      return [
        [name, { gone: subtractMultiset(oldItems, newItems), new: subtractMultiset(newItems, oldItems) }],
      ]
    }),
  )
}

const serializeItems = (list: unknown) => ((list ?? []) as unknown[]).map((item) => toSafeJson(item))

/** Returns the items that `others` lacks or contains fewer times. */
function subtractMultiset(items: readonly string[], others: readonly string[]): unknown[] {
  const remaining = new Map<string, number>()
  for (const item of others) remaining.set(item, (remaining.get(item) ?? 0) + 1)
  return items
    .filter((item) => {
      const count = remaining.get(item) ?? 0
      remaining.set(item, count - 1)
      return count <= 0
    })
    .map((item) => JSON.parse(item))
}
