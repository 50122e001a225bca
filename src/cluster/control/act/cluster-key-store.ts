import { createKeyring, type Keyring, readKeyring, writeKeyring } from '../../../base/config/keyring.ts'
import {
  type ClusterSecrets,
  deriveSecrets,
  ensureSecrets,
  writeSecrets,
  writeServiceSecrets,
} from '../../../base/config/secrets.ts'
import { quarantineFile } from '../../../base/platform/files.ts'
import type { InstallPaths } from '../../../base/platform/paths.ts'
import type { SharedKeys } from '../../../protocol/cluster/peer.ts'
import { markRequested, toLocalKeyring, toSharedKeyring } from './keyring-changes.ts'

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

/** This server's keyring and the secrets that derive from it. Every change is on disk before it is used. */
export class ClusterKeyStore {
  private readonly files: KeyFiles
  secrets: ClusterSecrets
  keyring: Keyring

  /** Generates the first key if there is none. Throws if secrets.json is corrupt. */
  constructor(files: KeyFiles) {
    this.files = files
    this.secrets = files.ensureSecrets()
    const stored = files.readKeyring(this.secrets.prefix)
    this.keyring = typeof stored === 'object' ? stored : createKeyring(this.secrets.firstKey)
    if (stored !== 'corrupt') return
    // No data depends on the lost key, but former members know the first one, so it must not stay in use.
    files.quarantineKeyring()
    this.update(markRequested(this.keyring))
  }

  update(keyring: Keyring): void {
    const secrets = deriveSecrets(this.secrets.firstKey, keyring)
    // The keyring is written last, so that a failure of either write repeats the whole step.
    if (secrets.key !== this.secrets.key) this.files.writeServiceSecrets(secrets)
    this.files.writeKeyring(secrets.prefix, keyring)
    this.secrets = secrets
    this.keyring = keyring
  }

  /** Replaces all keys with those of the cluster that this server joins. */
  join({ key, keyring }: SharedKeys): void {
    this.replace(key)
    this.update(toLocalKeyring(keyring, this.keyring))
  }

  /** Replaces all keys with this first key. */
  replace(firstKey: string): void {
    this.files.writeFirstKey(firstKey)
    this.secrets = deriveSecrets(firstKey)
    this.keyring = createKeyring(firstKey)
  }

  /** Returns the keys for another member. */
  share(): SharedKeys {
    return { key: this.secrets.firstKey, keyring: toSharedKeyring(this.keyring) }
  }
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
