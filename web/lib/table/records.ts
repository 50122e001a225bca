import type { ApiRow, Schema } from './columns.ts'

/** A record as a table shows it, and the record of the API that it comes from. */
const SOURCE = Symbol('source')
type ShownRecord = ApiRow & { readonly [SOURCE]?: ApiRow }

/**
 * Reshapes the records of two kinds of list as the CLI does. The change of a row shows that row's fields. A
 * record whose fields depend on the data, as a driver's counters do, becomes a row for each of those.
 */
export function toShownRecords(list: Schema, records: readonly ApiRow[]): readonly ShownRecord[] {
  const { properties, additionalProperties } = list.items ?? {}
  if (properties && additionalProperties)
    return records.flatMap((record) => {
      const entries = Object.entries(record)
      const declared = Object.fromEntries(entries.filter(([key]) => Object.hasOwn(properties, key)))
      return entries
        .filter(([key]) => !Object.hasOwn(properties, key))
        .map(([counter, value]) => ({ ...declared, counter, value, [SOURCE]: record }))
    })
  if (!list['x-views']?.changes || records[0]?.dbState === undefined) return records
  return records.map((record) => ({
    ...((record.after ?? record.before) as ApiRow),
    ...record,
    [SOURCE]: record,
  }))
}

/** Returns the records of the API behind some shown ones. */
export const toSourceRecords = (shown: readonly ShownRecord[]): ApiRow[] => [
  ...new Set(shown.map((record) => record[SOURCE] ?? record)),
]
