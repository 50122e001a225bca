import { createHmac, randomBytes } from 'node:crypto'
import { lstatSync } from 'node:fs'
import { readServiceAccount } from '../platform/accounts.ts'
import { formatServiceCommand } from '../platform/daemon/container.ts'
import {
  DamagedFileError,
  quarantineFile,
  quarantineIfDirectory,
  readFileIfExists,
  replaceFile,
  writeRecoveryCopy,
} from '../platform/files.ts'
import type { InstallPaths } from '../platform/paths.ts'
import { readVersionedFile } from '../platform/versioned-files.ts'
import { parseJsonObject } from '../text/parse/json.ts'
import { type Keyring, readKeyring, removeKeyring } from './keyring.ts'
import { repairSecretsKey, writeSecretsKey } from './secrets-key.ts'

/** The Redis and Sentinel passwords and the Redis key prefix of a cluster. */
export interface ClusterSecrets {
  /** The key in use, from which the passwords derive. */
  readonly key: string
  /** During a rotation, the other key whose passwords are accepted. */
  readonly alternateKey?: string
  /** The key with which the cluster was founded. The prefix derives from it, and so survives rotations. */
  readonly firstKey: string
  readonly prefix: string
  /** Encrypts the secrets in the store. It derives from the first key too, so no rotation changes it. */
  readonly secretsKey: string
  readonly reader: string
  readonly notifier: string
  readonly replica: string
  readonly sentinel: string
}

/** The secrets for unprivileged services. They cannot be used to join, replicate, monitor or administer. */
export type ServiceSecrets = Pick<ClusterSecrets, 'prefix' | 'reader' | 'notifier'>

/** Reports that a corrupt file is being rewritten. */
type Warn = (message: string) => void

export function deriveSecrets(firstKey: string, keyring?: Keyring): ClusterSecrets {
  const key = keyring?.active.key ?? firstKey
  const alternateKey = keyring?.next?.key ?? keyring?.previous
  const derive = (purpose: string, from = key) =>
    createHmac('sha256', from).update(purpose).digest('hex').slice(0, 40)
  return {
    key,
    ...(alternateKey === undefined ? {} : { alternateKey }),
    firstKey,
    prefix: `nq:${derive('prefix', firstKey).slice(0, 24)}:`,
    secretsKey: createHmac('sha256', firstKey).update('stored secrets').digest('hex'),
    reader: derive('reader'),
    notifier: derive('notifier'),
    replica: derive('replica'),
    sentinel: derive('sentinel'),
  }
}

/** Derives from a service secret, so that it rotates with the key and needs no place in their file. */
export const derivePollerPassword = ({ notifier }: ServiceSecrets): string =>
  createHmac('sha256', notifier).update('poller').digest('hex').slice(0, 40)

/** Reads this server's secrets, generating them on the first start. Throws if the file is corrupt. */
export function ensureSecrets(paths: InstallPaths, warn: Warn = () => {}): ClusterSecrets {
  const secrets = readSecrets(paths)
  if (!secrets) return generateSecrets(paths, warn)
  // After a crash between the two writes, the services' file is missing or outdated.
  const stored = parseServiceSecrets(readVersionedFile('service-secrets', paths.serviceSecrets))
  if (!stored || formatServiceSecrets(stored) !== formatServiceSecrets(secrets))
    writeServiceSecrets(paths, secrets, warn)
  repairSecretsKey(paths, secrets.secretsKey, warn)
  return secrets
}

/** Generates and stores new secrets, replacing any existing ones. */
export function generateSecrets(paths: InstallPaths, warn: Warn = () => {}): ClusterSecrets {
  const key = randomBytes(32).toString('hex')
  const secrets = deriveSecrets(key)
  // A server that has lost its secrets needs the previous key for its backups.
  repairSecretsKey(paths, secrets.secretsKey, warn)
  writeSecrets(paths, key, warn)
  return secrets
}

/** Returns undefined before the server's first start. Throws if the file is corrupt. */
export function readSecrets(paths: InstallPaths): ClusterSecrets | undefined {
  const text = readVersionedFile('secrets', paths.secrets, readFileIfExists)
  if (text === undefined) return undefined
  const key = parseKey(text)
  if (!key)
    throw new DamagedFileError(
      `${paths.secrets} is corrupt. It was left unchanged: copy it from another server of the cluster, or restore it from a backup of this server's files`,
    )
  const keyring = readKeyring(paths, deriveSecrets(key).prefix)
  return deriveSecrets(key, keyring === 'corrupt' ? undefined : keyring)
}

