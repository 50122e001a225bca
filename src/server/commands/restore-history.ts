import { setTimeout as delay } from 'node:timers/promises'
import { EXIT } from '../../model/exit.ts'
import { FIGURES, type PastFigures, pastFigures } from '../../model/past-figures.ts'
import { type Say, steps } from '../../model/step.ts'
import { ask } from '../../platform/ask.ts'
import type { Paths } from '../../platform/paths.ts'
import type { HistoryBackup } from '../../store/history-backup.ts'
import { findHistoryBackups, isImportPending, stageHistory, unstageHistory } from '../backup/history.ts'

/** How long the command waits for the import, which then continues in the background. */
const IMPORT_WAIT_MS = 10_000
const IMPORT_POLL_MS = 100

/** The history steps of one `netq config ts restore`, in the order of its methods. */
export class HistoryRestore {
  private readonly paths: Paths
  private readonly restoreId: string
  private readonly say: Say
  private backups: readonly HistoryBackup[] = []

  constructor(paths: Paths, restoreId: string, say: Say) {
    this.paths = paths
    this.restoreId = restoreId
    this.say = say
  }

  /** Finds the history that belongs to a store backup, and reports the result. */
  plan(backupPath: string, keyPrefix: string): void {
    this.backups = findHistoryBackups(this.paths, backupPath, keyPrefix)
    if (this.backups.length === 0)
      this.say(steps.of('history-not-found', { path: this.paths.historyBackups }))
    for (const { directory, manifest } of this.backups) {
      const [from, until] = [manifest.beginMs / 1000, manifest.untilMs / 1000]
      this.say(steps.of('history-found', { path: directory, from, until }))
    }
  }

  /** Skips a backup of the database that this server still uses: it adds nothing, and may have gigabytes. */
  async stage(): Promise<void> {
    const local = await this.fetchFigures()
    this.backups = this.backups.filter(({ databaseId }) => databaseId !== local?.id)
    await stageHistory(this.paths, this.backups, this.restoreId)
  }

  discard(): void {
    unstageHistory(this.paths, this.restoreId)
  }

  /** Waits for a small history, so that `around` works when the command returns. @returns the exit status */
  async awaitImport(server: string): Promise<number> {
    const [newest] = this.backups
    if (!newest) return EXIT.done
    for (
      const deadlineMs = performance.now() + IMPORT_WAIT_MS;
      isImportPending(this.paths, this.restoreId);
    ) {
      if (performance.now() > deadlineMs) {
        this.say(steps.of('history-importing', { server }))
        return EXIT.done
      }
      await delay(IMPORT_POLL_MS)
    }
    const isImported = ((await this.fetchFigures())?.restoredUntil ?? 0) >= newest.manifest.untilMs
    this.say(steps.of(isImported ? 'history-imported' : 'history-not-imported', { server }))
    return isImported ? EXIT.done : EXIT.no
  }

  /** Resolves to undefined if netq-history is not running or has no history yet. */
  private fetchFigures(): Promise<PastFigures | undefined> {
    return ask(this.paths.historySocket, FIGURES, {}, undefined, { as: pastFigures }).catch(() => undefined)
  }
}
