import type { SqlColumnType } from '../../protocol/query/sql-column.ts'
import { parseUntrustedObject } from '../../store/read/stored-row.ts'

/** A SQLite value in its JSON form. */
export type SqlValue = string | number | null

/**
 * The declared SQLite type for each column type. The substrings INT and TEXT set the column affinity, which
 * makes `mtu = '9216'` work as intended (sqlite.org/datatype3.html, 3.1).
 */
export const SQLITE_COLUMN_TYPES: Readonly<Record<SqlColumnType, string>> = {
  text: 'TEXT',
  integer: 'INTEGER',
  real: 'REAL',
  boolean: 'BOOLEAN',
  list: 'LIST TEXT',
  time: 'TIME TEXT',
}

const TYPE_PREDICATES: Readonly<Record<SqlColumnType, (value: SqlValue) => boolean>> = {
  text: (value) => typeof value === 'string',
  integer: Number.isSafeInteger,
  real: (value) => typeof value === 'number',
  boolean: (value) => value === 0 || value === 1,
  list(value) {
    const list = parseUntrustedObject(String(value))
    return Array.isArray(list) && list.every((item) => typeof item === 'string')
  },
  time: (value) => /^\d{4}-\d\d-\d\dT[\d:.]{12}Z$/.test(String(value)),
}

/**
 * Returns a result column's declared type if all values match it, otherwise the narrowest type that fits them
 * all. A union can mix fields, and any host can push a string in place of a number.
 * @param declared a value of SQLITE_COLUMN_TYPES, or null for a computed column
 */
export function inferColumnType(declared: string | null, values: readonly SqlValue[]): SqlColumnType {
  const nonNull = values.filter((value) => value !== null)
  const declaredTypes = (Object.keys(SQLITE_COLUMN_TYPES) as SqlColumnType[]).filter(
    (type) => SQLITE_COLUMN_TYPES[type] === declared,
  )
  const numericTypes: readonly SqlColumnType[] = nonNull.length > 0 ? ['integer', 'real'] : []
  return [...declaredTypes, ...numericTypes].find((type) => nonNull.every(TYPE_PREDICATES[type])) ?? 'text'
}

/** Restores booleans and lists, which SQLite lacks, to match the JSON of other queries. */
export function sqlValueToJson(value: SqlValue, type: SqlColumnType): unknown {
  if (value === null) return null
  return type === 'boolean' ? value === 1 : type === 'list' ? parseUntrustedObject(String(value)) : value
}
