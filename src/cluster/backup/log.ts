import { spawnSync } from 'node:child_process'
import { appendFileSync, mkdirSync } from 'node:fs'
import { createLog, isStderrJournal, type Logger } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'

export const createBackupLog = (paths: InstallPaths): Logger =>
  createLog('cts-backup', 'info', (line) => appendToLogFile(paths, line))

/** Under systemd, rsyslog saves standard error. A manual run has to write the log file itself. */
function appendToLogFile({ ctsLogs, backupLog }: InstallPaths, line: string): void {
  if (isStderrJournal()) return
  try {
    mkdirSync(ctsLogs, { recursive: true })
    appendFileSync(backupLog, line, { mode: 0o640 })
  } catch {
    // On an installed system rsyslog owns the file. If `logger` fails too, standard error still has the line.
    spawnSync('logger', ['--tag', 'cts-backup'], { input: line, timeout: 5000 })
  }
}
