/** Encrypts and decrypts the secrets within stored settings. `hash` names a control hash. */

import type { SecretOwner } from '../../protocol/messages/lost-secrets.ts'
import { LOST_SECRET } from '../../settings/framework/lost-secret.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import type { ControlHashes } from '../migrations/migration.ts'
import { decryptValue, ENCRYPTED_PREFIX, encryptValue, isEncrypted } from './cipher.ts'
import { mapSecrets, SECRET_HASHES } from './fields.ts'

/** Returns the secrets key. It is called only if there is something to decrypt, and may throw. */
export type KeyReader = () => string

/** A store whose secrets the caller may read. */
export interface SecretStoreHandle extends StoreHandle {
  readonly readKey: KeyReader
}

/** A store of format 1 has its secrets in clear text. */
function decryptSecret(keys: readonly string[], secret: unknown): unknown {
  if (!isEncrypted(secret)) return secret
  return keys.map((key) => decryptValue(key, secret)).find((value) => value !== undefined) ?? LOST_SECRET
}

export const encryptText = (key: string, hash: string, text: string): string =>
  mapSecrets(hash, text, (secret) => encryptValue(key, secret))

/** A secret that the key does not open becomes LOST_SECRET, so that it affects only its own object. */
export function decryptText(readKey: KeyReader, hash: string, text: string): string {
  if (!text.includes(ENCRYPTED_PREFIX)) return text
  const keys = [readKey()]
  return mapSecrets(hash, text, (secret) => decryptSecret(keys, secret))
}

export const decryptRecord = <T extends object>(readKey: KeyReader, hash: string, record: T): T =>
  JSON.parse(decryptText(readKey, hash, JSON.stringify(record))) as T

function mapTexts(hashes: ControlHashes, convert: (hash: string, text: string) => string): ControlHashes {
  const converted = SECRET_HASHES.filter((hash) => hash in hashes).map((hash) => [
    hash,
    Object.fromEntries(Object.entries(hashes[hash]!).map(([field, text]) => [field, convert(hash, text)])),
  ])
  return { ...hashes, ...Object.fromEntries(converted) }
}

export const decryptHashes = (readKey: KeyReader, hashes: ControlHashes): ControlHashes =>
  mapTexts(hashes, (hash, text) => decryptText(readKey, hash, text))

/** Encrypts all secrets with `key`, whether they are in clear text or encrypted with one of `oldKeys`. */
export const reencryptHashes = (
  key: string,
  oldKeys: readonly string[],
  hashes: ControlHashes,
): ControlHashes =>
  mapTexts(hashes, (hash, text) =>
    mapSecrets(hash, text, (secret) => encryptValue(key, decryptSecret([key, ...oldKeys], secret))),
  )

/** Lists the objects that have a secret for which `matches` is true, as that secret is stored. */
function listOwners(hashes: ControlHashes, matches: (secret: unknown) => boolean): SecretOwner[] {
  const owners = new Map<string, SecretOwner>()
  mapTexts(hashes, (hash, text) =>
    mapSecrets(hash, text, (secret, owner) => {
      if (matches(secret)) owners.set(`${owner.kind} ${owner.name}`, owner)
      return secret
    }),
  )
  return [...owners.values()]
}

/** Lists the objects whose secret an operator has to enter again. */
export const listLostSecrets = (key: string, hashes: ControlHashes): SecretOwner[] =>
  listOwners(hashes, (secret) => decryptSecret([key], secret) === LOST_SECRET)

/** True if there are encrypted secrets, and the key opens none of them. */
export function isWrongKey(key: string, hashes: ControlHashes): boolean {
  const opened = listOwners(
    hashes,
    (secret) => isEncrypted(secret) && decryptValue(key, secret) !== undefined,
  )
  return opened.length === 0 && listOwners(hashes, isEncrypted).length > 0
}
