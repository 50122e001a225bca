import { isDeepStrictEqual } from 'node:util'
import type { ObjectChange } from '../../settings/framework/configuration.ts'
import { isList, toFields } from './document.ts'
import type { Objects, Section } from './framework/section.ts'

const toText = (value: unknown): string | null =>
  typeof value === 'string' ? value : (JSON.stringify(value) ?? null)

/**
 * Compares the objects of a section. A field is hidden if it is a secret on either side.
 * @param isResolved true for a field that a reference has filled, which is hidden whatever it holds
 */
export function listObjectChanges(
  section: Section,
  before: Objects,
  after: Objects,
  isResolved: (name: string, key: string) => boolean,
): ObjectChange[] {
  const listShared = (objects: Objects) =>
    section.isOrdered ? [...objects.keys()].filter((name) => before.has(name) && after.has(name)) : []
  const oldOrder = listShared(before)
  const newOrder = listShared(after)
  return [...new Set([...after.keys(), ...before.keys()])].flatMap((name): ObjectChange | [] => {
    const object = { section: section.key, name }
    if (!after.has(name)) return { action: 'delete', ...object, fields: [] }
    const values = [before.get(name), after.get(name)]
    const old = toFields(values[0])
    const next = toFields(values[1])
    const fields = Object.keys({ ...next, ...old })
      .filter((key) => !isDeepStrictEqual(old[key], next[key]) && !(key === 'name' && isList(section)))
      .map((key) => {
        const isSecret =
          isResolved(name, key) ||
          values.some((value) => value !== undefined && section.isSecret?.(key, value))
        const show = (value: unknown) => toText(isSecret && value !== undefined ? '(hidden)' : value)
        return { key, before: show(old[key]), after: show(next[key]) }
      })
    if (section.isOrdered && (!before.has(name) || oldOrder.indexOf(name) !== newOrder.indexOf(name))) {
      const locate = (objects: Objects) => toText([...objects.keys()].indexOf(name) + 1 || undefined)
      fields.push({ key: 'position', before: locate(before), after: locate(after) })
    }
    return fields.length > 0 ? { action: before.has(name) ? 'change' : 'add', ...object, fields } : []
  })
}
