import { createHash, randomBytes } from 'node:crypto'
import { API_TOKEN_PATTERN } from '../../base/text/net/api-token.ts'
import { type ApiToken, apiTokenSetting, isRestrictedToken } from '../../settings/api-tokens/schema.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import { readNamedRecord } from './read.ts'

export const generateApiToken = () => `netq_${randomBytes(32).toString('base64url')}`
export const generateEnrollmentToken = () => `enrol_${randomBytes(32).toString('base64url')}`

/** The servers store only this digest. A random 256-bit token needs neither a salt nor a slow hash. */
export const hashApiToken = (token: string) => createHash('sha256').update(token).digest('hex')

/** Releases 0.2.0 to 0.5.0 stored a token with a scope or an expiry here. A digest cannot be migrated. */
const hashRestrictedToken = (text: string) => hashApiToken(`restricted ${text}`)

/** A Redis function verifies enrollment tokens, and SHA-1 is the only hash available to it. */
export const hashEnrollmentToken = (token: string) => createHash('sha1').update(token).digest('hex')

/** Looks up a token in the local replica. Resolves to undefined if it is invalid or was deleted. */
export async function readApiToken(store: StoreHandle, token: string): Promise<ApiToken | undefined> {
  // The lookup is by digest, so its timing reveals nothing about the token.
  if (!API_TOKEN_PATTERN.test(token)) return undefined
  const [unrestricted, restricted] = await Promise.all([
    readNamedRecord(store, apiTokenSetting, hashApiToken(token)),
    readNamedRecord(store, apiTokenSetting, hashRestrictedToken(token)),
  ])
  // A master of release 0.1.0 stored such a token without its restrictions, which must not grant everything.
  return restricted && isRestrictedToken(restricted) ? restricted : unrestricted
}
