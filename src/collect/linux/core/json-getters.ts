import { isJsonObject } from '../../../base/text/parse/json.ts'
import type { JsonObject } from '../../../tables/core/source-definitions.ts'

/** These getters treat a field of the wrong type as missing, and skip array elements of the wrong type. */
export function getString(item: JsonObject, field: string): string | undefined {
  const value = item[field]
  return typeof value === 'string' ? value : undefined
}

export function getNumber(item: JsonObject, field: string): number | undefined {
  const value = item[field]
  return typeof value === 'number' ? value : undefined
}

export function getBoolean(item: JsonObject, field: string): boolean | undefined {
  const value = item[field]
  return typeof value === 'boolean' ? value : undefined
}

export function getObject(item: JsonObject, field: string): JsonObject {
  const value = item[field]
  return isJsonObject(value) ? value : {}
}

export function getObjectList(item: JsonObject, field: string): JsonObject[] {
  const value = item[field]
  return Array.isArray(value) ? value.filter(isJsonObject) : []
}

export function getStringList(item: JsonObject, field: string): string[] {
  const value = item[field]
  return Array.isArray(value) ? value.filter((entry) => typeof entry === 'string') : []
}

/** Returns the entries whose value is an object. */
export function getObjectValuedEntries(item: JsonObject): [string, JsonObject][] {
  return Object.entries(item).filter((entry): entry is [string, JsonObject] => isJsonObject(entry[1]))
}
