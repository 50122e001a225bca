import { createCipheriv, createDecipheriv, createHmac, randomBytes } from 'node:crypto'
import { SSO_LOGIN_TIMEOUT_MS } from '../../../protocol/access/login.ts'

const CIPHER = 'aes-256-gcm'
const IV_BYTES = 12
const TAG_BYTES = 16

/** A login that waits for the provider. Only the browser that started it keeps it, sealed in a cookie. */
export interface PendingSsoLogin {
  readonly state: string
  readonly nonce: string
  /** The PKCE code verifier. */
  readonly verifier: string
  readonly redirectUri: string
  /** The console's page to show afterward. */
  readonly returnTo: string
  /** In epoch milliseconds. */
  readonly until: number
}

export function createPendingLogin(redirectUri: string, returnTo: string, now: number): PendingSsoLogin {
  const generate = () => randomBytes(32).toString('base64url')
  const until = now + SSO_LOGIN_TIMEOUT_MS
  return { state: generate(), nonce: generate(), verifier: generate(), redirectUri, returnTo, until }
}

/** All servers derive the same key. It changes with the setting, so a code never goes to another provider. */
export const deriveSealKey = (clusterKey: string, revision: string): Buffer =>
  createHmac('sha256', clusterKey).update(`console sso login ${revision}`).digest()

export function sealLogin(login: PendingSsoLogin, key: Buffer): string {
  const iv = randomBytes(IV_BYTES)
  const cipher = createCipheriv(CIPHER, key, iv)
  const encrypted = [cipher.update(JSON.stringify(login)), cipher.final()]
  return Buffer.concat([iv, ...encrypted, cipher.getAuthTag()]).toString('base64url')
}

/** Returns undefined if the login has expired, or was not sealed with this key. */
export function unsealLogin(sealed: string, key: Buffer, now: number): PendingSsoLogin | undefined {
  const bytes = Buffer.from(sealed, 'base64url')
  try {
    const decipher = createDecipheriv(CIPHER, key, bytes.subarray(0, IV_BYTES), { authTagLength: TAG_BYTES })
    decipher.setAuthTag(bytes.subarray(-TAG_BYTES))
    const text = Buffer.concat([decipher.update(bytes.subarray(IV_BYTES, -TAG_BYTES)), decipher.final()])
    const login = JSON.parse(text.toString()) as PendingSsoLogin
    return now < login.until ? login : undefined
  } catch {
    return undefined
  }
}
