import { parseStoredRow } from '../../store/read/stored-row.ts'
import type { StoredRow, Table } from '../../tables/core/table.ts'
import { findTable } from '../../tables/index.ts'
import type { RowTransition } from './change-scan.ts'

/** A row change from the history, with its rows parsed. */
export interface ParsedChange {
  readonly hostname: string
  readonly table: Table
  readonly before?: StoredRow | undefined
  readonly after?: StoredRow | undefined
  /** The time the agent observed the change, in ms since the epoch on the master's clock. */
  readonly changed: number
}

/** Parses the rows of a stored change. Returns undefined if either is malformed. */
export function parseTransition(
  { hostname, table, at, changed, before, after }: RowTransition,
  parseRow = parseStoredRow,
): ParsedChange | undefined {
  const toRow = (row: string | undefined) =>
    row === undefined ? undefined : parseRow(hostname, { taken: at, changed, row })
  const rows = { before: toRow(before), after: toRow(after) }
  if ((before !== undefined && !rows.before) || (after !== undefined && !rows.after)) return undefined
  return { hostname, table: findTable(table)!, changed, before: rows.before, after: rows.after }
}
