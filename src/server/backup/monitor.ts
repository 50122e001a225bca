import { existsSync } from 'node:fs'
import { readNetqConfig } from '../../config/netq-yml.ts'
import type { BackupStatus } from '../../model/cluster/report.ts'
import type { Paths } from '../../platform/paths.ts'
import { findNewestHistoryBackup } from '../../store/history-backup.ts'
import { listBackups } from './files.ts'

/** How often it looks, in milliseconds. */
const POLL_INTERVAL_MS = 60_000

/** Looks now and then whether backups are made here: who reports of them each second reads no folder. */
export class BackupMonitor {
  status: BackupStatus | undefined
  private readonly paths: Paths
  private readonly since = Date.now()

  constructor(paths: Paths) {
    this.paths = paths
  }

  /**
   * Rejects with ConfigMistakes: cts-backup makes none then.
   * @returns the milliseconds until the next look
   */
  async poll(): Promise<number> {
    const { backup } = await readNetqConfig(this.paths)
    const [newest] = listBackups(this.paths)
    const historyMs = findNewestHistoryBackup(this.paths.historyBackups)?.manifest.createdMs
    this.status = {
      ...{ every: backup.intervalMs, since: this.since },
      ...(newest ? { last: newest.time } : {}),
      ...(existsSync(this.paths.history)
        ? { history: historyMs === undefined ? {} : { last: historyMs } }
        : {}),
      ...(backup.on === 'master' ? { onMaster: true } : {}),
    }
    return POLL_INTERVAL_MS
  }
}
