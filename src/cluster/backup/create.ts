import { copyFileSync, mkdirSync, readdirSync, renameSync, rmSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Redis } from 'ioredis'
import type { BackupSettings } from '../../base/config/netq-yml.ts'
import type { ServiceSecrets } from '../../base/config/secrets.ts'
import { ENCRYPTED_SUFFIX } from '../../base/platform/age.ts'
import { commitTempFile, syncDirectory } from '../../base/platform/files.ts'
import { lockDirectory } from '../../base/platform/lock.ts'
import { errorMessage, type Logger } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import { formatSiUnits } from '../../base/text/format/units.ts'
import { buildStoreKeys } from '../../store/client/keys.ts'
import { connectAsReader } from '../../store/client/local-connection.ts'
import { readSettledTime } from '../../store/read/store-clock.ts'
import { encryptEarlierBackups, readBackupRecipients } from './encryption.ts'
import {
  type BackupFile,
  type BackupServerRole,
  findNewestBackup,
  formatBackupName,
  listBackups,
} from './files.ts'
import { freeBackupSpace, selectExpiredBackups } from './retention.ts'
import { writeVerifiedCopy } from './verified-copy.ts'

/** Reading the agents' sequence numbers takes a while on a large store. */
const COMMAND_TIMEOUT_MS = 10_000
/** Timers are inexact, so a backup that becomes due within this time counts as due. */
const DUE_TOLERANCE_MS = 30_000

export interface BackupOptions {
  readonly paths: InstallPaths
  readonly secrets: ServiceSecrets
  readonly settings: BackupSettings
  readonly log: Logger
  /** Skip the backup unless the configured interval has passed. */
  readonly ifDue: boolean
  /** Runs under the lock, also on a server that makes no backups in its current role. */
  encryptEarlierHistory(recipients: readonly string[]): Promise<void>
  /** Runs after a successful backup, under the same lock. */
  afterBackup(recipients: readonly string[]): Promise<void>
}

/**
 * Creates an online backup of the local store. The file gets its final name only after it has been unpacked,
 * loaded and compared. On failure it rejects and leaves the existing backups in place.
 * @returns the backup, or the reason why it was skipped
 */
export async function createBackup(options: BackupOptions): Promise<BackupFile | string> {
  const { paths, settings, log } = options
  const earlier = listBackups(paths)
  const ageMs = Date.now() - (findNewestBackup(earlier, Date.now())?.time ?? 0)
  if (options.ifDue && ageMs < settings.intervalMs - DUE_TOLERANCE_MS) return 'the next backup is not due yet'
  for (const directory of [paths.backup, paths.olderBackups])
    mkdirSync(directory, { recursive: true, mode: 0o750 })
  const unlock = lockDirectory(paths.backup, log, {
    label: 'the backup directory',
    advice: 'another cts-backup is running; see its log',
  })
  let store: Redis | undefined
  try {
    store = await connectAsReader({ paths, commandMs: COMMAND_TIMEOUT_MS }, options.secrets.reader)
    for (const directory of [paths.backup, paths.olderBackups])
      for (const name of readdirSync(directory)) if (isPartialBackup(name)) rmSync(join(directory, name))
    const recipients = await readBackupRecipients(store, options.secrets.prefix)
    await encryptEarlierBackups(paths, listBackups(paths), recipients, log)
    await options.encryptEarlierHistory(recipients)
    const role: BackupServerRole =
      ((await store.call('ROLE')) as string[])[0] === 'master' ? 'master' : 'replica'
    if (settings.on === 'master' && role !== 'master')
      return 'this server is a replica, and backups are configured to run on the master only'
    const backup = await writeBackup(options, store, role)
    await options.afterBackup(await readBackupRecipients(store, options.secrets.prefix))
    return backup
  } finally {
    store?.disconnect()
    unlock()
  }
}

const isPartialBackup = (name: string) => name.startsWith('appendonly.aof_') && name.endsWith('.new')

async function writeBackup(
  options: BackupOptions,
  store: Redis,
  role: BackupServerRole,
): Promise<BackupFile> {
  const { paths, settings, secrets, log } = options
  const startedAt = Date.now()
  const plainName = pickUnusedName(role, listBackups(paths), startedAt)
  const tempPath = join(paths.backup, `${plainName}.unchecked.new`)
  const { uncompressedBytes, agents, method, isEncrypted } = await writeVerifiedCopy({
    paths,
    store,
    prefix: secrets.prefix,
    target: tempPath,
    async reserveSpace(needs) {
      const removed = await freeBackupSpace(needs, listBackups(paths))
      if (removed.length > 0)
        log.warning(`removed ${pluralize(removed.length, 'old backup')} to free disk space`)
    },
  })
  const name = isEncrypted ? plainName + ENCRYPTED_SUFFIX : plainName
  publish(paths, tempPath, name, log)
  const bytes = statSync(join(paths.backup, name)).size
  const now = await readSettledTime({ redis: store, keys: buildStoreKeys(secrets.prefix) })
  for (const expired of selectExpiredBackups(listBackups(paths), settings, now))
    if (expired.name !== name) rmSync(expired.path, { force: true })
  log.info(
    `created ${name}: ${formatSiUnits(bytes, 'B')} (${formatSiUnits(uncompressedBytes, 'B')} uncompressed), ${pluralize(agents, 'agent')}, in ${((Date.now() - startedAt) / 1000).toFixed(1)} s; ${method}`,
  )
  return { path: join(paths.backup, name), name, role, time: Date.now(), bytes, isEncrypted }
}

/**
 * Names have one-second resolution. A second backup in the same second would overwrite the first and then be
 * moved away as the earlier one.
 */
function pickUnusedName(role: BackupServerRole, earlier: readonly BackupFile[], now: number): string {
  const name = formatBackupName(role, now)
  return earlier.some((file) => file.name.startsWith(name)) ? pickUnusedName(role, earlier, now + 1000) : name
}

/**
 * Gives the new backup its name and moves the previous one to the earlier backups. If that fails, as on a
 * full disk, the previous one stays where it is and remains usable.
 */
function publish(paths: InstallPaths, tempPath: string, name: string, log: Logger): void {
  const previous = listBackups(paths).filter(({ path }) => path.startsWith(join(paths.backup, '/')))
  commitTempFile(tempPath, join(paths.backup, name))
  for (const file of previous) {
    try {
      move(file.path, join(paths.olderBackups, file.name))
    } catch (error) {
      log.warning(`cannot move ${file.path}; leaving it in place: ${errorMessage(error)}`)
    }
  }
}

function move(from: string, to: string): void {
  if (from === to) return
  try {
    renameSync(from, to)
    syncDirectory(dirname(to))
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EXDEV') throw error
    const tempPath = `${to}.new`
    try {
      copyFileSync(from, tempPath)
      commitTempFile(tempPath, to)
    } catch (error) {
      rmSync(tempPath, { force: true })
      throw error
    }
    rmSync(from)
  }
}
