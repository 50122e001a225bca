import { statSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { type BackupSettings, readNetqConfig } from '../base/config/netq-yml.ts'
import { readServiceSecrets } from '../base/config/secrets.ts'
import { errorMessage, type Logger } from '../base/platform/log.ts'
import type { InstallPaths } from '../base/platform/paths.ts'
import { createBackup } from '../cluster/backup/create.ts'
import { listBackups } from '../cluster/backup/files.ts'
import { createBackupLog } from '../cluster/backup/log.ts'
import { readSpareDiskBytes } from '../cluster/backup/retention.ts'
import { consumeBackupRequest } from '../cluster/backup/trigger.ts'
import { backUpHistory } from '../history/backup/create.ts'
import { encryptEarlierChains } from '../history/backup/encrypt-earlier.ts'
import { EXIT_STATUS } from '../protocol/messages/exit-status.ts'

/**
 * Space that a history backup leaves for the next store backup, relative to the last one: that run needs the
 * uncompressed store twice.
 */
const STORE_RESERVE_FACTOR = 6
/**
 * Space that a history backup leaves for the live history, relative to its size. The live history prunes
 * itself on a full disk.
 */
const HISTORY_RESERVE_FRACTION = 0.1
/** How long the backup of a replaced history database is kept at least, unless `max_age` is set. */
const REPLACED_HISTORY_MAX_AGE_MS = 7 * 86_400_000
const RETRY_PERIOD_MS = 60_000
const FIRST_RETRY_MS = 1000

/**
 * `cts-backup` creates a backup now. `cts-backup --due`, which the timer runs every 5 minutes, does so only
 * if the interval has passed or `netq config ts backup` requested one.
 * @returns the exit status
 */
export async function runBackupCommand(argv: readonly string[], paths: InstallPaths): Promise<number> {
  if (argv.some((arg) => arg !== '--due')) {
    process.stderr.write('Usage: cts-backup [--due]\n')
    return EXIT_STATUS.failed
  }
  const log = createBackupLog(paths)
  try {
    const ifDue = argv.includes('--due') && !consumeBackupRequest(paths)
    const { backup: settings } = await readNetqConfig(paths)
    const run = () => runBackups(paths, settings, log, ifDue)
    return await (ifDue ? retryBriefly(run, paths, log) : run())
  } catch (error) {
    log.error(`backup failed: ${errorMessage(error)}`)
    return EXIT_STATUS.negative
  }
}

/** Redis restarts and resynchronizes when its server joins a cluster, which must not fail the unit. */
async function retryBriefly(run: () => Promise<number>, paths: InstallPaths, log: Logger): Promise<number> {
  const earlier = new Set(listBackups(paths).map(({ name }) => name))
  const deadline = performance.now() + RETRY_PERIOD_MS
  for (let pauseMs = FIRST_RETRY_MS; ; pauseMs *= 2) {
    try {
      return await run()
    } catch (error) {
      // Once a backup exists, another attempt would find none due, and hide the failure.
      const hasNewBackup = listBackups(paths).some(({ name }) => !earlier.has(name))
      if (hasNewBackup || performance.now() + pauseMs > deadline) throw error
      log.debug(`retrying the backup: ${errorMessage(error)}`)
      await delay(pauseMs)
    }
  }
}

async function runBackups(
  paths: InstallPaths,
  settings: BackupSettings,
  log: Logger,
  ifDue: boolean,
): Promise<number> {
  const secrets = readServiceSecrets(paths)
  if (!secrets) throw new Error('this host is not a telemetry server: cts-auth has never run on it')
  let status: number = EXIT_STATUS.success
  const afterBackup = (recipients: readonly string[]): Promise<void> =>
    runHistoryBackup(paths, settings, log, recipients).catch((error: unknown) => {
      log.error(`history backup failed: ${errorMessage(error)}`)
      status = EXIT_STATUS.negative
    })
  const encryptEarlierHistory = (recipients: readonly string[]): Promise<void> =>
    encryptEarlierChains({
      root: paths.historyBackups,
      log,
      recipients,
      readSpareBytes: () => readSpareHistoryBytes(paths),
    })
  const result = await createBackup({
    paths,
    secrets,
    settings,
    log,
    ifDue,
    encryptEarlierHistory,
    afterBackup,
  })
  if (typeof result !== 'string' || ifDue) return status
  log.info(`backup skipped: ${result}`)
  return EXIT_STATUS.negative
}

async function runHistoryBackup(
  paths: InstallPaths,
  { maxAgeMs = REPLACED_HISTORY_MAX_AGE_MS }: BackupSettings,
  log: Logger,
  recipients: readonly string[],
): Promise<void> {
  await backUpHistory({
    source: paths.history,
    root: paths.historyBackups,
    log,
    recipients,
    // Keep the history of a replaced database for as long as a store backup from that time may exist.
    expireBeforeMs: Math.min(Date.now() - maxAgeMs, listBackups(paths).at(-1)?.time ?? 0),
    readSpareBytes: () => readSpareHistoryBytes(paths),
  })
}

const readSpareHistoryBytes = async (paths: InstallPaths): Promise<number> =>
  (await readSpareDiskBytes(paths.historyBackups)) -
  STORE_RESERVE_FACTOR * (listBackups(paths)[0]?.bytes ?? 0) -
  HISTORY_RESERVE_FRACTION * (statSync(paths.history, { throwIfNoEntry: false })?.size ?? 0)
