import { distinct } from './dedupe.ts'
import { type Item, itemsOf } from './json.ts'
import type { Followed, Row, Source } from './table.ts'

/**
 * The `parse` of a followed table, from whole outputs. What its rows are made with (`needs`, a place in
 * `sources`) may not be missing.
 */
export function parseWhole(
  followed: Followed,
  { sources, keys, needs }: { sources: readonly Source[]; keys: readonly string[]; needs: number },
): (outputs: readonly (string | undefined)[]) => Row[] {
  return (outputs) => {
    if (outputs[needs] === undefined) return []
    const byName = new Map<string, Item[]>()
    const listed: Item[] = []
    for (const [place, { argv, lists }] of sources.entries()) {
      const output = outputs[place]
      if (!lists || output === undefined) continue
      for (const item of itemsOf(output, argv, lists.needed)) {
        const name = followed.nameOf(item, lists.kind)
        if (name === undefined) continue
        listed.push(item)
        const same = byName.get(name)
        if (same) same.push(item)
        else byName.set(name, [item])
      }
    }
    const rowsOf = followed.rowsWith(outputs, listed)
    return distinct(
      keys,
      [...byName].flatMap(([name, items]) => rowsOf(name, items)),
    )
  }
}
