import type { FieldType } from '../../tables/core/table.ts'

/** What the values of a column of a query are. A time is a text such as `2026-12-18T21:30:12.250Z`. */
export type SqlColumnType = FieldType | 'real' | 'time'

/** A column of the answer to a query; its name is that of its field in JSON. */
export interface SqlColumn {
  readonly name: string
  readonly type: SqlColumnType
}
