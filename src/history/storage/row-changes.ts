import { parseBatchPayload } from '../../protocol/core/batch.ts'
import { parseEntryTime } from '../../protocol/core/entry-id.ts'
import { canWriteTable, SERVER_WRITTEN_TABLES } from '../../protocol/events/system-events.ts'
import type { RowChange } from './chunk.ts'
import type { StoredLogEntry } from './history-db.ts'

/** `table` is undefined for a decommission, which affects all tables of the host. */
export interface TableRowChange extends RowChange {
  readonly table: string | undefined
}

/** Returns the changes in log order. */
export const parseRowChanges = (entry: StoredLogEntry) => parseEntries([entry])

/** Avoids `flatMap`, which would double the time for the millions of lines of a fabric's first sync. */
function parseEntries(entries: readonly StoredLogEntry[]): TableRowChange[] {
  const changes: TableRowChange[] = []
  for (const { id, seq, changed, text } of entries) {
    const at = parseEntryTime(id)
    for (const line of parseBatchPayload(text)) {
      if ('table' in line && !canWriteTable(line.table, seq)) continue
      if (line.op === 'P') changes.push({ table: line.table, at, changed, key: line.key, row: line.row })
      else if (line.op === 'D') changes.push({ table: line.table, at, changed, key: line.key })
      else if (line.op === 'X') changes.push({ table: undefined, at, changed, key: '' })
    }
  }
  return changes
}

/** A decommission deletes the rows that the host sent, but not the servers' observations of it. */
export const affectsTable = ({ table }: TableRowChange, name: string) =>
  table === name || (table === undefined && !SERVER_WRITTEN_TABLES.includes(name))

export function parseTableChanges(entries: readonly StoredLogEntry[], table: string): RowChange[] {
  return parseEntries(entries).filter((change) => affectsTable(change, table))
}

/** Parses the entries once and returns a lookup by table. */
export function indexChangesByTable(entries: readonly StoredLogEntry[]) {
  const changes = parseEntries(entries)
  const byTable = Map.groupBy(changes, ({ table }) => table)
  if (!byTable.has(undefined)) return (name: string) => byTable.get(name) ?? []
  return (name: string) => changes.filter((change) => affectsTable(change, name))
}
