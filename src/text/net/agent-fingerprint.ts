/** As much of the digest of an agent's secret as people compare: 16 digits, 64 bits. */
const FINGERPRINT_DIGITS = 16

/** `3F0A-915C-D277-08EE`, of the SHA-1 of the secret in hex, or of its beginning. */
export function formatAgentFingerprint(digest: string): string {
  return digest
    .slice(0, FINGERPRINT_DIGITS)
    .toUpperCase()
    .replace(/.{4}(?=.)/g, '$&-')
}

/** What was typed as one, as the store compares it; undefined if it is none. */
export function parseAgentFingerprint(text: string): string | undefined {
  const digits = text.replaceAll('-', '').toLowerCase()
  return new RegExp(`^[0-9a-f]{${FINGERPRINT_DIGITS}}$`).test(digits) ? digits : undefined
}
