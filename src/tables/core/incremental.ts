import { uniqueRows } from './dedupe.ts'
import { type JsonObject, parseJsonObjects } from './json.ts'
import type { IncrementalSpec, Row, TableSource } from './table.ts'

/**
 * The `parse` of a followed table, from whole outputs. What its rows are made with (`needs`, a place in
 * `sources`) may not be missing.
 */
export function createFullParser(
  spec: IncrementalSpec,
  {
    sources,
    keys,
    requiredSource,
  }: { sources: readonly TableSource[]; keys: readonly string[]; requiredSource: number },
): (outputs: readonly (string | undefined)[]) => Row[] {
  return (outputs) => {
    if (outputs[requiredSource] === undefined) return []
    const groups = new Map<string, JsonObject[]>()
    const allObjects: JsonObject[] = []
    for (const [index, { argv, lists }] of sources.entries()) {
      const output = outputs[index]
      if (!lists || output === undefined) continue
      for (const item of parseJsonObjects(output, argv, lists.needed)) {
        const key = spec.groupKey(item, lists.kind)
        if (key === undefined) continue
        allObjects.push(item)
        const group = groups.get(key)
        if (group) group.push(item)
        else groups.set(key, [item])
      }
    }
    const buildRows = spec.createRowBuilder(outputs, allObjects)
    return uniqueRows(
      keys,
      [...groups].flatMap(([key, items]) => buildRows(key, items)),
    )
  }
}
