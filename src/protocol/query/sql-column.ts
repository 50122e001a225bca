import type { FieldType } from '../../tables/core/table.ts'

/** The type of a SQL result column. A `time` is a string such as `2026-12-18T21:30:12.250Z`. */
export type SqlColumnType = FieldType | 'real' | 'time'

/** A column of a SQL result. Its name is also its key in JSON output. */
export interface SqlColumn {
  readonly name: string
  readonly type: SqlColumnType
}
