import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { createLog } from '../src/base/platform/log.ts'
import { type InstallPaths, resolvePaths } from '../src/base/platform/paths.ts'
import { stageHistoryRestore } from '../src/cluster/backup/history-restore-staging.ts'
import { findHistoryBackups } from '../src/cluster/backup/history-search.ts'
import { backUpHistory } from '../src/history/backup/create.ts'
import { HistoryImporter } from '../src/history/backup/import.ts'
import { compactHostLog } from '../src/history/ingest/compactor.ts'
import { readStateAt } from '../src/history/read/point-in-time-reader.ts'
import { HistoryDb } from '../src/history/storage/history-db.ts'
import { buildStoreKeys, computeStoreIdDigest } from '../src/store/client/keys.ts'
import { type HistoryBackup, sumFileSizes } from '../src/store/history-manifest.ts'
import type { Bench, BenchReport } from './report.ts'
import { generateChange, writeMonth } from './synthetic-history.ts'

const PREFIX = `nq:${'0'.repeat(24)}:`
const INTERVAL_MS = 300_000
/** With this many changes per host and month, 3,000 hosts have about 2.4 GB of history. */
const CHANGES_PER_HOST = 100_000
const CHANGES_PER_INTERVAL = 12
/** netq-history compacts a host every third interval, and leaves three intervals uncompacted. */
const COMPACTION_INTERVALS = 3
const log = createLog('bench', 'warning')

export const backup: Bench = {
  usage:
    '  backup [restore] [trials] [--agents N]       full and incremental backups of a month of history, and their import',
  async run({ parts, agents: hosts = 3000, trials = 10 }, report) {
    const root = mkdtempSync(join(tmpdir(), 'netq-bench-'))
    try {
      const paths = resolvePaths(join(root, 'lost'))
      const startMs = Date.now() - (trials + 1) * INTERVAL_MS
      writeMonth(paths.history, hosts, CHANGES_PER_HOST, startMs)
      using file = open(paths)
      file.metadata.setCheckpoint({
        ...file.metadata.readCheckpoint()!,
        store: computeStoreIdDigest(buildStoreKeys(PREFIX)),
      })
      report.add('history database', 'MB', file.bytes() / 1e6)
      let previous = await measureBackup('full backup', paths, undefined, report)
      for (let trial = 1; trial <= trials; trial++) {
        recordInterval(file, hosts, trial, startMs + trial * INTERVAL_MS)
        previous = await measureBackup('incremental backup', paths, previous, report)
      }
      if (parts.includes('restore'))
        await measureRestore(paths, file, resolvePaths(join(root, 'new')), report)
    } finally {
      rmSync(root, { recursive: true, force: true })
    }
  },
}

function open({ history }: InstallPaths): HistoryDb & Disposable {
  mkdirSync(dirname(history), { recursive: true })
  const file = new HistoryDb(history)
  return Object.assign(file, { [Symbol.dispose]: () => file.close() })
}

/** Writes five minutes of changes on every host, at the rate of the month before. */
function recordInterval(file: HistoryDb, hosts: number, interval: number, nowMs: number): void {
  for (let n = 1; n <= hosts; n++) {
    const text = Array.from({ length: CHANGES_PER_INTERVAL }, generateChange).join('\n')
    file.appendEntry({ id: `${nowMs}-${n}`, host: `leaf${n}`, seq: interval, changed: nowMs, text })
    if ((n + interval) % COMPACTION_INTERVALS === 0)
      compactHostLog(file, `leaf${n}`, nowMs - COMPACTION_INTERVALS * INTERVAL_MS)
  }
  file.metadata.setCheckpoint({ ...file.metadata.readCheckpoint()!, until: nowMs })
}

async function measureBackup(
  name: string,
  { history: source, historyBackups: root }: InstallPaths,
  previous: HistoryBackup | undefined,
  report: BenchReport,
): Promise<HistoryBackup> {
  const startMs = performance.now()
  const readSpareBytes = async (): Promise<number> => Number.MAX_SAFE_INTEGER
  const made = (await backUpHistory({
    source,
    root,
    log,
    recipients: [],
    expireBeforeMs: 0,
    readSpareBytes,
  }))!
  report.add(name, 's', (performance.now() - startMs) / 1000)
  const existing = new Set(previous?.manifest.files.map(({ sha256 }) => sha256))
  report.add(
    `${name}, written`,
    'MB',
    sumFileSizes(made.manifest.files.filter(({ sha256 }) => !existing.has(sha256))) / 1e6,
  )
  return made
}

/** Imports the backup into an empty history, with the pauses that netq-history makes. */
async function measureRestore(
  from: InstallPaths,
  original: HistoryDb,
  to: InstallPaths,
  report: BenchReport,
): Promise<void> {
  using file = open(to)
  const untilMs = original.metadata.readCheckpoint()!.until
  file.metadata.setStartTime(Date.now())
  file.metadata.setCheckpoint({
    ...original.metadata.readCheckpoint()!,
    until: Date.now(),
    restored: 'bench',
  })
  const startMs = performance.now()
  await stageHistoryRestore(
    to,
    findHistoryBackups(to, join(from.backup, 'store.gz'), PREFIX).backups,
    'bench',
  )
  report.add('restore: copy and verify', 's', (performance.now() - startMs) / 1000)
  const importer = new HistoryImporter(dirname(to.history), log, async () => {})
  for (let waitMs = await importer.step(file); waitMs !== undefined; waitMs = await importer.step(file))
    await delay(waitMs)
  report.add('restore: until imported', 's', (performance.now() - startMs) / 1000)
  for (const at of [untilMs, untilMs - 14 * 86_400_000])
    if (
      !isDeepStrictEqual(readStateAt(file, 'leaf7', 'route', at), readStateAt(original, 'leaf7', 'route', at))
    )
      report.fail(`the restored routes of leaf7 differ at ${new Date(at).toISOString()}`)
}
