import { existsSync } from 'node:fs'
import { readNetqConfig } from '../../base/config/netq-yml.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import type { BackupStatus } from '../../protocol/cluster/server-report.ts'
import { findNewestHistoryBackup } from '../../store/history-manifest.ts'
import { findNewestBackup, listPreRestoreCopies, sortNewestFirst } from './files.ts'
import type { BackupListing } from './listing.ts'
import { BackupDirectoryError, BackupReader } from './reader.ts'

const POLL_INTERVAL_MS = 60_000
const FAILING_POLL_INTERVAL_MS = 5000
/** A file server may take this long to fail over, counted from the first listing that failed. */
const LASTING_FAULT_MS = 25_000

export type BackupInventory = Omit<BackupListing, 'restored'>

/** Lists this server's backups, and caches their state, so that reports need not read the directories. */
export class BackupMonitor {
  status: BackupStatus | undefined
  /** The names of the store backups at the last listing. */
  names: readonly string[] = []
  private readonly paths: InstallPaths
  private readonly startedAt = performance.now()
  private failingSince: number | undefined
  private listing: Promise<BackupInventory> | undefined

  constructor(paths: InstallPaths) {
    this.paths = paths
  }

  /** Rejects with BackupDirectoryError. However many callers there are, one listing runs at a time. */
  async list(): Promise<BackupInventory> {
    // A listing that has begun may lack the latest backup, so only its failure is shared.
    await this.listing
    this.listing ??= this.readInventory().finally(() => {
      this.listing = undefined
    })
    return this.listing
  }

  /**
   * Rejects if netq.yml is invalid, in which case cts-backup creates no backups either.
   * @returns the delay until the next poll, in milliseconds
   */
  async poll(): Promise<number> {
    const { backup } = await readNetqConfig(this.paths)
    const schedule = {
      every: backup.intervalMs,
      since: Math.round(Date.now() - (performance.now() - this.startedAt)),
      ...(backup.on === 'master' ? { onMaster: true } : {}),
    }
    try {
      this.status = { ...schedule, ...this.summarize(await this.list()) }
      this.failingSince = undefined
      return POLL_INTERVAL_MS
    } catch (error) {
      if (!(error instanceof BackupDirectoryError)) throw error
      const { directory, failure } = error
      this.failingSince ??= performance.now()
      const isLasting = performance.now() - this.failingSince >= LASTING_FAULT_MS
      this.status = { ...schedule, unreadable: { directory, ...(failure && { failure }), isLasting } }
      return FAILING_POLL_INTERVAL_MS
    }
  }

  private summarize({ backups, safetyCopies, history, unencryptedHistory }: BackupInventory) {
    const newest = findNewestBackup(backups, Date.now()) ?? backups[0]
    return {
      unencrypted: [...backups, ...safetyCopies].filter((file) => !file.isEncrypted).length,
      unencryptedHistory: unencryptedHistory.length,
      ...(newest && { last: newest.time }),
      ...(existsSync(this.paths.history) && { history: history ? { last: history.manifest.createdMs } : {} }),
    }
  }

  private async readInventory(): Promise<BackupInventory> {
    const { backup, olderBackups, historyBackups } = this.paths
    using reader = new BackupReader()
    for (const directory of [backup, olderBackups, historyBackups]) await reader.probe(directory)
    const backups = sortNewestFirst([
      ...(await reader.call(backup, 'listBackups', [backup])),
      ...(await reader.call(olderBackups, 'listBackups', [olderBackups])),
    ])
    const { manifests, unencryptedHistory } = await reader.call(historyBackups, 'describeHistory', [
      historyBackups,
    ])
    const history = findNewestHistoryBackup(manifests)
    this.names = backups.map(({ name }) => name)
    return { backups, safetyCopies: listPreRestoreCopies(this.paths), history, unencryptedHistory }
  }
}
