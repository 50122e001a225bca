import type { SqlColumnType } from '../../model/queries/sql-column.ts'
import { parseUntrustedObject } from '../../store/read/stored-row.ts'

/** What SQLite answers with, as JSON has it. */
export type SqlValue = string | number | null

/**
 * How each type is declared to SQLite. By the words INT and TEXT in them it takes `mtu = '9216'` for what is
 * meant (sqlite.org/datatype3.html, 3.1).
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
 * The type of a column of an answer: that of its field, if all values are of it; else the narrowest that all
 * have. A union mixes fields, and any host can send a text for a number.
 * @param declared as in `DECLARED`; null: the column is computed
 */
export function inferColumnType(declared: string | null, values: readonly SqlValue[]): SqlColumnType {
  const nonNull = values.filter((value) => value !== null)
  const declaredTypes = (Object.keys(SQLITE_COLUMN_TYPES) as SqlColumnType[]).filter(
    (type) => SQLITE_COLUMN_TYPES[type] === declared,
  )
  const numericTypes: readonly SqlColumnType[] = nonNull.length > 0 ? ['integer', 'real'] : []
  return [...declaredTypes, ...numericTypes].find((type) => nonNull.every(TYPE_PREDICATES[type])) ?? 'text'
}

/** A value as the other answers in JSON have it: SQLite knows neither truth nor lists. */
export function sqlValueToJson(value: SqlValue, type: SqlColumnType): unknown {
  if (value === null) return null
  return type === 'boolean' ? value === 1 : type === 'list' ? parseUntrustedObject(String(value)) : value
}
