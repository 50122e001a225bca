import { uniqueRows } from './dedupe.ts'
import { parseJsonObjects } from './json.ts'
import type { TableSource } from './source.ts'
import type { IncrementalSpec, JsonObject, Row } from './table.ts'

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
    for (const [index, source] of sources.entries()) {
      const output = outputs[index]
      if (source.kind !== 'netlink' || output === undefined) continue
      for (const item of parseJsonObjects(output, source, source.requiredFields)) {
        const key = spec.groupKey(item, source.objectKind)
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
