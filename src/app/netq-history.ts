import { mkdirSync } from 'node:fs'
import { dirname } from 'node:path'
import { requireServiceSecrets } from '../base/config/secrets.ts'
import { Daemon, startLoop } from '../base/platform/daemon/daemon.ts'
import { ChangeSignal } from '../base/platform/daemon/trigger.ts'
import { listenOnGroupSocket } from '../base/platform/net/unix-listen.ts'
import { VERSION } from '../base/version.ts'
import { HistoryImporter } from '../history/backup/import.ts'
import { ChangeLogConsumer } from '../history/ingest/log-consumer.ts'
import {
  ChunkScrubber,
  removeCorruptChunk,
  runRemovingCorruptChunks,
} from '../history/maintenance/chunk-scrubber.ts'
import { enforceSizeLimit } from '../history/maintenance/size-retention.ts'
import { enforceRetention, readRetentionCutoff } from '../history/maintenance/time-retention.ts'
import {
  isUnusableFileError,
  openHistory,
  quarantineAndResetHistory,
} from '../history/storage/corruption-recovery.ts'
import { migrateHistory } from '../history/storage/migration.ts'
import { HistoryBackfill } from '../history/sync/backfill.ts'
import { createHistoryPeers } from '../history/sync/peer-client.ts'
import { createHistoryRpcServer } from '../history/sync/rpc-handler.ts'
import { createReaderConnection } from '../store/client/local-connection.ts'
import { readSettledTime } from '../store/read/store-clock.ts'
import { startStoreWatcher } from './store-watcher.ts'

const RETENTION_INTERVAL_MS = 60_000
/** Shorter than the retention interval, because one host can send about 10 MB per second. */
const SIZE_CHECK_INTERVAL_MS = 10_000
/** The changes that arrive within this time of a step share a transaction. */
const INGEST_BATCH_MS = 500

/** netq-history: records the change log of the local store in the history database. */
export class HistoryDaemon extends Daemon {
  async start(): Promise<void> {
    const { paths, log, systemd, shutdownHooks } = this.deps
    mkdirSync(dirname(paths.history), { recursive: true, mode: 0o750 })
    await migrateHistory(paths.history, log, systemd)
    let file = openHistory(paths.history, log)
    shutdownHooks.add('history database', () => file.close())
    const secrets = () => requireServiceSecrets(paths)
    const connection = createReaderConnection({ paths, secrets, commandMs: 5000 })
    shutdownHooks.add('Redis connection', () => connection.close())
    let consumer = new ChangeLogConsumer(connection, file, log)
    /** Wraps a step so that it drops a corrupt chunk, or replaces a corrupt database, and then retries. */
    const withRecovery = (step: () => Promise<number> | number) => async () => {
      try {
        return await runRemovingCorruptChunks(step, file, log)
      } catch (error) {
        if (!isUnusableFileError(error)) throw error
        file.close()
        file = quarantineAndResetHistory(paths.history, error, log)
        consumer = new ChangeLogConsumer(connection, file, log)
        return 0
      }
    }
    // The backup that was staged for a restore is imported once the history has seen that restore.
    const restored = new ChangeSignal()
    const readRestoreId = () => file.metadata.readCheckpoint()?.restored
    const ingest = withRecovery(async () => {
      const before = readRestoreId()
      const delayMs = await consumer.step()
      if (readRestoreId() !== before) restored.notify()
      return delayMs
    })
    startLoop(this.deps, 'history ingest', ingest, {
      triggers: [startStoreWatcher(this.deps).watch((keys) => [keys.log])],
      minPauseMs: INGEST_BATCH_MS,
      afterStep: () => systemd.alive(),
    })
    startLoop(this.deps, 'history retention', async () => {
      const store = await connection.get()
      const [limits, now] = await Promise.all([
        store.redis.hgetall(store.keys.limits),
        readSettledTime(store),
      ])
      enforceRetention(file, limits, now)
      return RETENTION_INTERVAL_MS
    })
    startLoop(this.deps, 'history size limit', async () => {
      enforceSizeLimit(file, paths.history, log)
      return SIZE_CHECK_INTERVAL_MS
    })
    const scrubber = new ChunkScrubber(log)
    const scrub = withRecovery(() => scrubber.step(file))
    startLoop(this.deps, 'history scrub', scrub)
    const removeChunk = (id: number) => removeCorruptChunk(file, id, log)
    const server = createHistoryRpcServer(() => file, paths.history, log, removeChunk)
    await listenOnGroupSocket(server, paths.historySocket, undefined)
    shutdownHooks.add('Unix socket', () => {
      server.close()
      server.closeAllConnections()
    })
    const backfill = new HistoryBackfill(createHistoryPeers(paths.ctsAuthSocket), log)
    const migrate = (path: string) => migrateHistory(path, log, systemd)
    const importer = new HistoryImporter(dirname(paths.history), log, migrate)
    shutdownHooks.add('history import', () => importer.close())
    // One loop for both sources: the database records the progress of a single transfer.
    let backfillDueMs = 0
    const transfer = withRecovery(async () => {
      const importWaitMs = await importer.step(file)
      if (importWaitMs !== undefined) return importWaitMs
      if (performance.now() >= backfillDueMs)
        backfillDueMs = (await backfill.step(file, readRetentionCutoff(file, Date.now()))) + performance.now()
      return backfillDueMs - performance.now()
    })
    startLoop(this.deps, 'history backfill', transfer, { triggers: [restored] })
    await systemd.ready()
    log.info(`started, version ${VERSION}`)
  }
}
