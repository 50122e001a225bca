/** SNMPv3 users and keys (RFC 3414). */

import { createHash } from 'node:crypto'
import snmp, { type User } from 'net-snmp'
import type { Login } from '../../../model/devices/credential.ts'
import { SECURITY } from './envelope.ts'

export type UsmLogin = Extract<Login, { type: 'snmp-v3' }>

const PRIVACY_PROTOCOLS = { aes: 'aes', aes256: 'aes256b', aes256c: 'aes256r' } as const
const STRETCHED_PASSPHRASE_BYTES = 1024 * 1024
/** A device needs up to three. */
const MAX_CACHED_KEYS = 30_000

/** Returns the SECURITY bits that the login's messages have. */
export function getSecurity(login: Login): number {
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
const localKeys = new Map<string, Buffer>()

function recall(keys: Map<string, Buffer>, name: string, derive: () => Buffer): Buffer {
  let key = keys.get(name)
  if (!key) {
    if (keys.size >= MAX_CACHED_KEYS) keys.clear()
    key = derive()
    keys.set(name, key)
  }
  return key
}

function localizeKey(protocol: number, passphrase: string | Buffer, engineId: Buffer): Buffer {
  const hash = snmp.Authentication.algorithms[protocol]!.CRYPTO_ALGORITHM
  const name =
    typeof passphrase === 'string' ? `${hash} ${passphrase}` : `${hash}:${passphrase.toString('hex')}`
  return recall(localKeys, `${engineId.toString('hex')} ${name}`, () => {
    const key = recall(masterKeys, name, () =>
      createHash(hash).update(Buffer.alloc(STRETCHED_PASSPHRASE_BYTES, passphrase)).digest(),
    )
    return createHash(hash).update(key).update(engineId).update(key).digest()
  })
}

// The library hashes a megabyte for each engine ID and keeps the result forever. The sender of a trap chooses
// that ID. Only the passphrase needs the long hash.
snmp.Authentication.passwordToKey = localizeKey

let lastTurn: Promise<void> = Promise.resolve()

/** Resolves for one caller per turn of the event loop, so that many new keys do not block it. */
export function waitForKeyTurn(): Promise<void> {
  lastTurn = lastTurn.then(() => new Promise((resolve) => setImmediate(resolve)))
  return lastTurn
}
