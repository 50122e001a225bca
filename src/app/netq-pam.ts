import type { AccountRequest, AccountResponse, LoginRequest, LoginResponse } from '../model/protocol/login.ts'
import { isAdministrator } from '../platform/accounts.ts'
import { lookUpUnixAccount } from '../platform/native/ffi.ts'
import { checkPamLogin, INVALID_CREDENTIALS_MESSAGE } from '../platform/native/pam.ts'
import type { Paths } from '../platform/paths.ts'

/** Answers a LogInRequest or an AccountRequest, as JSON. Rejects with a sentence if it cannot find out. */
export async function handlePamRequest(json: string, paths: Paths): Promise<LoginResponse | AccountResponse> {
  const request = parseRequest(json)
  if ('account' in request) return { administers: await hasAdminRights(request.account, paths) }
  const { user, password } = request
  // The C library would read a text with a NUL only up to there.
  if (/\0/.test(user + password)) return { ok: false, why: INVALID_CREDENTIALS_MESSAGE }
  const why = await checkPamLogin(user, password, paths.pam)
  if (why !== undefined) return { ok: false, why }
  return { ok: true, user, administers: await hasAdminRights(user, paths) }
}

async function hasAdminRights(user: string, paths: Paths): Promise<boolean> {
  const account = await lookUpUnixAccount(user)
  return account !== undefined && isAdministrator(account.uid, account.groups, paths)
}

function parseRequest(json: string): LoginRequest | AccountRequest {
  try {
    return JSON.parse(json) as LoginRequest | AccountRequest
  } catch {
    // The parser's own message would quote the password.
    throw new Error('the request is not valid JSON')
  }
}
