/** The part of a restore that hands the history backup to netq-history. */
import { createHash } from 'node:crypto'
import { mkdirSync, rmSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { Readable } from 'node:stream'
import { readServiceAccount } from '../../base/platform/accounts.ts'
import { decryptStream, WrongKeyError } from '../../base/platform/age.ts'
import { syncDirectory } from '../../base/platform/files.ts'
import { errorMessage } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { formatSiUnits } from '../../base/text/format/units.ts'
import { isAgeRecipient } from '../../base/text/parse/age-keys.ts'
import { formatStagedBackupName, listStagedBackupFiles } from '../../store/history-backup-layout.ts'
import { type HistoryBackup, type HistoryBackupFile, sumFileSizes } from '../../store/history-manifest.ts'
import { requireIdentities } from './encryption.ts'
import { toUnusableError } from './history-search.ts'
import { BackupDirectoryError, BackupReader } from './reader.ts'
import { readSpareDiskBytes } from './retention.ts'

/** Disk space for an import, relative to the backup: the staged copy and the imported rows. */
const IMPORT_SPACE_FACTOR = 2

/** Rejects unless the private keys open every encrypted backup. It reads only the start of each. */
export async function requireHistoryKeys(
  backups: readonly HistoryBackup[],
  identities: readonly string[],
): Promise<void> {
  using reader = new BackupReader()
  for (const backup of backups.filter(({ manifest }) => manifest.recipients))
    for await (const _ of readBackupFile(reader, backup, backup.manifest.files[0]!, identities)) break
}

/**
 * Copies the backups into the history directory, and verifies and decrypts them. netq-history imports them
 * once the restore with this id is done (history/backup/import.ts).
 */
export async function stageHistoryRestore(
  paths: InstallPaths,
  backups: readonly HistoryBackup[],
  restoreId: string,
  identities: readonly string[] = [],
): Promise<void> {
  if (backups.length === 0) return
  const directory = dirname(paths.history)
  mkdirSync(directory, { recursive: true, mode: 0o750 })
  const neededBytes = IMPORT_SPACE_FACTOR * sumFileSizes(backups.flatMap(({ manifest }) => manifest.files))
  const spareBytes = await readSpareDiskBytes(directory)
  if (spareBytes < neededBytes) {
    throw new Error(
      `Restoring the history needs ${formatSiUnits(neededBytes, 'B')} on the disk of ${directory}, which has ` +
        `${formatSiUnits(Math.max(0, spareBytes), 'B')} available. Free up space on that disk`,
    )
  }
  using reader = new BackupReader()
  for (const [index, backup] of backups.entries()) {
    for (const [part, file] of backup.manifest.files.entries()) {
      const target = join(directory, formatStagedBackupName(`${restoreId}_${index}`, part))
      await writeStagedFile(paths, readBackupFile(reader, backup, file, identities), target)
    }
  }
  syncDirectory(directory)
}

/** Deletes what was staged for a restore that did not take place. */
export function unstageHistoryRestore(paths: InstallPaths, restoreId: string): void {
  for (const staged of listStagedBackupFiles(dirname(paths.history)))
    if (staged.restoreId === restoreId) rmSync(staged.path, { force: true })
}

/** Yields the clear text of one file. Rejects at its end at the latest if it is damaged. */
async function* readBackupFile(
  reader: BackupReader,
  { directory, manifest }: HistoryBackup,
  { name, sha256 }: HistoryBackupFile,
  identities: readonly string[],
): AsyncGenerator<Uint8Array> {
  const path = join(directory, name)
  const hash = createHash('sha256')
  async function* readStored(): AsyncGenerator<Uint8Array> {
    for await (const chunk of reader.open(path, true)) {
      hash.update(chunk)
      yield chunk
    }
  }
  if (manifest.recipients) {
    requireIdentities(`The history backup ${directory}`, identities)
    try {
      yield* decryptStream(() => Readable.from(readStored()), path, identities)
    } catch (error) {
      if (error instanceof BackupDirectoryError) throw error
      if (!(error instanceof WrongKeyError)) throw toUnusableError(errorMessage(error))
      throw new Error(
        `The history backup ${directory} is encrypted to another key. Add the private key for ` +
          `${manifest.recipients.filter(isAgeRecipient).join(' or ')} to the identity file, or move that ` +
          'directory elsewhere to restore without it',
      )
    }
  } else yield* readStored()
  if (hash.digest('hex') !== sha256) throw toUnusableError(`${path} does not match its checksum`)
}

async function writeStagedFile(
  paths: InstallPaths,
  content: AsyncIterable<Uint8Array>,
  targetPath: string,
): Promise<void> {
  // Exclusive creation follows no link planted by the service user, who owns the directory.
  await using target = await open(targetPath, 'wx', 0o640)
  for await (const chunk of content) await target.appendFile(chunk)
  const account = readServiceAccount(paths)
  if (account) await target.chown(account.uid, account.gid)
  await target.sync()
}
