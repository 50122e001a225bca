/** Encrypts the chains that were written before the cluster had a backup recipient. */
import { createHash } from 'node:crypto'
import { createReadStream, rmSync, statSync, utimesSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { ENCRYPTED_SUFFIX } from '../../base/platform/age.ts'
import { listDirectory, openUntrustedFile, syncDirectory } from '../../base/platform/files.ts'
import { errorMessage } from '../../base/platform/log.ts'
import { formatSiUnits } from '../../base/text/format/units.ts'
import {
  type HistoryBackupChain,
  listBackupManifests,
  listPlainFiles,
  listUnencryptedChains,
} from '../../store/history-backup-layout.ts'
import {
  type HistoryBackup,
  type HistoryBackupFile,
  readCompleteBackup,
  sumFileSizes,
} from '../../store/history-manifest.ts'
import { commitManifest, formatNextRun, publishEncrypted, removeChain } from './chain-files.ts'
import type { HistoryBackupOptions } from './create.ts'

type EncryptionOptions = Pick<HistoryBackupOptions, 'root' | 'log' | 'recipients' | 'readSpareBytes'>

/**
 * Encrypts each unencrypted chain in place. A chain stays usable throughout, and the next call completes an
 * interrupted one. A chain that fails is logged and left as it is.
 */
export async function encryptEarlierChains(options: EncryptionOptions): Promise<void> {
  const { root, recipients, log } = options
  if (recipients.length === 0) return
  for (const chain of listUnencryptedChains(root)) {
    try {
      const [newest] = listBackupManifests(chain)
      if (newest === undefined) removeChain(chain)
      else await encryptChain(readCompleteBackup(chain, newest), options)
    } catch (error) {
      log.warning(`cannot encrypt ${chain.directory}; it remains unencrypted: ${errorMessage(error)}`)
    }
  }
}

async function encryptChain(backup: HistoryBackup, options: EncryptionOptions): Promise<void> {
  const { directory } = backup
  const { atime, mtime } = statSync(directory)
  try {
    if (!backup.manifest.recipients) await writeEncryptedRun(backup, options)
    // The manifests first: while a plain file remains, the next call comes back to this chain.
    for (const name of [...listBackupManifests(backup).slice(1), ...listPlainFiles(backup)])
      rmSync(join(directory, name))
    syncDirectory(directory)
    options.log.info(`encrypted the earlier history backup ${directory}`)
  } finally {
    // A chain expires by the time of its directory.
    utimesSync(directory, atime, mtime)
  }
}

async function writeEncryptedRun(backup: HistoryBackup, options: EncryptionOptions): Promise<void> {
  const { formatVersion: _, ...content } = backup.manifest
  removeEncryptedFiles(backup)
  const neededBytes = sumFileSizes(content.files)
  if ((await options.readSpareBytes()) < neededBytes)
    throw new Error(`that needs ${formatSiUnits(neededBytes, 'B')} of free disk space`)
  const files: HistoryBackupFile[] = []
  try {
    for (const { name, sha256 } of content.files) {
      const path = join(backup.directory, name)
      // A tail is removed with the manifest of the same number.
      const target = name.endsWith('.tail') ? join(backup.directory, `${formatNextRun(backup)}.tail`) : path
      files.push(
        await publishEncrypted(Readable.from(readVerified(path, sha256)), target, options.recipients),
      )
    }
  } catch (error) {
    removeEncryptedFiles(backup)
    throw error
  }
  commitManifest(backup, { ...content, files }, options.recipients)
}

/** The encrypted file gets a new checksum, which must not vouch for a file that was already corrupt. */
async function* readVerified(path: string, sha256: string): AsyncGenerator<Buffer> {
  const hash = createHash('sha256')
  for await (const chunk of createReadStream(path, { fd: openUntrustedFile(path, true) })) {
    hash.update(chunk)
    yield chunk
  }
  if (hash.digest('hex') !== sha256) throw new Error(`${path} does not match its checksum`)
}

/** Removes what a failed attempt wrote. */
function removeEncryptedFiles({ directory }: HistoryBackupChain): void {
  for (const name of listDirectory(directory))
    if (name.includes(ENCRYPTED_SUFFIX)) rmSync(join(directory, name))
}
