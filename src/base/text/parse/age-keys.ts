const BECH32_ALPHABET = 'qpzry9x8gf2tvdw0s3jn54khce6mua7l'
const BECH32_GENERATORS = [0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3]
/** The prefix `age`, as BIP 173 expands it for the checksum. */
const EXPANDED_PREFIX = [3, 3, 3, 0, 1, 7, 5]

/** Checks the form and the checksum of an X25519 public key of age, so that a typing error is noticed. */
export function isAgeRecipient(text: string): boolean {
  // The last data character holds one bit of the key, and four bits of padding.
  if (!/^age1[02-9ac-hj-np-z]{51}[qs][02-9ac-hj-np-z]{6}$/.test(text)) return false
  let checksum = 1
  for (const value of [...EXPANDED_PREFIX, ...[...text.slice(4)].map((c) => BECH32_ALPHABET.indexOf(c))]) {
    const top = checksum >> 25
    checksum = ((checksum & 0x1ffffff) << 5) ^ value
    for (const [bit, generator] of BECH32_GENERATORS.entries()) if ((top >> bit) & 1) checksum ^= generator
  }
  return checksum === 1
}

/** Recognizes an age or PEM private key, which must not be repeated in a message or a log. */
export const containsPrivateKey = (text: string): boolean =>
  /AGE-SECRET-KEY-|netq-secrets-key-[0-9a-f]{16}|PRIVATE KEY-----/i.test(text)
