import { createHash, randomBytes } from 'node:crypto'
import { type ApiToken, apiTokenSetting } from '../../model/settings/api-token.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import { readNamedRecord } from './read.ts'

const API_TOKEN_PATTERN = /^netq_[\w-]{43}$/

export const generateApiToken = () => `netq_${randomBytes(32).toString('base64url')}`
export const generateEnrollmentToken = () => `enrol_${randomBytes(32).toString('base64url')}`

/** The servers store only this digest. A random 256-bit token needs neither a salt nor a slow hash. */
export const hashApiToken = (token: string) => createHash('sha256').update(token).digest('hex')

/** A Redis function verifies enrollment tokens, and SHA-1 is the only hash available to it. */
export const hashEnrollmentToken = (token: string) => createHash('sha1').update(token).digest('hex')

/** Looks up a token in the local replica. Resolves to undefined if it is invalid or was deleted. */
export async function readApiToken(store: StoreHandle, token: string): Promise<ApiToken | undefined> {
  // The lookup is by digest, so its timing reveals nothing about the token.
  if (!API_TOKEN_PATTERN.test(token)) return undefined
  return readNamedRecord(store, apiTokenSetting, hashApiToken(token))
}
