import { createHash, randomBytes } from 'node:crypto'
import { API_TOKEN_PATTERN } from '../../base/text/net/api-token.ts'
import { type ApiToken, apiTokenSetting, isRestrictedToken } from '../../settings/api-tokens/schema.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import { readNamedRecord } from './read.ts'

export const generateApiToken = () => `netq_${randomBytes(32).toString('base64url')}`
export const generateEnrollmentToken = () => `enrol_${randomBytes(32).toString('base64url')}`

/** The servers store only this digest. A random 256-bit token needs neither a salt nor a slow hash. */
export const hashApiToken = (token: string) => createHash('sha256').update(token).digest('hex')

/**
 * Returns the hash field of a new token. Release 0.1.0 would ignore a scope or an expiry, so a restricted
 * token is stored where that release does not find it.
 */
export const toApiTokenField = (text: string, token: ApiToken): string =>
  isRestrictedToken(token) ? hashRestrictedToken(text) : hashApiToken(text)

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
  // A master of release 0.1.0 drops the restrictions from a record that it stores.
  return restricted && isRestrictedToken(restricted) ? restricted : unrestricted
}
