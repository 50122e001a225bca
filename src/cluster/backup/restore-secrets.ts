/** Converts the secrets of a loaded backup to this cluster's key. */

import { listSecretsKeys, parseSecretsKey } from '../../base/config/secrets-key.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import type { SecretOwner } from '../../protocol/messages/lost-secrets.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { readStoredHashes } from '../../store/migrations/read.ts'
import { SECRET_HASHES } from '../../store/secrets/fields.ts'
import { isWrongKey, listLostSecrets, reencryptHashes } from '../../store/secrets/records.ts'

interface BackupKeys {
  /** This cluster's key. */
  readonly current: string
  /** The key that an encrypted backup includes. */
  readonly embedded: string | undefined
  /** The text of the file that the operator has given. */
  readonly givenFile: string | undefined
}

/**
 * Rejects if the given file is not this backup's key.
 * @returns the objects with a secret that no key opens
 */
export async function reencryptBackup(
  paths: InstallPaths,
  backup: StoreHandle,
  { current, embedded, givenFile }: BackupKeys,
): Promise<SecretOwner[]> {
  const stored = await readStoredHashes(backup, SECRET_HASHES)
  const given = parseSecretsKey(givenFile)
  if (givenFile !== undefined && given === undefined)
    throw new Error(`The key file has no secrets key. Give a copy of ${paths.secretsKey}`)
  const oldKeys = [given, embedded, ...listSecretsKeys(paths)].filter((key) => key !== undefined)
  if (given !== undefined && [current, ...oldKeys].every((key) => isWrongKey(key, stored)))
    throw new Error(
      'The secrets key belongs to another cluster than the backup. Give the right file, or none to restore without the secrets',
    )
  const converted = reencryptHashes(current, oldKeys, stored)
  for (const [hash, fields] of Object.entries(converted))
    if (Object.keys(fields).length > 0) await backup.redis.hset(backup.keys.control(hash), fields)
  return listLostSecrets(current, converted)
}
