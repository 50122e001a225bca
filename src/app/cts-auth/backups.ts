import { startLoop } from '../../platform/daemon/daemon.ts'
import { encryptSafetyCopies, readBackupRecipients } from '../../server/backup/encryption.ts'
import { removeOrphanedTempFiles } from '../../server/backup/temp-redis.ts'
import { BackupMonitor } from '../../server/backup/trigger-and-monitor.ts'
import type { ControlLoop } from './control-loop.ts'
import type { ClusterDaemonDeps } from './local-server.ts'

/** Creates the monitor that reports the age of this server's backups. */
export function createBackupMonitor({ paths }: ClusterDaemonDeps, control: ControlLoop): BackupMonitor {
  const backups = new BackupMonitor(paths)
  control.addReportFields(() => (backups.status ? { backups: backups.status } : {}))
  return backups
}

/** Starts the monitor, and the cleanup of what backups and restores leave behind. */
export function startBackupLoops(
  deps: ClusterDaemonDeps,
  { local, controller }: ControlLoop,
  backups: BackupMonitor,
): void {
  const { paths, log } = deps
  startLoop(deps, 'backup monitor', () => backups.poll())
  removeOrphanedTempFiles(paths)
  startLoop(deps, 'safety copy encryption', () =>
    encryptSafetyCopies(
      paths,
      async () => readBackupRecipients(await local.redis(), controller.secrets.prefix),
      log,
    ),
  )
}
