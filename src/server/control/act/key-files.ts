import { type Keyring, readKeyring, writeKeyring } from '../../../config/keyring.ts'
import {
  type ClusterSecrets,
  ensureSecrets,
  writeSecrets,
  writeServiceSecrets,
} from '../../../config/secrets.ts'
import { quarantineFile } from '../../../platform/files.ts'
import type { InstallPaths } from '../../../platform/paths.ts'

/** The files behind ClusterKeyStore. */
export interface KeyFiles {
  /** Reads the secrets, and generates them on the first start. */
  ensureSecrets(): ClusterSecrets
  readKeyring(prefix: string): Keyring | 'corrupt' | undefined
  quarantineKeyring(): void
  /** Also removes the keyring, and writes the service secrets. */
  writeFirstKey(key: string): void
  writeKeyring(prefix: string, keyring: Keyring): void
  writeServiceSecrets(secrets: ClusterSecrets): void
}

export function openKeyFiles(paths: InstallPaths, warn: (message: string) => void): KeyFiles {
  return {
    ensureSecrets: () => ensureSecrets(paths, warn),
    readKeyring: (prefix) => readKeyring(paths, prefix),
    quarantineKeyring: () =>
      warn(
        `${paths.keyring} was corrupt and was moved to ${quarantineFile(paths.keyring)}; the cluster key will be fetched from another server, or else rotated`,
      ),
    writeFirstKey: (key) => writeSecrets(paths, key),
    writeKeyring: (prefix, keyring) => writeKeyring(paths, prefix, keyring),
    writeServiceSecrets: (secrets) => writeServiceSecrets(paths, secrets),
  }
}
