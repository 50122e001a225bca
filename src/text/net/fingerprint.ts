/**
 * Certificates as operators compare them: the SHA-256 of one as 32 pairs of hexadecimal digits, AB:CD:...
 */

/** A whole one. */
export const FINGERPRINT_PATTERN = /^[0-9A-F]{2}(:[0-9A-F]{2}){31}$/

/**
 * How many pairs name a certificate at least: 64 bits. Whoever wants another certificate that begins so has
 * to make 2^64 of them.
 */
const MIN_PREFIX_BYTES = 8

/** What is typed to name this one. */
export const shortenFingerprint = (fingerprint: string): string =>
  fingerprint.slice(0, 3 * MIN_PREFIX_BYTES - 1)

/** A word that may name one, as it is compared; undefined if it is none, or too short. */
export function parseFingerprintPrefix(text: string): string | undefined {
  const prefix = text.toUpperCase()
  const pairs = prefix.split(':')
  const hasValidLength = pairs.length >= MIN_PREFIX_BYTES && pairs.length <= 32
  return hasValidLength && pairs.every((pair) => /^[0-9A-F]{2}$/.test(pair)) ? prefix : undefined
}
