/** The part of a restore that finds the history backup and hands it to netq-history. */
import { createHash } from 'node:crypto'
import { createReadStream, mkdirSync, rmSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { Readable } from 'node:stream'
import { readServiceAccount } from '../../base/platform/accounts.ts'
import { decryptStream, WrongKeyError } from '../../base/platform/age.ts'
import { openUntrustedFile, syncDirectory } from '../../base/platform/files.ts'
import { errorMessage } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { NewerFormatError } from '../../base/platform/storage-format.ts'
import { formatSiUnits } from '../../base/text/format/units.ts'
import { isAgeRecipient } from '../../base/text/parse/age-keys.ts'
import { buildStoreKeys, computeStoreIdDigest } from '../../store/client/keys.ts'
import {
  formatStagedBackupName,
  type HistoryBackup,
  type HistoryBackupChain,
  type HistoryBackupFile,
  listBackupChains,
  listBackupManifests,
  listStagedBackupFiles,
  readCompleteBackup,
  sumFileSizes,
} from '../../store/history-backup-layout.ts'
import { requireIdentities } from './encryption.ts'
import { readSpareDiskBytes } from './retention.ts'

/** Disk space for an import, relative to the backup: the staged copy and the imported rows. */
const IMPORT_SPACE_FACTOR = 2
/** The servers of one cluster start their histories about this far apart; a second copy adds nothing. */
const SAME_BEGIN_MS = 60_000

/**
 * Returns where the history for a store backup may be: beside the file; where it lies when /var/log/backup
 * and /var/backup were copied with their paths; and in this server's own backups.
 */
function listHistoryRoots(paths: InstallPaths, backupPath: string): string[] {
  const copies = ['history', '../../backup/history'].map((path) => resolve(dirname(backupPath), path))
  return [...new Set([...copies, paths.historyBackups])]
}

/**
 * Finds the history of the cluster whose keys have this prefix: the most recent backup, and any that reach
 * further back, as after a history database was replaced. Throws if there are some and none is usable.
 * @returns also a problem for each chain that was left out
 */
export function findHistoryBackups(
  paths: InstallPaths,
  backupPath: string,
  prefix: string,
): { backups: HistoryBackup[]; problems: string[] } {
  const store = computeStoreIdDigest(buildStoreKeys(prefix))
  const chains = listHistoryRoots(paths, backupPath)
    .flatMap(listBackupChains)
    .filter((chain) => chain.store === store)
  const problems: string[] = []
  const usable = chains.flatMap((chain) => readNewestComplete(chain, problems) ?? [])
  // A chain without a manifest is a first backup that is still being written; it must not block a restore.
  if (usable.length === 0 && chains.some((chain) => listBackupManifests(chain).length > 0))
    throw toUnusableError(problems[0] ?? '')
  const chosen: HistoryBackup[] = []
  for (const backup of usable.sort((a, b) => b.manifest.untilMs - a.manifest.untilMs)) {
    const coveredFromMs = chosen.at(-1)?.manifest.beginMs ?? Number.POSITIVE_INFINITY
    if (backup.manifest.beginMs < coveredFromMs - SAME_BEGIN_MS) chosen.push(backup)
  }
  return { backups: chosen, problems }
}

/** A copy taken while cts-backup ran may lack the files of the newest manifest, but not of the one before. */
function readNewestComplete(chain: HistoryBackupChain, problems: string[]): HistoryBackup | undefined {
  let problem = `${chain.directory} has no manifest`
  for (const name of listBackupManifests(chain)) {
    try {
      return readCompleteBackup(chain, name)
    } catch (error) {
      if (error instanceof NewerFormatError) throw error
      problem = errorMessage(error)
    }
  }
  problems.push(problem)
  return undefined
}

/** Rejects unless the private keys open every encrypted backup. It reads only the start of each. */
export async function requireHistoryKeys(
  backups: readonly HistoryBackup[],
  identities: readonly string[],
): Promise<void> {
  for (const backup of backups.filter(({ manifest }) => manifest.recipients))
    for await (const _ of readBackupFile(backup, backup.manifest.files[0]!, identities)) break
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
  for (const [index, backup] of backups.entries()) {
    for (const [part, file] of backup.manifest.files.entries()) {
      const target = join(directory, formatStagedBackupName(`${restoreId}_${index}`, part))
      await writeStagedFile(paths, readBackupFile(backup, file, identities), target)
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
  { directory, manifest }: HistoryBackup,
  { name, sha256 }: HistoryBackupFile,
  identities: readonly string[],
): AsyncGenerator<Uint8Array> {
  const path = join(directory, name)
  const hash = createHash('sha256')
  async function* readStored(highWaterMark?: number): AsyncGenerator<Uint8Array> {
    for await (const chunk of createReadStream(path, { fd: openUntrustedFile(path, true), highWaterMark })) {
      hash.update(chunk)
      yield chunk
    }
  }
  if (manifest.recipients) {
    requireIdentities(`The history backup ${directory}`, identities)
    try {
      yield* decryptStream(() => Readable.from(readStored()), path, identities)
    } catch (error) {
      if (!(error instanceof WrongKeyError)) throw toUnusableError(errorMessage(error))
      throw new Error(
        `The history backup ${directory} is encrypted to another key. Add the private key for ` +
          `${manifest.recipients.filter(isAgeRecipient).join(' or ')} to the identity file, or move that ` +
          'directory elsewhere to restore without it',
      )
    }
  } else yield* readStored(2 ** 20)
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

const toUnusableError = (problem: string): Error =>
  new Error(
    `The history backup is unusable: ${problem}. Replace its directory with the history backup of another ` +
      'server, or move it elsewhere to restore without history',
  )
