/** The forms that ssh2 reads: OpenSSH's own, and the traditional PEM. */
export const PRIVATE_KEY_PATTERN = /^-----BEGIN (OPENSSH|RSA|EC|DSA) PRIVATE KEY-----\r?\n[\s\S]+\n-----END /

/** The magic word, the name of the cipher, and the first byte of the next length. A browser has no Buffer. */
const UNENCRYPTED_KEY_START = 'openssh-key-v1\0\0\0\0\x04none\0'

export function isEncryptedKey(key: string): boolean {
  const body = /^-----BEGIN OPENSSH PRIVATE KEY-----([^-]+)/.exec(key)?.[1]
  if (body === undefined) return key.includes('Proc-Type: 4,ENCRYPTED')
  return !body.replace(/\s/g, '').startsWith(btoa(UNENCRYPTED_KEY_START))
}
