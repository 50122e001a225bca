/** Operators compare the first 64 bits of the digest of an agent's secret. */
const FINGERPRINT_DIGITS = 16

/** Formats the hex SHA-1 of an agent's secret, or a prefix of it, as `3F0A-915C-D277-08EE`. */
export function formatAgentFingerprint(digest: string): string {
  return digest
    .slice(0, FINGERPRINT_DIGITS)
    .toUpperCase()
    .replace(/.{4}(?=.)/g, '$&-')
}

/** Converts a typed agent fingerprint to its stored form. Returns undefined if it is invalid. */
export function parseAgentFingerprint(text: string): string | undefined {
  const digits = text.replaceAll('-', '').toLowerCase()
  return new RegExp(`^[0-9a-f]{${FINGERPRINT_DIGITS}}$`).test(digits) ? digits : undefined
}

/** A complete certificate fingerprint: its SHA-256 as 32 hex pairs, `AB:CD:...`. */
export const FINGERPRINT_PATTERN = /^[0-9A-F]{2}(:[0-9A-F]{2}){31}$/

/** At least 64 bits identify a certificate, so forging one with the same prefix takes 2^64 attempts. */
const MIN_PREFIX_BYTES = 8

/** Returns the shortest prefix that an operator may type to identify the certificate. */
export const shortenFingerprint = (fingerprint: string): string =>
  fingerprint.slice(0, 3 * MIN_PREFIX_BYTES - 1)

/** Normalizes a typed certificate fingerprint or prefix. Returns undefined if invalid or too short. */
export function parseFingerprintPrefix(text: string): string | undefined {
  const prefix = text.toUpperCase()
  const pairs = prefix.split(':')
  const hasValidLength = pairs.length >= MIN_PREFIX_BYTES && pairs.length <= 32
  return hasValidLength && pairs.every((pair) => /^[0-9A-F]{2}$/.test(pair)) ? prefix : undefined
}
