import { compactHostLog } from '../../../src/history/ingest/compactor.ts'
import { forEachTransition, type RowTransition } from '../../../src/history/read/change-scan.ts'
import { readStateAt } from '../../../src/history/read/point-in-time-reader.ts'
import type { HistoryDb } from '../../../src/history/storage/history-db.ts'
import { HistoryBackfill } from '../../../src/history/sync/backfill.ts'
import { readExportableRanges, readExportPage } from '../../../src/history/sync/export.ts'
import { HOSTS, TABLES } from './random.ts'

const ignore = () => {}
const log = { info: ignore, warning: ignore, error: ignore, debug: ignore }

/** Backfills a database with everything that a peer has, calling a hook before each page. */
export async function backfillFrom(
  db: HistoryDb,
  peer: HistoryDb,
  until: number,
  maxBytes?: number,
  beforePage = () => {},
): Promise<void> {
  const peers = {
    listServers: async () => ['ts02'],
    fetchAvailability: async () => ({ ...readExportableRanges(peer), settled: until }),
    async fetchPage(_: string, request: Parameters<typeof readExportPage>[1]) {
      beforePage()
      const page = readExportPage(peer, request, maxBytes)
      // The peer continues to compact between pages.
      for (const host of HOSTS) compactHostLog(peer, host, until)
      return page
    },
  }
  const backfill = new HistoryBackfill(peers, log)
  while ((await backfill.step(db, 0)) < 5000);
}

export function readRowsAt(db: HistoryDb, at: number) {
  const rows = HOSTS.flatMap((host) =>
    TABLES.flatMap((table) =>
      [...readStateAt(db, host, table, at)].map(
        ([key, { row }]) => [`${host} ${table} ${key}`, row] as const,
      ),
    ),
  )
  return Object.fromEntries(rows)
}

export function readChanges(db: HistoryDb, to: number) {
  const changes: Omit<RowTransition, 'changed'>[] = []
  for (const host of HOSTS)
    forEachTransition(db, host, TABLES, { from: 0, to }, ({ changed, ...change }) => changes.push(change))
  return changes
}

/** Flips one bit of a stored chunk. */
export function corruptChunk(db: HistoryDb, id: number): void {
  const { bytes } = db.readChunksAfterId(id - 1, 1)[0]!
  db.sql.run('update piece set bytes = ? where id = ?', bytes.with(-5, bytes.at(-5)! ^ 1), id)
}
