import { uniqueRows } from './dedupe.ts'
import { type JsonObject, parseJsonObjects } from './json.ts'
import type { IncrementalSpec, Row, TableSource } from './table.ts'

/**
 * Derives the full `parse` function of an incremental table from its spec. The table is empty if the source
 * at index `requiredSource` is not installed.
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
