import { isAuthorizedWriter, SERVER_WRITTEN_TABLES } from '../../model/events/system-events.ts'
import { parsePayload } from '../../model/protocol/batch.ts'
import { parseEntryTime } from '../../model/protocol/entry-id.ts'
import type { Turn } from './chunk.ts'
import type { HotEntry } from './history-db.ts'

/** What an entry of the log says of the rows of a table; undefined: of all tables of its host. */
export interface TableTurn extends Turn {
  readonly table: string | undefined
}

/** In the order of the log. */
export function turnsOf({ id, seq, changed, text }: HotEntry): TableTurn[] {
  const at = parseEntryTime(id)
  return parsePayload(text).flatMap((change): TableTurn[] => {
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
export const isOf = ({ table }: TableTurn, name: string) =>
  table === name || (table === undefined && !SERVER_WRITTEN_TABLES.includes(name))

/** Those of one table. */
export function turnsOfTable(entries: readonly HotEntry[], table: string): Turn[] {
  return entries.flatMap(turnsOf).filter((one) => isOf(one, table))
}

/** The same of each table that is asked for, without looking at the entries again. */
export function turnsByTable(entries: readonly HotEntry[]): (table: string) => readonly Turn[] {
  const all = entries.flatMap(turnsOf)
  const byTable = Map.groupBy(all, ({ table }) => table)
  return (name) => (byTable.has(undefined) ? all.filter((one) => isOf(one, name)) : (byTable.get(name) ?? []))
}
