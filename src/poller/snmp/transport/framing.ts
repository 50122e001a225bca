/** The library lets a value with a wrong length run into the next ones, and would return those as data. */

import snmp from 'net-snmp'

const CONSTRUCTED = 0x20
/** A message, a scoped PDU, a PDU, a list and a variable binding. */
const MAX_DEPTH = 5

const TAGS = { octetString: 0x04, null: 0x05, ipAddress: 0x40 } as const
/** The messages whose tags were changed, as they were signed. */
const originals = new WeakMap<Buffer, Buffer>()

/**
 * Returns true if each part of the first BER element lies within its parent. Padding may follow it. The
 * library would reject the whole message for an IpAddress that is not four bytes, so that gets another tag.
 */
export function isWellFramed(bytes: Buffer): boolean {
  return findEnd(bytes, 0, bytes.length, 0) > 0
}

/** Returns the end of the element at `start`, or -1. */
function findEnd(bytes: Buffer, start: number, limit: number, depth: number): number {
  let at = start + 2
  let length = bytes[start + 1] ?? 0
  if (length > 0x7f) {
    const contents = at + (length & 0x7f)
    for (length = 0; at < contents; at++) length = length * 256 + (bytes[at] ?? 0)
  }
  const end = at + length
  if (end > limit) return -1
  if (bytes[start] === TAGS.ipAddress && length !== 4) {
    if (!originals.has(bytes)) originals.set(bytes, Buffer.from(bytes))
    bytes[start] = end === start + 2 ? TAGS.null : TAGS.octetString
  }
  if (!(bytes[start]! & CONSTRUCTED)) return end
  if (depth === MAX_DEPTH) return -1
  while (at >= 0 && at < end) at = findEnd(bytes, at, end, depth + 1)
  return at
}

// Only the library sees the plain text of an encrypted PDU.
const { decryptPdu } = snmp.Encryption
snmp.Encryption.decryptPdu = (...args) => {
  const plain = decryptPdu(...args)
  if (!isWellFramed(plain)) throw new Error('malformed PDU')
  return plain
}

const { isAuthentic } = snmp.Authentication
snmp.Authentication.isAuthentic = (message, ...args) => {
  // The message is decoded by now, and its digest is a view of it.
  originals.get(message)?.copy(message)
  return isAuthentic(message, ...args)
}
