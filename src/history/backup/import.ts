import { existsSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { commitTempFile, listDirectory } from '../../base/platform/files.ts'
import { describeError, errorMessage, type Logger } from '../../base/platform/log.ts'
import { listStagedBackupFiles } from '../../store/history-backup-layout.ts'
import { ChunkScrubber, SCRUB_INTERVAL_MS } from '../maintenance/chunk-scrubber.ts'
import { readRetentionCutoff } from '../maintenance/time-retention.ts'
import { HistoryDb } from '../storage/history-db.ts'
import { BACKFILL_IDLE_MS, HistoryBackfill } from '../sync/backfill.ts'
import { readExportableRanges, readExportPage } from '../sync/export.ts'
import { applyIncrementalBackup } from './full-and-incremental.ts'

/** Staged files of a restore that never took place are deleted after this time. */
const STAGED_EXPIRY_MS = 3_600_000
/** An import is abandoned after this many failures, because it suspends backfill from peers. */
const MAX_FAILURES = 5
const ACCEPTED_NAME = /^restore_(.+)\.db$/

interface Import {
  readonly backup: HistoryDb
  readonly backfill: HistoryBackfill
  /** Undefined once the backup has been scrubbed. */
  scrub: ChunkScrubber | undefined
}

/**
 * Imports the history backups that cts-auth stages for a restore. The files hold all the state, so an import
 * continues after a crash:
 *
 * 1. Staged: `restore_<job>.<part>`. They wait until the store reports this restore as done.
 * 2. Accepted: the base is renamed to `restore_<job>.db`, and each increment is applied to it and deleted.
 * 3. Importing: the assembled database is scrubbed, serves as a backfill source, and is deleted.
 *
 * Backfill fills only time ranges that the local history lacks, so an import overwrites no recorded history.
 */
export class HistoryImporter {
  private readonly directory: string
  private readonly log: Logger
  private readonly migrate: (path: string) => Promise<void>
  private current: Import | undefined
  private failures = 0

  /** @param migrate converts a database to the current format version */
  constructor(directory: string, log: Logger, migrate: (path: string) => Promise<void>) {
    this.directory = directory
    this.log = log
    this.migrate = migrate
  }

  /** @returns the milliseconds until the next step, or undefined if there is nothing to import */
  async step(db: HistoryDb): Promise<number | undefined> {
    const job = this.findAcceptedJob() ?? this.acceptStagedJobs(db)
    if (job === undefined || db.metadata.readStartTime() === undefined) return undefined
    try {
      return await this.advance(job, db)
    } catch (cause) {
      this.close()
      if (++this.failures >= MAX_FAILURES) {
        this.remove(job)
        db.metadata.setTransfer(undefined)
        this.log.error(
          `the history was not restored: ${errorMessage(cause)}. The backup is unchanged; fix the cause and restore again`,
        )
      }
      // A plain error: the caller takes a corruption error for a fault of the local database and replaces it.
      throw new Error(`importing the history backup failed: ${describeError(cause)}`, { cause })
    }
  }

  close(): void {
    this.current?.backup.close()
    this.current = undefined
  }

  private async advance(job: string, db: HistoryDb): Promise<number> {
    const path = this.toDatabasePath(job)
    if (!this.current) {
      const increment = listStagedBackupFiles(this.directory).find((staged) => staged.job === job)
      if (increment) {
        applyIncrementalBackup(path, increment.path)
        rmSync(increment.path)
        return 0
      }
      await this.migrate(path)
      this.current = this.open(path)
      // A transfer from a peer, or this one before a restart, starts over.
      db.metadata.setTransfer(undefined)
    }
    const { backup, backfill, scrub } = this.current
    if (scrub) {
      if (scrub.step(backup) === SCRUB_INTERVAL_MS) this.current.scrub = undefined
      return 0
    }
    // The restored retention limits may not have reached the local database yet.
    const oldestMs = Math.min(readRetentionCutoff(db, Date.now()), readRetentionCutoff(backup, Date.now()))
    const waitMs = await backfill.step(db, oldestMs)
    if (waitMs !== BACKFILL_IDLE_MS) return waitMs
    db.metadata.setRestoredUntil(backup.metadata.readCheckpoint()?.until ?? 0)
    this.remove(job)
    this.log.info('finished importing the history backup')
    return 0
  }

  private open(path: string): Import {
    const backup = new HistoryDb(path)
    const untilMs = backup.metadata.readCheckpoint()?.until ?? 0
    const backfill = new HistoryBackfill(
      {
        listServers: async () => ['the backup'],
        fetchAvailability: async () => ({
          ...readExportableRanges(backup),
          settled: untilMs,
          restoredUntil: untilMs,
        }),
        fetchPage: async (_, request) => readExportPage(backup, request),
      },
      this.log,
    )
    return { backup, backfill, scrub: new ChunkScrubber(this.log) }
  }

  /** Jobs are accepted only while none is, so this returns the same job until that one is removed. */
  private findAcceptedJob(): string | undefined {
    return listDirectory(this.directory)
      .sort()
      .flatMap((name) => ACCEPTED_NAME.exec(name)?.[1] ?? [])[0]
  }

  private acceptStagedJobs(db: HistoryDb): string | undefined {
    // The history's own time, not the clock: after a long stop it has yet to learn of the restore.
    const { restored = '', until = 0 } = db.metadata.readCheckpoint() ?? {}
    const [completedRestoreId] = restored.split(' ')
    for (const { path, job, restoreId } of listStagedBackupFiles(this.directory)) {
      if (existsSync(this.toDatabasePath(job))) continue
      // The first file of a job is its base.
      if (restoreId === completedRestoreId) commitTempFile(path, this.toDatabasePath(job))
      else if (until - statSync(path).mtimeMs > STAGED_EXPIRY_MS) rmSync(path)
    }
    return this.findAcceptedJob()
  }

  private remove(job: string): void {
    this.close()
    this.failures = 0
    for (const staged of listStagedBackupFiles(this.directory)) if (staged.job === job) rmSync(staged.path)
    for (const suffix of ['-journal', '-wal', '-shm', ''])
      rmSync(this.toDatabasePath(job) + suffix, { force: true })
  }

  private toDatabasePath(job: string): string {
    return join(this.directory, `restore_${job}.db`)
  }
}
