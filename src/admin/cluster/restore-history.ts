import { dirname } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { InstallPaths } from '../../base/platform/paths.ts'
import {
  requireHistoryKeys,
  stageHistoryRestore,
  unstageHistoryRestore,
} from '../../cluster/backup/history-restore-staging.ts'
import { BackupDirectoryError, BackupReader } from '../../cluster/backup/reader.ts'
import { callRoute } from '../../http/client/call-route.ts'
import { type HistoryStats, historyStatsSchema } from '../../protocol/history/history-stats.ts'
import { historyStatsRoute } from '../../protocol/history/routes.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { type EmitProgress, progressSteps } from '../../protocol/messages/progress.ts'
import { isHistoryImportPending } from '../../store/history-backup-layout.ts'
import type { HistoryBackup } from '../../store/history-manifest.ts'

/** How long the command waits for the import, which then continues in the background. */
const IMPORT_WAIT_MS = 10_000
const IMPORT_POLL_MS = 100
/** The search opens every file of a history backup. */
const SEARCH_TIMEOUT_MS = 60_000

/** The history steps of one `netq config ts restore`, in the order of its methods. */
export class HistoryRestore {
  private readonly paths: InstallPaths
  private readonly restoreId: string
  private readonly emit: EmitProgress
  private backups: readonly HistoryBackup[] = []

  constructor(paths: InstallPaths, restoreId: string, emit: EmitProgress) {
    this.paths = paths
    this.restoreId = restoreId
    this.emit = emit
  }

  /** Finds the history that belongs to a store backup, and reports the result. Rejects without its key. */
  async plan(backupPath: string, keyPrefix: string, identities: readonly string[]): Promise<void> {
    const { backups, problems } = await this.search(backupPath, keyPrefix)
    for (const problem of problems) this.emit(progressSteps.create('history-skipped', { problem }))
    if (backups.length === 0)
      this.emit(progressSteps.create('history-not-found', { path: this.paths.historyBackups }))
    const local = await this.fetchHistoryStats()
    this.backups = backups.filter((backup) => !isBackupInLocalHistory(local, backup))
    await requireHistoryKeys(this.backups, identities)
    if (backups.length > 0 && this.backups.length === 0) this.emit(progressSteps.create('history-present'))
    for (const { directory, manifest } of this.backups) {
      const from = manifest.beginMs / 1000
      const until = manifest.untilMs / 1000
      this.emit(progressSteps.create('history-found', { path: directory, from, until }))
    }
  }

  stage(identities: readonly string[]): Promise<void> {
    return stageHistoryRestore(this.paths, this.backups, this.restoreId, identities)
  }

  discard(): void {
    unstageHistoryRestore(this.paths, this.restoreId)
  }

  /** Waits for a small history, so that `around` works when the command ends. Returns the exit status. */
  async awaitImport(server: string): Promise<number> {
    const [newest] = this.backups
    if (!newest) return EXIT_STATUS.success
    const deadlineMs = performance.now() + IMPORT_WAIT_MS
    while (isHistoryImportPending(dirname(this.paths.history), this.restoreId)) {
      if (performance.now() > deadlineMs) {
        this.emit(progressSteps.create('history-importing', { server }))
        return EXIT_STATUS.success
      }
      await delay(IMPORT_POLL_MS)
    }
    const isImported = ((await this.fetchHistoryStats())?.restoredUntil ?? 0) >= newest.manifest.untilMs
    this.emit(progressSteps.create(isImported ? 'history-imported' : 'history-not-imported', { server }))
    return isImported ? EXIT_STATUS.success : EXIT_STATUS.negative
  }

  /** A copy of the backups can be restored even while this server's own directory hangs. */
  private async search(backupPath: string, keyPrefix: string) {
    using prober = new BackupReader()
    let skipsOwn = false
    await prober.probe(this.paths.historyBackups).catch((error: unknown) => {
      if (!(error instanceof BackupDirectoryError)) throw error
      this.emit(progressSteps.create('history-unreadable', { problem: error.message }))
      skipsOwn = true
    })
    using reader = new BackupReader()
    return await reader.call(
      dirname(backupPath),
      'findHistoryBackups',
      [this.paths, backupPath, keyPrefix, skipsOwn],
      SEARCH_TIMEOUT_MS,
    )
  }

  /** Resolves to undefined if netq-history is not running or has no history yet. */
  private fetchHistoryStats(): Promise<HistoryStats | undefined> {
    return callRoute(this.paths.historySocket, historyStatsRoute, {}, undefined, {
      schema: historyStatsSchema,
    }).catch(() => undefined)
  }
}

/**
 * Checks whether a backup, which may be gigabytes, was made from the local history database and that database
 * has lost nothing since.
 */
export function isBackupInLocalHistory(
  local: HistoryStats | undefined,
  { databaseId, manifest }: HistoryBackup,
): boolean {
  if (local?.id !== databaseId || local.hasCorruption) return false
  return local.begin <= Math.max(manifest.beginMs, local.retainedFrom ?? 0)
}
