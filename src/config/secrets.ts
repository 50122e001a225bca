import { createHmac, randomBytes } from 'node:crypto'
import { lstatSync } from 'node:fs'
import { readServiceAccount } from '../platform/accounts.ts'
import {
  DamagedFileError,
  quarantineFile,
  quarantineIfDirectory,
  readFileIfExists,
  replaceFile,
  writeRecoveryCopy,
} from '../platform/files.ts'
import type { Paths } from '../platform/paths.ts'
import { parseJsonObject, readVersionedFile } from '../platform/versioned-files.ts'

/**
 * Everything secret that a cluster has, from one key: log-ins of the Redis and Sentinel users, and the key
 * prefix.
 */
export interface ClusterSecrets {
  readonly key: string
  readonly prefix: string
  readonly reader: string
  readonly notifier: string
  readonly replica: string
  readonly sentinel: string
  /** Of build f0105f5, where every server administered every other's Redis with it. */
  readonly legacyAdmin: string
}

/**
 * What the services of a server need: not what lets a server in, nor what replicates, watches or administers.
 */
export type ServiceSecrets = Pick<ClusterSecrets, 'prefix' | 'reader' | 'notifier'>

/** Is told what was damaged and is rewritten. */
type Warn = (message: string) => void

export function deriveSecrets(key: string): ClusterSecrets {
  const derive = (purpose: string) => createHmac('sha256', key).update(purpose).digest('hex').slice(0, 40)
  return {
    key,
    prefix: `nq:${derive('prefix').slice(0, 24)}:`,
    reader: derive('reader'),
    notifier: derive('notifier'),
    replica: derive('replica'),
    sentinel: derive('sentinel'),
    legacyAdmin: derive('admin'),
  }
}

/** The secrets of this server, made at its first start. Throws a sentence if the file is damaged. */
export function ensureSecrets(paths: Paths, warn: Warn = () => {}): ClusterSecrets {
  const secrets = readSecrets(paths)
  if (!secrets) return generateSecrets(paths, warn)
  // Build f0105f5 had none for the services; and it may have ended between the two files.
  const stored = parseServiceSecrets(readVersionedFile('service-secrets', paths.serviceSecrets))
  if (!stored || formatServiceSecrets(stored) !== formatServiceSecrets(secrets))
    writeServiceSecrets(paths, secrets, warn)
  return secrets
}

/** Other secrets than before, if there were some. */
export function generateSecrets(paths: Paths, warn?: Warn): ClusterSecrets {
  const key = randomBytes(32).toString('hex')
  writeSecrets(paths, key, warn)
  return deriveSecrets(key)
}

/** The secrets of this server; undefined before its first start. Throws a sentence if the file is damaged. */
export function readSecrets(paths: Paths): ClusterSecrets | undefined {
  const text = readVersionedFile('secrets', paths.secrets, readFileIfExists)
  if (text === undefined) return undefined
  const key = parseKey(text)
  if (!key)
    throw new DamagedFileError(
      `${paths.secrets} is corrupt. It was left unchanged: copy it from another server of the cluster, or restore it from a backup of this server's files`,
    )
  return deriveSecrets(key)
}

const KEY_PATTERN = /^[0-9a-f]{64}$/
const PASSWORD_PATTERN = /^[0-9a-f]{40}$/
const PREFIX_PATTERN = /^nq:[0-9a-f]{24}:$/

/** One field of a JSON file, if it has this form. Other fields are ignored: a later release may add some. */
function parseField(text: string | undefined, name: string, pattern: RegExp): string | undefined {
  const value = parseJsonObject(text)?.[name]
  return typeof value === 'string' && pattern.test(value) ? value : undefined
}

const parseKey = (text: string | undefined) => parseField(text, 'key', KEY_PATTERN)

/**
 * Mends a damaged file of secrets from its copy, if there is one: without the key nobody finds what a single
 * server has stored, and a member joins its cluster again.
 */
export function repairSecrets(paths: Paths, warn: Warn): void {
  const { secrets, secretsCopy } = paths
  if (!lstatSync(secrets, { throwIfNoEntry: false })) return
  const [primary, copy] = [secrets, secretsCopy].map((path) => readVersionedFile('secrets', path))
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

/** The key is for root alone; what the services need of it is for them, too. */
export function writeSecrets(paths: Paths, key: string, warn?: Warn): void {
  // The copy first, so that it is never that of another cluster.
  const text = `{"key":"${key}"}\n`
  writeRecoveryCopy(paths.secretsCopy, text)
  replaceFile(paths.secrets, text, 0o600)
  writeServiceSecrets(paths, deriveSecrets(key), warn)
}

function parseServiceSecrets(text: string | undefined): ServiceSecrets | undefined {
  const prefix = parseField(text, 'prefix', PREFIX_PATTERN)
  const [reader, notifier] = [
    parseField(text, 'reader', PASSWORD_PATTERN),
    parseField(text, 'notifier', PASSWORD_PATTERN),
  ]
  return prefix && reader && notifier ? { prefix, reader, notifier } : undefined
}

/**
 * What the services of this server need; undefined before the first start of cts-auth. Throws a sentence if
 * it is damaged.
 */
export function readServiceSecrets(paths: Paths): ServiceSecrets | undefined {
  const text = readVersionedFile('service-secrets', paths.serviceSecrets, readFileIfExists)
  if (text === undefined) return undefined
  const secrets = parseServiceSecrets(text)
  if (!secrets)
    throw new Error(`${paths.serviceSecrets} is corrupt; to regenerate it, run: systemctl restart cts-auth`)
  return secrets
}

/** The same of a server that has to have them: throws a sentence where cts-auth has not made them yet. */
export function requireServiceSecrets(paths: Paths): ServiceSecrets {
  const secrets = readServiceSecrets(paths)
  if (!secrets) throw new Error('this server is not set up yet: cts-auth has not run on it')
  return secrets
}

function writeServiceSecrets(paths: Paths, secrets: ClusterSecrets, warn: Warn = () => {}): void {
  const gid = readServiceAccount(paths)?.gid
  quarantineIfDirectory(paths.serviceSecrets, warn)
  replaceFile(
    paths.serviceSecrets,
    formatServiceSecrets(secrets),
    0o640,
    gid === undefined ? undefined : { uid: 0, gid },
  )
}

const formatServiceSecrets = ({ prefix, reader, notifier }: ServiceSecrets) =>
  `${JSON.stringify({ prefix, reader, notifier })}\n`

/**
 * The password of the administrator of this server's Redis and Sentinel; undefined if there is none (any
 * more). It is made by chance, by this server and for it alone: it follows from nothing that another server
 * knows, and never leaves it.
 */
export function readAdminPassword(paths: Paths): string | undefined {
  return parseField(readVersionedFile('admin-password', paths.adminPassword), 'password', PASSWORD_PATTERN)
}

export function generateAdminPassword(paths: Paths, warn: Warn = () => {}): string {
  const password = randomBytes(20).toString('hex')
  quarantineIfDirectory(paths.adminPassword, warn)
  replaceFile(paths.adminPassword, `{"password":"${password}"}\n`, 0o600)
  return password
}
