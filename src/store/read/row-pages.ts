import type { StoredRowText } from '../../protocol/core/batch.ts'
import type { RowPage, ScanOptions } from '../../protocol/read-model.ts'
import type { StoredRow } from '../../tables/core/table.ts'
import { parseRow, parseStoredRow } from './stored-row.ts'

/** Parsing a page takes a few milliseconds. */
const MAX_PAGE_ROWS = 2000

/** Filters and parses stored rows of one table of one host, for `StoreReader.scan`. Yields no empty page. */
export function* toRowPages(
  hostname: string,
  table: string,
  entries: Iterable<readonly [key: string, stored: StoredRowText]>,
  { isWanted, isWantedText, onMissing }: ScanOptions,
  parse = parseRow,
): Generator<RowPage> {
  let rows: StoredRow[] = []
  let keys: string[] = []
  for (const [key, stored] of entries) {
    if (isWanted?.(key, table, hostname) === false || isWantedText?.(stored.row, table) === false) continue
    const row = parseStoredRow(hostname, stored, parse)
    if (!row) {
      onMissing?.(hostname, 'no-row')
      continue
    }
    keys.push(key)
    if (rows.push(row) < MAX_PAGE_ROWS) continue
    yield { hostname, table, rows, keys }
    rows = []
    keys = []
  }
  if (rows.length > 0) yield { hostname, table, rows, keys }
}
