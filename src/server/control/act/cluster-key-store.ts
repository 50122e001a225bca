import { createKeyring, type Keyring } from '../../../config/keyring.ts'
import { type ClusterSecrets, deriveSecrets } from '../../../config/secrets.ts'
import { ApiError, apiErrors } from '../../../contracts/messages/errors.ts'
import type { SharedKeys } from '../../../contracts/protocol/peer.ts'
import { PROTOCOL_VERSIONS } from '../../../contracts/protocol/version.ts'
import type { KeyFiles } from './key-files.ts'
import { markRequested, toLocalKeyring, toSharedKeyring } from './keyring-changes.ts'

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
    if (keyring) this.update(toLocalKeyring(keyring, this.keyring))
  }

  /** Replaces all keys with this first key. */
  replace(firstKey: string): void {
    this.files.writeFirstKey(firstKey)
    this.secrets = deriveSecrets(firstKey)
    this.keyring = createKeyring(firstKey)
  }

  /** Returns the keys for another member. Throws ApiError if its release could not log in with them. */
  share(server: string, protocol: number): SharedKeys {
    const { active, next } = this.keyring
    if (protocol < PROTOCOL_VERSIONS.accessControl && (next ?? active).serial > 0)
      throw new ApiError(apiErrors.create('key-needs-upgrade', { server }))
    return { key: this.secrets.firstKey, keyring: toSharedKeyring(this.keyring) }
  }
}
