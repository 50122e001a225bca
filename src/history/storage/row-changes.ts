import { canWriteTable, SERVER_WRITTEN_TABLES } from '../../model/events/system-events.ts'
import { parseBatchPayload } from '../../model/protocol/batch.ts'
import { parseEntryTime } from '../../model/protocol/entry-id.ts'
import type { RowChange } from './chunk.ts'
import type { StoredLogEntry } from './history-db.ts'

/** `table` is undefined for a decommission, which affects all tables of the host. */
export interface TableRowChange extends RowChange {
  readonly table: string | undefined
}

/** Returns the changes in log order. */
export function parseRowChanges({ id, seq, changed, text }: StoredLogEntry): TableRowChange[] {
  const at = parseEntryTime(id)
  return parseBatchPayload(text).flatMap((change): TableRowChange[] => {
    if ('table' in change && !canWriteTable(change.table, seq)) return []
    if (change.op === 'P') return [{ table: change.table, at, changed, key: change.key, row: change.row }]
    if (change.op === 'D') return [{ table: change.table, at, changed, key: change.key }]
    return change.op === 'X' ? [{ table: undefined, at, changed, key: '' }] : []
  })
}

/** A decommission deletes the rows that the host sent, but not the servers' observations of it. */
export const affectsTable = ({ table }: TableRowChange, name: string) =>
  table === name || (table === undefined && !SERVER_WRITTEN_TABLES.includes(name))

export function parseTableChanges(entries: readonly StoredLogEntry[], table: string): RowChange[] {
  return entries.flatMap(parseRowChanges).filter((change) => affectsTable(change, table))
}

/** Parses the entries once and returns a lookup by table. */
export function indexChangesByTable(entries: readonly StoredLogEntry[]) {
  const changes = entries.flatMap(parseRowChanges)
  const byTable = Map.groupBy(changes, ({ table }) => table)
  if (!byTable.has(undefined)) return (name: string) => byTable.get(name) ?? []
  return (name: string) => changes.filter((change) => affectsTable(change, name))
}
