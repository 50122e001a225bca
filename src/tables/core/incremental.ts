import { uniqueRows } from './dedupe.ts'
import { type JsonObject, parseJsonObjects } from './json.ts'
import type { IncrementalSpec, Row, TableSource } from './table.ts'

/**
 * The `parse` of a followed table, from whole outputs. What its rows are made with (`needs`, a place in
 * `sources`) may not be missing.
 */
export function createFullParser(
  followed: IncrementalSpec,
  { sources, keys, needs }: { sources: readonly TableSource[]; keys: readonly string[]; needs: number },
): (outputs: readonly (string | undefined)[]) => Row[] {
  return (outputs) => {
    if (outputs[needs] === undefined) return []
    const byName = new Map<string, JsonObject[]>()
    const listed: JsonObject[] = []
    for (const [place, { argv, lists }] of sources.entries()) {
      const output = outputs[place]
      if (!lists || output === undefined) continue
      for (const item of parseJsonObjects(output, argv, lists.needed)) {
        const name = followed.groupKey(item, lists.kind)
        if (name === undefined) continue
        listed.push(item)
        const same = byName.get(name)
        if (same) same.push(item)
        else byName.set(name, [item])
      }
    }
    const rowsOf = followed.createRowBuilder(outputs, listed)
    return uniqueRows(
      keys,
      [...byName].flatMap(([name, items]) => rowsOf(name, items)),
    )
  }
}
