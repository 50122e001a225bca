import { isAuthorizedWriter, SERVER_WRITTEN_TABLES } from '../../model/events/system-events.ts'
import { parsePayload } from '../../model/protocol/batch.ts'
import { parseEntryTime } from '../../model/protocol/entry-id.ts'
import type { RowChange } from './chunk.ts'
import type { StoredLogEntry } from './history-db.ts'

/** What an entry of the log says of the rows of a table; undefined: of all tables of its host. */
export interface TableRowChange extends RowChange {
  readonly table: string | undefined
}

/** In the order of the log. */
export function parseRowChanges({ id, seq, changed, text }: StoredLogEntry): TableRowChange[] {
  const at = parseEntryTime(id)
  return parsePayload(text).flatMap((change): TableRowChange[] => {
    if ('table' in change && !isAuthorizedWriter(change.table, seq)) return []
    switch (change.op) {
      case 'P':
        return [{ table: change.table, at, changed, key: change.key, row: change.row }]
      case 'D':
        return [{ table: change.table, at, changed, key: change.key }]
      case 'X':
        return [{ table: undefined, at, changed, key: '' }]
      default:
        return []
    }
  })
}

/** A host that is decommissioned takes along what it sent, and not what the servers saw of it. */
export const affectsTable = ({ table }: TableRowChange, name: string) =>
  table === name || (table === undefined && !SERVER_WRITTEN_TABLES.includes(name))

/** Those of one table. */
export function parseTableChanges(entries: readonly StoredLogEntry[], table: string): RowChange[] {
  return entries.flatMap(parseRowChanges).filter((change) => affectsTable(change, table))
}

/** The same of each table that is asked for, without looking at the entries again. */
export function indexChangesByTable(
  entries: readonly StoredLogEntry[],
): (table: string) => readonly RowChange[] {
  const changes = entries.flatMap(parseRowChanges)
  const byTable = Map.groupBy(changes, ({ table }) => table)
  return (name) =>
    byTable.has(undefined)
      ? changes.filter((change) => affectsTable(change, name))
      : (byTable.get(name) ?? [])
}
