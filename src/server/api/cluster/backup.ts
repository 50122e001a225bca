import { EXIT } from '../../../model/messages/exit.ts'
import { type Say, steps } from '../../../model/messages/progress.ts'
import type { Paths } from '../../../platform/paths.ts'
import { findNewestHistoryBackup, sumFileSizes } from '../../../store/history-backup.ts'
import { backupsOf } from '../../backup/files.ts'
import { backUpNow } from '../../backup/trigger.ts'
import { ProgressReporter } from '../core/progress.ts'

/** How often it is looked whether it has to be said that it goes on, in milliseconds. */
const LOOK_MS = 1000

/** One more backup of the store of this server. @returns the exit status of the command */
export async function runBackupCommand({ paths }: { readonly paths: Paths }, say: Say): Promise<number> {
  const before = backupsOf(paths)[0]?.name
  const startedMs = Date.now()
  const telling = new ProgressReporter(say)
  telling.reportWaiting((so) => steps.of('backing-up', so))
  const looking = setInterval(() => telling.remindIfQuiet((so) => steps.of('backing-up', so)), LOOK_MS)
  const isWell = await backUpNow(paths).finally(() => clearInterval(looking))
  const [made] = backupsOf(paths)
  if (!made || made.name === before) {
    say(steps.of('no-backup', { log: paths.backupLog }))
    return EXIT.no
  }
  const history = findNewestHistoryBackup(paths.historyBackups)
  if (history && history.manifest.createdMs >= startedMs)
    say(
      steps.of('history-backed-up', { path: history.directory, bytes: sumFileSizes(history.manifest.files) }),
    )
  say(steps.of('backed-up', { path: made.path, bytes: made.bytes }))
  if (isWell) return EXIT.done
  say(steps.of('history-not-backed-up', { log: paths.backupLog }))
  return EXIT.no
}
