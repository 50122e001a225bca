/** The file with the key that encrypts the secrets in the store. Only cts-auth writes it. */

import { lstatSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { attempt } from '../attempt.ts'
import { readServiceAccount } from '../platform/accounts.ts'
import { ensureOwnedDirectory, formatServiceCommand } from '../platform/daemon/container.ts'
import { listDirectory, quarantineFile, readIfRegularFile, replaceFile } from '../platform/files.ts'
import type { InstallPaths } from '../platform/paths.ts'

type KeyPaths = Pick<InstallPaths, 'secretsKey'>

const FILE_MODE = 0o400
const HEADER = "# Decrypts the secrets in netq's backups. Keep a copy apart from them.\n"

export const formatSecretsKey = (key: string): string => `netq-secrets-key-${key}`

/** Returns the key, in hex, if the text has one. */
export const parseSecretsKey = (text = ''): string | undefined =>
  /^\s*netq-secrets-key-([0-9a-f]{64})\s*$/m.exec(text)?.[1]

const readKeyAt = (path: string) => parseSecretsKey(readIfRegularFile(path))

/** Throws if the file is missing or corrupt. */
export function requireSecretsKey(paths: KeyPaths): string {
  const key = readKeyAt(paths.secretsKey)
  if (key) return key
  throw new Error(
    `${paths.secretsKey} is missing or corrupt; to regenerate it, run: ${formatServiceCommand('restart', 'cts-auth')}`,
  )
}

/** Returns a reader that outlasts the loss of the file, which cts-auth may not be there to repair. */
export function createSecretsKeyReader(paths: KeyPaths): () => string {
  let key: string | undefined
  return () => {
    key = readKeyAt(paths.secretsKey) ?? key ?? requireSecretsKey(paths)
    return key
  }
}

/** Lists this server's key and those that were moved aside, which may open an earlier backup. */
export function listSecretsKeys(paths: KeyPaths): string[] {
  const directory = dirname(paths.secretsKey)
  return listDirectory(directory).flatMap(
    (name) => attempt(() => readKeyAt(join(directory, name)), undefined) ?? [],
  )
}

/**
 * Replaces the file. Only its owner may read it, because Redis shares the services' group. The services that
 * do not need it have its directory hidden by their units.
 */
export function writeSecretsKey(paths: InstallPaths, key: string): void {
  const account = readServiceAccount(paths)
  if (account) ensureOwnedDirectory(dirname(paths.secretsKey), 0o750, { uid: 0, gid: account.gid })
  replaceFile(paths.secretsKey, `${HEADER}${formatSecretsKey(key)}\n`, FILE_MODE, account)
}

/** Writes the file if needed. Other content is moved aside, because it may be the only key of a backup. */
export function repairSecretsKey(paths: InstallPaths, key: string, warn: (message: string) => void): void {
  const path = paths.secretsKey
  const stats = lstatSync(path, { throwIfNoEntry: false })
  const isSameKey = stats !== undefined && readKeyAt(path) === key
  // A copy that an operator has put back may have another owner or mode.
  const uid = readServiceAccount(paths)?.uid
  if (isSameKey && (stats.mode & 0o777) === FILE_MODE && stats.uid === (uid ?? stats.uid)) return
  if (stats && !isSameKey) {
    const asidePath = quarantineFile(path)
    warn(`${path} did not have this cluster's key, and was moved to ${asidePath}, where a restore finds it`)
  }
  writeSecretsKey(paths, key)
}
