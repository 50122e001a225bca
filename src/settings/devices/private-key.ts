/** The forms that ssh2 reads: OpenSSH's own, and the traditional PEM. */
export const PRIVATE_KEY_PATTERN = /^-----BEGIN (OPENSSH|RSA|EC|DSA) PRIVATE KEY-----\r?\n[\s\S]+\n-----END /

export function isEncryptedKey(key: string): boolean {
  const body = /^-----BEGIN OPENSSH PRIVATE KEY-----([^-]+)/.exec(key)?.[1]
  if (body === undefined) return key.includes('Proc-Type: 4,ENCRYPTED')
  // The name of the cipher follows the magic word.
  return !Buffer.from(body, 'base64').toString('latin1').startsWith('openssh-key-v1\0\0\0\0\x04none')
}