const KEY_PATTERN = /^[0-9a-f]{64}$/
const PASSWORD_PATTERN = /^[0-9a-f]{40}$/
const PREFIX_PATTERN = /^nq:[0-9a-f]{24}:$/

/** Returns a JSON field if it matches the pattern. Ignores other fields, which a later release may add. */
function parseField(text: string | undefined, name: string, pattern: RegExp): string | undefined {
  const value = parseJsonObject(text)?.[name]
  return typeof value === 'string' && pattern.test(value) ? value : undefined
}

const parseKey = (text: string | undefined) => parseField(text, 'key', KEY_PATTERN)

/**
 * Restores a corrupt secrets file from its recovery copy. Without the key, a standalone server cannot find
 * its stored data, and a cluster member has to rejoin.
 */
export function repairSecrets(paths: InstallPaths, warn: Warn): void {
  const { secrets, secretsCopy } = paths
  if (!lstatSync(secrets, { throwIfNoEntry: false })) return
  const primary = readVersionedFile('secrets', secrets)
  const copy = readVersionedFile('secrets', secretsCopy)
  if (parseKey(primary)) {
    if (primary !== copy) writeRecoveryCopy(secretsCopy, primary!)
  } else if (parseKey(copy)) {
    const quarantinePath = quarantineFile(secrets)
    replaceFile(secrets, copy!, 0o600)
    warn(
      `${secrets} was corrupt and has been restored from ${secretsCopy}; the corrupt file was moved to ${quarantinePath}`,
    )
  }
}

/** Writes a cluster's first key, readable only by root, and the files that derive from it. */
export function writeSecrets(paths: InstallPaths, key: string, warn?: Warn): void {
  // Write the copy first, so that it never holds the key of a previous cluster.
  const text = `{"key":"${key}"}\n`
  writeRecoveryCopy(paths.secretsCopy, text)
  replaceFile(paths.secrets, text, 0o600)
  removeKeyring(paths)
  const secrets = deriveSecrets(key)
  writeSecretsKey(paths, secrets.secretsKey)
  writeServiceSecrets(paths, secrets, warn)
}

function parseServiceSecrets(text: string | undefined): ServiceSecrets | undefined {
  const prefix = parseField(text, 'prefix', PREFIX_PATTERN)
  const reader = parseField(text, 'reader', PASSWORD_PATTERN)
  const notifier = parseField(text, 'notifier', PASSWORD_PATTERN)
  return prefix && reader && notifier ? { prefix, reader, notifier } : undefined
}

/** Returns undefined before the first start of cts-auth. Throws if the file is corrupt. */
export function readServiceSecrets(paths: InstallPaths): ServiceSecrets | undefined {
  const text = readVersionedFile('service-secrets', paths.serviceSecrets, readFileIfExists)
  if (text === undefined) return undefined
  const secrets = parseServiceSecrets(text)
  if (!secrets)
    throw new Error(
      `${paths.serviceSecrets} is corrupt; to regenerate it, run: ${formatServiceCommand('restart', 'cts-auth')}`,
    )
  return secrets
}

/** Like readServiceSecrets, but throws if cts-auth has not created the secrets yet. */
export function requireServiceSecrets(paths: InstallPaths): ServiceSecrets {
  const secrets = readServiceSecrets(paths)
  if (!secrets) throw new Error('this server is not initialized: cts-auth has not run yet')
  return secrets
}

export function writeServiceSecrets(
  paths: InstallPaths,
  secrets: ClusterSecrets,
  warn: Warn = () => {},
): void {
  const gid = readServiceAccount(paths)?.gid
  quarantineIfDirectory(paths.serviceSecrets, warn)
  const owner = gid === undefined ? undefined : { uid: 0, gid }
  replaceFile(paths.serviceSecrets, formatServiceSecrets(secrets), 0o640, owner)
}

const formatServiceSecrets = ({ prefix, reader, notifier }: ServiceSecrets) =>
  `${JSON.stringify({ prefix, reader, notifier })}\n`

/**
 * Reads the admin password of the local Redis and Sentinel; undefined if it is missing or corrupt. The
 * password is random, is not derived from the cluster key, and never leaves this server.
 */
export function readAdminPassword(paths: InstallPaths): string | undefined {
  return parseField(readVersionedFile('admin-password', paths.adminPassword), 'password', PASSWORD_PATTERN)
}

export function generateAdminPassword(paths: InstallPaths, warn: Warn = () => {}): string {
  const password = randomBytes(20).toString('hex')
  quarantineIfDirectory(paths.adminPassword, warn)
  replaceFile(paths.adminPassword, `{"password":"${password}"}\n`, 0o600)
  return password
}
