import { EXIT } from '../../../model/messages/exit.ts'
import { type EmitProgress, progressSteps } from '../../../model/messages/progress.ts'
import type { Paths } from '../../../platform/paths.ts'
import { findNewestHistoryBackup, sumFileSizes } from '../../../store/history-backup.ts'
import { listBackups } from '../../backup/files.ts'
import { triggerBackup } from '../../backup/service.ts'
import { ProgressReporter } from '../core/progress.ts'

/** How often it is looked whether it has to be said that it goes on, in milliseconds. */
const LOOK_MS = 1000

/** One more backup of the store of this server. @returns the exit status of the command */
export async function createBackupNow(
  { paths }: { readonly paths: Paths },
  say: EmitProgress,
): Promise<number> {
  const before = listBackups(paths)[0]?.name
  const startedMs = Date.now()
  const telling = new ProgressReporter(say)
  telling.reportWaiting((so) => progressSteps.create('backing-up', so))
  const looking = setInterval(
    () => telling.remindIfQuiet((so) => progressSteps.create('backing-up', so)),
    LOOK_MS,
  )
  const isWell = await triggerBackup(paths).finally(() => clearInterval(looking))
  const [made] = listBackups(paths)
  if (!made || made.name === before) {
    say(progressSteps.create('no-backup', { log: paths.backupLog }))
    return EXIT.negative
  }
  const history = findNewestHistoryBackup(paths.historyBackups)
  if (history && history.manifest.createdMs >= startedMs)
    say(
      progressSteps.create('history-backed-up', {
        path: history.directory,
        bytes: sumFileSizes(history.manifest.files),
      }),
    )
  say(progressSteps.create('backed-up', { path: made.path, bytes: made.bytes }))
  if (isWell) return EXIT.success
  say(progressSteps.create('history-not-backed-up', { log: paths.backupLog }))
  return EXIT.negative
}
