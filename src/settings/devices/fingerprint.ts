import { FINGERPRINT_PATTERN } from '../../base/text/net/fingerprint.ts'
import { type DriverName, getTransport } from './drivers.ts'

/** As `ssh-keygen -l` prints it. */
const HOST_KEY_PATTERN = /^SHA256:[A-Za-z0-9+/]{43}$/

export const isDeviceFingerprint = (text: string): boolean =>
  HOST_KEY_PATTERN.test(text) || FINGERPRINT_PATTERN.test(text)

/** Returns the stored form of a typed fingerprint, or a lowercase clause that does not quote it. */
export function parseDeviceFingerprint(
  driver: DriverName,
  typed: string,
): { readonly fingerprint: string } | { readonly problem: string } {
  const { identity } = getTransport(driver)
  if (!identity) return { problem: `a device with the driver ${driver} has no fingerprint` }
  if (identity === 'host key') {
    const fingerprint = typed.replace(/^(sha256:)?/i, 'SHA256:').replace(/=$/, '')
    return HOST_KEY_PATTERN.test(fingerprint)
      ? { fingerprint }
      : {
          problem: 'the fingerprint of a host key is SHA256: and 43 characters, as `ssh-keygen -l` prints it',
        }
  }
  const fingerprint = typed
    .replaceAll(':', '')
    .toUpperCase()
    .replace(/..(?=.)/g, '$&:')
  return FINGERPRINT_PATTERN.test(fingerprint)
    ? { fingerprint }
    : { problem: 'the fingerprint of a certificate is its SHA-256: 32 pairs of hexadecimal digits' }
}
