/** Operators compare the first 64 bits of the digest of an agent's secret. */
const FINGERPRINT_DIGITS = 16

/** Formats the hex SHA-1 of an agent's secret, or a prefix of it, as `3F0A-915C-D277-08EE`. */
export function formatAgentFingerprint(digest: string): string {
  return digest
    .slice(0, FINGERPRINT_DIGITS)
    .toUpperCase()
    .replace(/.{4}(?=.)/g, '$&-')
}

/**
 * Converts a typed agent fingerprint to the form that the store compares. Returns undefined if it is invalid.
 */
export function parseAgentFingerprint(text: string): string | undefined {
  const digits = text.replaceAll('-', '').toLowerCase()
  return new RegExp(`^[0-9a-f]{${FINGERPRINT_DIGITS}}$`).test(digits) ? digits : undefined
}
