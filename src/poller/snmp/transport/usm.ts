/** SNMPv3 users and keys (RFC 3414). */

import { createHash, createHmac, createSecretKey, type KeyObject } from 'node:crypto'
import snmp, { type User } from 'net-snmp'
import type { SnmpLogin } from '../../../settings/devices/credential.ts'
import { SECURITY } from './envelope.ts'

export type UsmLogin = Extract<SnmpLogin, { type: 'snmp-v3' }>

const PRIVACY_PROTOCOLS = { aes: 'aes', aes256: 'aes256b', aes256c: 'aes256r' } as const
const STRETCHED_PASSPHRASE_BYTES = 1024 * 1024
/** A device needs two. */
const MAX_CACHED_KEYS = 30_000

/** Returns the SECURITY bits that the login's messages have. */
export function getSecurity(login: SnmpLogin): number {
  if (login.type !== 'snmp-v3' || !login.auth) return 0
  return SECURITY.auth | (login.privacy ? SECURITY.privacy : 0)
}

export function toLibraryUser({ user: name, auth, privacy }: UsmLogin): User {
  if (!auth) return { name, level: snmp.SecurityLevel.noAuthNoPriv }
  const user = { name, authProtocol: snmp.AuthProtocols[auth.protocol], authKey: auth.passphrase }
  if (!privacy) return { ...user, level: snmp.SecurityLevel.authNoPriv }
  const privProtocol = snmp.PrivProtocols[PRIVACY_PROTOCOLS[privacy.protocol]]
  return { ...user, level: snmp.SecurityLevel.authPriv, privProtocol, privKey: privacy.passphrase }
}

const masterKeys = new Map<string, Buffer>()
/** Separate, so that a flood of engine IDs cannot displace the expensive keys. */
const localKeys = new Map<string, KeyObject>()

function recall<Key>(keys: Map<string, Key>, name: string, derive: () => Key): Key {
  let key = keys.get(name)
  if (!key) {
    if (keys.size >= MAX_CACHED_KEYS) keys.clear()
    key = derive()
    keys.set(name, key)
  }
  return key
}

const { Authentication, Encryption } = snmp

// The library hashes a megabyte for each engine ID and keeps the result forever. The sender of a trap chooses
// that ID. Only the passphrase needs the long hash.
Authentication.passwordToKey = (protocol, passphrase, engineId) => {
  const hash = Authentication.algorithms[protocol]!.CRYPTO_ALGORITHM
  const key = recall(masterKeys, `${hash} ${Buffer.from(passphrase).toString('hex')}`, () =>
    createHash(hash).update(Buffer.alloc(STRETCHED_PASSPHRASE_BYTES, passphrase)).digest(),
  )
  return createHash(hash).update(key).update(engineId).update(key).digest()
}

// The library passes keys as buffers, which Node takes longer to accept than to encrypt a message.
Authentication.calculateDigest = (message, protocol, passphrase, engineId) => {
  const { CRYPTO_ALGORITHM: hash, AUTHENTICATION_CODE_LENGTH: bytes } = Authentication.algorithms[protocol]!
  const key = recall(localKeys, `auth ${protocol} ${engineId.toString('hex')} ${passphrase}`, () =>
    createSecretKey(Authentication.passwordToKey(protocol, passphrase, engineId)),
  )
  return createHmac(hash, key).update(message).digest().subarray(0, bytes)
}
for (const name of Object.values(PRIVACY_PROTOCOLS)) {
  const cipher = Encryption.algorithms[snmp.PrivProtocols[name]]!
  const localize = cipher.localizationAlgorithm
  cipher.localizationAlgorithm = (algorithm, protocol, passphrase, engineId) =>
    recall(localKeys, `${name} ${protocol} ${engineId.toString('hex')} ${passphrase}`, () =>
      createSecretKey(localize(algorithm, protocol, passphrase, engineId) as Buffer),
    )
}

let lastTurn: Promise<void> = Promise.resolve()

/** Resolves for one caller per turn of the event loop, so that many new keys do not block it. */
export function waitForKeyTurn(): Promise<void> {
  lastTurn = lastTurn.then(() => new Promise((resolve) => setImmediate(resolve)))
  return lastTurn
}
