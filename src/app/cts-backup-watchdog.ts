import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { BUNDLE_DIR } from '../base/platform/install-location.ts'
import { errorMessage } from '../base/platform/log.ts'
import type { InstallPaths } from '../base/platform/paths.ts'
import { createBackupLog } from '../cluster/backup/log.ts'
import { waitForHungDirectory } from '../cluster/backup/reader.ts'
import { EXIT_STATUS } from '../protocol/messages/exit-status.ts'

/**
 * Runs a backup in a child process, and kills that if a backup directory hangs. It would otherwise hold the
 * memory of a temporary Redis, or a transaction that lets the history's WAL grow. A fixed deadline would not
 * do, because a full copy of the history can take any time.
 * @returns the exit status, once the child is gone, so that a timer starts no second one beside it
 */
export async function superviseBackup(argv: readonly string[], paths: InstallPaths): Promise<number> {
  const log = createBackupLog(paths)
  const program = [process.execPath, join(BUNDLE_DIR, 'cts-backup-run.js'), ...argv]
  const child = spawn('setpriv', ['--pdeathsig', 'KILL', ...program], { stdio: 'inherit' })
  const watch = new AbortController()
  void waitForHungDirectory(paths, watch.signal).then((error) => {
    if (!error) return
    log.error(`backup failed: ${error.message}`)
    child.kill('SIGKILL')
  })
  try {
    const [status, signal] = (await once(child, 'exit')) as [number | null, string | null]
    if (signal && !child.killed) log.error(`backup failed: it was ended by ${signal}`)
    return status ?? EXIT_STATUS.negative
  } catch (error) {
    log.error(`backup failed: ${errorMessage(error)}`)
    return EXIT_STATUS.negative
  } finally {
    watch.abort()
  }
}
