/**
 * Encrypts one value with AES-256-GCM. The nonce is a keyed hash of the value, as in SIV, so equal values
 * have equal text: Redis functions compare secrets, and an unchanged one must not look changed.
 */

import { createCipheriv, createDecipheriv, createHmac } from 'node:crypto'

export const ENCRYPTED_PREFIX = 'netq-encrypted-1:'

const ALGORITHM = 'aes-256-gcm'
const NONCE_BYTES = 12
const TAG_BYTES = 16
/** Hides the length of a password. */
const PADDING_BYTES = 64

const deriveKey = (key: string, purpose: string) => createHmac('sha256', key).update(purpose).digest()

export const isEncrypted = (value: unknown): value is string =>
  typeof value === 'string' && value.startsWith(ENCRYPTED_PREFIX)

export function encryptValue(key: string, value: unknown): string {
  const json = Buffer.from(JSON.stringify(value))
  const padded = Buffer.alloc(Math.ceil(json.length / PADDING_BYTES) * PADDING_BYTES, ' ')
  json.copy(padded)
  const nonce = createHmac('sha256', deriveKey(key, 'nonce')).update(padded).digest().subarray(0, NONCE_BYTES)
  const cipher = createCipheriv(ALGORITHM, deriveKey(key, 'cipher'), nonce)
  const body = Buffer.concat([cipher.update(padded), cipher.final()])
  return ENCRYPTED_PREFIX + Buffer.concat([nonce, cipher.getAuthTag(), body]).toString('base64url')
}

/** Returns undefined if the text is corrupt, or was encrypted with another key. */
export function decryptValue(key: string, text: string): unknown {
  const bytes = Buffer.from(text.slice(ENCRYPTED_PREFIX.length), 'base64url')
  const bodyOffset = NONCE_BYTES + TAG_BYTES
  try {
    const nonce = bytes.subarray(0, NONCE_BYTES)
    const decipher = createDecipheriv(ALGORITHM, deriveKey(key, 'cipher'), nonce, {
      authTagLength: TAG_BYTES,
    })
    decipher.setAuthTag(bytes.subarray(NONCE_BYTES, bodyOffset))
    return JSON.parse(
      Buffer.concat([decipher.update(bytes.subarray(bodyOffset)), decipher.final()]).toString(),
    )
  } catch {
    return undefined
  }
}
