import type { InstallPaths } from '../../base/platform/paths.ts'
import type { BackupMonitor } from '../../cluster/backup/monitor.ts'
import { waitForHungDirectory } from '../../cluster/backup/reader.ts'
import { triggerBackup } from '../../cluster/backup/trigger.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { type EmitProgress, progressSteps } from '../../protocol/messages/progress.ts'
import { sumFileSizes } from '../../store/history-manifest.ts'
import { emitFinalSteps, ProgressReporter } from '../core/progress.ts'
import { fetchBackupInventory } from './backup-inventory.ts'

/** How often to check whether a progress reminder is due. */
const PROGRESS_INTERVAL_MS = 1000

/** Runs an on-demand backup of this server's store and history, and returns the exit status. */
export async function createBackupNow(
  paths: InstallPaths,
  monitor: BackupMonitor,
  emit: EmitProgress,
): Promise<number> {
  const { backups: earlier } = await fetchBackupInventory(monitor)
  const startedMs = Date.now()
  const progress = new ProgressReporter(emit)
  const buildStep = (elapsed: { seconds?: number }) => progressSteps.create('backing-up', elapsed)
  progress.reportWaiting(buildStep)
  const timer = setInterval(() => progress.remindIfQuiet(buildStep), PROGRESS_INTERVAL_MS)
  const succeeded = await runUnlessHung(paths).finally(() => clearInterval(timer))
  const { backups, history } = await monitor.list()
  // A run that fails may still have encrypted earlier backups, which adds a suffix to their names. One of
  // them may also be dated in the future.
  const newest = backups.find(({ name }) => !earlier.some((file) => name.startsWith(file.name)))
  if (!newest)
    return emitFinalSteps(
      emit,
      EXIT_STATUS.negative,
      progressSteps.create('no-backup', { log: paths.backupLog }),
    )
  if (history && history.manifest.createdMs >= startedMs) {
    const bytes = sumFileSizes(history.manifest.files)
    emit(progressSteps.create('history-backed-up', { path: history.directory, bytes }))
  }
  if (!newest.isEncrypted) emit(progressSteps.create('keep-secrets-key', { path: paths.secretsKey }))
  emit(progressSteps.create('backed-up', { path: newest.path, bytes: newest.bytes }))
  if (succeeded) return EXIT_STATUS.success
  emit(progressSteps.create('history-not-backed-up', { log: paths.backupLog }))
  return EXIT_STATUS.negative
}

/** cts-backup gives up too if a directory hangs, but some file systems keep it from exiting. */
async function runUnlessHung(paths: InstallPaths): Promise<boolean> {
  const watch = new AbortController()
  const hanging = waitForHungDirectory(paths, watch.signal).then(() => false)
  return Promise.race([triggerBackup(paths), hanging]).finally(() => watch.abort())
}
