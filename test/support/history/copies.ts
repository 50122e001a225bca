import { compactHost } from '../../../src/history/ingest/compactor.ts'
import { forEachTransition, type Transition } from '../../../src/history/read/change-scan.ts'
import { readStateAt } from '../../../src/history/read/snapshot-reader.ts'
import type { HistoryDb } from '../../../src/history/storage/history-db.ts'
import { HistoryBackfill } from '../../../src/history/sync/backfill.ts'
import { readAvailability, readExportPage } from '../../../src/history/sync/export.ts'
import { HOSTS, TABLES } from './random.ts'

const tell = () => {}
const log = { info: tell, warning: tell, error: tell, debug: tell }

/** Has a server take all that another one can give. @param meanwhile is done before each portion */
export async function filled(
  file: HistoryDb,
  other: HistoryDb,
  until: number,
  most?: number,
  meanwhile = () => {},
): Promise<void> {
  const others = {
    servers: async () => ['ts02'],
    span: async () => ({ ...readAvailability(other), settled: until }),
    async excerpt(_: string, asked: Parameters<typeof readExportPage>[1]) {
      meanwhile()
      const found = readExportPage(other, asked, most)
      // It goes on with its own work between two portions.
      for (const host of HOSTS) compactHost(other, host, until)
      return found
    },
  }
  const backfill = new HistoryBackfill(others, log)
  while ((await backfill.step(file, 0)) < 5000);
}

export function rowsAt(file: HistoryDb, at: number) {
  const rows = HOSTS.flatMap((host) =>
    TABLES.flatMap((table) =>
      [...readStateAt(file, host, table, at)].map(
        ([key, { row }]) => [`${host} ${table} ${key}`, row] as const,
      ),
    ),
  )
  return Object.fromEntries(rows)
}

export function changesOf(file: HistoryDb, to: number) {
  const changes: Omit<Transition, 'changed'>[] = []
  for (const host of HOSTS)
    forEachTransition(file, host, TABLES, { from: 0, to }, ({ changed, ...change }) => changes.push(change))
  return changes
}

/** Turns one bit of a piece, as a disk may. @param id its number in the file */
export function spoil(file: HistoryDb, id: number): void {
  const { bytes } = file.readChunksAfterId(id - 1, 1)[0]!
  file.run('update piece set bytes = ? where id = ?', bytes.with(-5, bytes.at(-5)! ^ 1), id)
}
