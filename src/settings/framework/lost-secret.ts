/**
 * Stands for a secret that cannot be decrypted, as after a restore without its key. It passes as a URL and as
 * a password, so the rest of its setting stays valid and editable.
 */
export const LOST_SECRET = 'https://secret-lost.invalid'

/** True if the value, or any field within it, is a lost secret. */
export const hasLostSecret = (value: unknown): boolean =>
  value === LOST_SECRET ||
  (typeof value === 'object' && value !== null && Object.values(value).some(hasLostSecret))
