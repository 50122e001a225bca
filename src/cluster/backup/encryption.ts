/** Encrypts and decrypts store backups in the age format. No message quotes a key or a file's content. */

import { createReadStream, lstatSync, rmSync } from 'node:fs'
import { dirname } from 'node:path'
import { Readable } from 'node:stream'
import type { Redis } from 'ioredis'
import { requireSecretsKey } from '../../base/config/secrets-key.ts'
import { createDecrypter, decryptStream, ENCRYPTED_SUFFIX, encryptToFile } from '../../base/platform/age.ts'
import { commitTempFile, openUntrustedFile, syncDirectory } from '../../base/platform/files.ts'
import { errorMessage, type Logger } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import { isAgeRecipient } from '../../base/text/parse/age-keys.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { backupRecipientSetting } from '../../settings/backup-recipients/schema.ts'
import { buildStoreKeys } from '../../store/client/keys.ts'
import { readNamedRecords } from '../../store/settings/read.ts'
import { buildKeyMember } from './embedded-key.ts'
import { type BackupFile, listPreRestoreCopies } from './files.ts'
import type { BackupReader } from './reader.ts'

const AGE_MAGIC = 'age-encryption.org/'
const SAFETY_COPY_POLL_INTERVAL_MS = 60_000

/** Returns the public keys to encrypt to. Rejects if they cannot be read, so that no plaintext is written. */
export async function readBackupRecipients(redis: Redis, prefix: string): Promise<string[]> {
  try {
    const records = await readNamedRecords({ redis, keys: buildStoreKeys(prefix) }, backupRecipientSetting)
    for (const { name, recipient } of records)
      if (!isAgeRecipient(recipient)) throw new Error(`the key of ${name} is invalid`)
    return records.map(({ recipient }) => recipient)
  } catch (cause) {
    throw new Error(`cannot read the backup recipients: ${errorMessage(cause)}`, { cause })
  }
}

/**
 * Writes an encrypted copy of a store backup, with the secrets key, to `target`, which must not exist. The
 * caller commits or removes it.
 */
export async function encryptFile(
  source: string,
  target: string,
  recipients: readonly string[],
  secretsKey: string,
): Promise<void> {
  const input = openStream(source)
  input.unshift(buildKeyMember(secretsKey))
  await encryptToFile(input, target, recipients)
}

/** Replaces each unencrypted backup with an encrypted one. A file that fails is logged and left as it is. */
export async function encryptEarlierBackups(
  paths: InstallPaths,
  files: readonly BackupFile[],
  recipients: readonly string[],
  log: Logger,
): Promise<void> {
  if (recipients.length === 0) return
  let count = 0
  for (const { path } of files.filter(({ isEncrypted }) => !isEncrypted)) {
    const tempPath = `${path}${ENCRYPTED_SUFFIX}.new`
    try {
      rmSync(tempPath, { force: true })
      await encryptFile(path, tempPath, recipients, requireSecretsKey(paths))
      commitTempFile(tempPath, path + ENCRYPTED_SUFFIX)
      rmSync(path)
      syncDirectory(dirname(path))
      count++
    } catch (error) {
      rmSync(tempPath, { force: true })
      log.warning(`cannot encrypt ${path}; it remains unencrypted: ${errorMessage(error)}`)
    }
  }
  if (count > 0) log.info(`encrypted ${pluralize(count, 'earlier backup')}`)
}

/**
 * Encrypts the safety copies of earlier restores, which belong to root and are out of cts-backup's reach.
 * @returns the delay until the next call, in milliseconds
 */
export async function encryptSafetyCopies(
  paths: InstallPaths,
  readRecipients: () => Promise<string[]>,
  log: Logger,
): Promise<number> {
  // The archive also has Redis's former data directories, where the service user could plant a link.
  const files = listPreRestoreCopies(paths).filter(
    ({ path, isEncrypted }) => !isEncrypted && lstatSync(dirname(path)).uid === process.getuid?.(),
  )
  // The control loop reports an unavailable Redis, and cts-backup an invalid recipient.
  if (files.length > 0) await encryptEarlierBackups(paths, files, await readRecipients().catch(() => []), log)
  return SAFETY_COPY_POLL_INTERVAL_MS
}

/** Returns the private keys in the text of an identity file. Throws ApiError if it has none, or a bad one. */
export async function parseIdentityFile(text: string): Promise<string[]> {
  const toError = (problem: string) => new ApiError(apiErrors.create('bad-identity', { problem }))
  if (text.startsWith(AGE_MAGIC) || text.includes('BEGIN AGE ENCRYPTED FILE'))
    throw toError('it is itself encrypted. Decrypt it first, with age -d')
  const identities = text.match(/^\s*AGE-SECRET-KEY-\S*/gm)?.map((line) => line.trim()) ?? []
  if (identities.length === 0)
    throw toError('it contains no private key. Give the file that age-keygen wrote, not the public key')
  try {
    await createDecrypter(identities)
  } catch {
    // The library's message quotes the key.
    throw toError('a private key in it is incomplete or mistyped')
  }
  return identities
}

/**
 * Returns a backup's gzip data. An encrypted backup is recognized by its content, whatever its name.
 * @param reader needed in a daemon, unless the file is in the data directory
 */
export async function openBackup(
  path: string,
  identities: readonly string[],
  reader?: BackupReader,
): Promise<Readable> {
  const open = () => (reader ? reader.open(path) : openStream(path))
  if (!(await isEncryptedStream(open()))) return open()
  requireIdentities(path, identities)
  return Readable.from(decryptStream(open, path, identities))
}

/** Closes the stream. */
async function isEncryptedStream(input: AsyncIterable<Buffer>): Promise<boolean> {
  for await (const start of input) return start.toString('latin1', 0, AGE_MAGIC.length) === AGE_MAGIC
  return false
}

/** @param subject names what is encrypted */
export function requireIdentities(subject: string, identities: readonly string[]): void {
  if (identities.length > 0) return
  throw new Error(
    `${subject} is encrypted. To restore it, give its private key in a shell on the server: netq config ts restore <file> identity <identity-file>`,
  )
}

const openStream = (path: string): Readable => createReadStream(path, { fd: openUntrustedFile(path) })
