import { spawn } from 'node:child_process'
import { existsSync, unlinkSync } from 'node:fs'
import { join } from 'node:path'
import { readNetqConfig } from '../../config/netq-yml.ts'
import type { BackupStatus } from '../../model/cluster/report.ts'
import { BUNDLE_DIR } from '../../platform/daemon/supervisor.ts'
import { hasSystemd } from '../../platform/daemon/systemd.ts'
import { replaceFile } from '../../platform/files.ts'
import type { Paths } from '../../platform/paths.ts'
import { findNewestHistoryBackup } from '../../store/history-backup.ts'
import { listBackups } from './files.ts'

/** Where it is written that the next run of cts-backup makes a backup, due or not. */
const getRequestPath = (paths: Paths) => join(paths.backupTempDir, 'asked-for')

/** Whether a backup was asked for since the last run. */
export function consumeBackupRequest(paths: Paths): boolean {
  if (!existsSync(getRequestPath(paths))) return false
  unlinkSync(getRequestPath(paths))
  return true
}

/**
 * Has cts-backup make a backup, by its own service where there is systemd: this process may not write where
 * backups are. Resolves once it has ended to whether that was well; its log says what it did.
 */
export async function triggerBackup(paths: Paths): Promise<boolean> {
  // This is root, and the folder is the services' user's, who may have put a link there.
  replaceFile(getRequestPath(paths), '')
  const succeeded = await runBackup(paths)
  // One that was under way had begun without knowing of it.
  return succeeded && existsSync(getRequestPath(paths)) ? runBackup(paths) : succeeded
}

function runBackup(paths: Paths): Promise<boolean> {
  const [command = '', ...rest] =
    paths.root === '/' && hasSystemd()
      ? ['systemctl', 'start', 'cts-backup.service']
      : [process.execPath, join(BUNDLE_DIR, 'cts-backup.js'), '--due']
  return new Promise((resolve, reject) => {
    const env = { ...process.env, NETQ_ROOT: paths.root }
    const child = spawn(command, rest, { env, stdio: 'ignore' })
    child.once('error', reject)
    child.once('exit', (code) => resolve(code === 0))
  })
}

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
