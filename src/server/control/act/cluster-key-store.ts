import { createKeyring, type Keyring, readKeyring, writeKeyring } from '../../../config/keyring.ts'
import {
  type ClusterSecrets,
  deriveSecrets,
  ensureSecrets,
  generateSecrets,
  writeSecrets,
  writeServiceSecrets,
} from '../../../config/secrets.ts'
import { ApiError, apiErrors } from '../../../model/messages/errors.ts'
import type { SharedKeys } from '../../../model/protocol/peer.ts'
import { PROTOCOL_VERSIONS } from '../../../model/protocol/version.ts'
import { quarantineFile } from '../../../platform/files.ts'
import type { InstallPaths } from '../../../platform/paths.ts'
import { markRequested, toLocalKeyring, toSharedKeyring } from './keyring-changes.ts'

/** This server's keyring and the secrets that derive from it. Every change is on disk before it is used. */
export class ClusterKeyStore {
  private readonly paths: InstallPaths
  secrets: ClusterSecrets
  keyring: Keyring

  /** Generates the first key if there is none. Throws if secrets.json is corrupt. */
  constructor(paths: InstallPaths, warn: (message: string) => void) {
    this.paths = paths
    this.secrets = ensureSecrets(paths, warn)
    const stored = readKeyring(paths, this.secrets.prefix)
    this.keyring = typeof stored === 'object' ? stored : createKeyring(this.secrets.firstKey)
    if (stored !== 'corrupt') return
    // No data depends on the lost key, but former members know the first one, so it must not stay in use.
    warn(
      `${paths.keyring} was corrupt and was moved to ${quarantineFile(paths.keyring)}; the cluster key will be fetched from another server, or else rotated`,
    )
    this.update(markRequested(this.keyring))
  }

  update(keyring: Keyring): void {
    const secrets = deriveSecrets(this.secrets.firstKey, keyring)
    // The keyring is written last, so that a failure of either write repeats the whole step.
    if (secrets.key !== this.secrets.key) writeServiceSecrets(this.paths, secrets)
    writeKeyring(this.paths, secrets.prefix, keyring)
    this.secrets = secrets
    this.keyring = keyring
  }

  /** Replaces all keys with those of the cluster that this server joins. */
  join({ key, keyring }: SharedKeys): void {
    writeSecrets(this.paths, key)
    this.reset(deriveSecrets(key))
    if (keyring) this.update(toLocalKeyring(keyring, this.keyring))
  }

  /** Replaces all keys with a new first key, when this server leaves its cluster. */
  regenerate(): void {
    this.reset(generateSecrets(this.paths))
  }

  /** Returns the keys for another member. Throws ApiError if its release could not log in with them. */
  share(server: string, protocol: number): SharedKeys {
    const { active, next } = this.keyring
    if (protocol < PROTOCOL_VERSIONS.accessControl && (next ?? active).serial > 0)
      throw new ApiError(apiErrors.create('key-needs-upgrade', { server }))
    return { key: this.secrets.firstKey, keyring: toSharedKeyring(this.keyring) }
  }

  private reset(secrets: ClusterSecrets): void {
    this.secrets = secrets
    this.keyring = createKeyring(secrets.firstKey)
  }
}
