import type { BackupInventory, BackupMonitor } from '../../cluster/backup/monitor.ts'
import { BackupDirectoryError } from '../../cluster/backup/reader.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'

/** Lists this server's backups. Throws ApiError if one of their directories hangs or fails. */
export async function fetchBackupInventory(monitor: BackupMonitor): Promise<BackupInventory> {
  try {
    return await monitor.list()
  } catch (error) {
    if (!(error instanceof BackupDirectoryError)) throw error
    const { directory, failure } = error
    throw new ApiError(apiErrors.create('backups-unreadable', { directory, ...(failure && { failure }) }))
  }
}

/** Returns the path of a backup whose name or path `show backups` lists. */
export async function findListedBackup(monitor: BackupMonitor, file: string): Promise<string | undefined> {
  const { backups, safetyCopies } = await fetchBackupInventory(monitor)
  return [...backups, ...safetyCopies].find(({ name, path }) => file === name || file === path)?.path
}
