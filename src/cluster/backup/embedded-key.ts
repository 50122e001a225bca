/**
 * An encrypted backup carries the secrets key as the comment of an empty gzip member (RFC 1952) before its
 * data. Every gzip reader skips that, so the key is never unpacked, and cannot enter a store.
 */

import { formatSecretsKey, parseSecretsKey } from '../../base/config/secrets-key.ts'

/** The magic number, deflate, the flag FCOMMENT, no time, and Unix. */
const MEMBER_HEADER = Buffer.from([0x1f, 0x8b, 8, 0x10, 0, 0, 0, 0, 0, 3])
/** The end of the comment, an empty final block, and the checksum and size of no data. */
const MEMBER_TRAILER = Buffer.from([0, 3, 0, 0, 0, 0, 0, 0, 0, 0, 0])

export const buildKeyMember = (key: string): Buffer =>
  Buffer.concat([MEMBER_HEADER, Buffer.from(formatSecretsKey(key)), MEMBER_TRAILER])

/** @param start the first chunk of a backup's gzip data */
export function findEmbeddedKey(start: Buffer): string | undefined {
  const offset = MEMBER_HEADER.length
  if (!start.subarray(0, offset).equals(MEMBER_HEADER)) return undefined
  return parseSecretsKey(start.toString('latin1', offset, start.indexOf(0, offset)))
}
