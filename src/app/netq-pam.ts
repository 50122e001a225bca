import type {
  AccountLookupRequest,
  AccountLookupResponse,
  LoginRequest,
  LoginResponse,
} from '../model/protocol/login.ts'
import { isAdministrator } from '../platform/accounts.ts'
import { lookUpUnixAccount } from '../platform/native/ffi.ts'
import { checkPamLogin, INVALID_CREDENTIALS_MESSAGE } from '../platform/native/pam.ts'
import type { InstallPaths } from '../platform/paths.ts'

/** Handles a login or account request given as JSON. Rejects if the result cannot be determined. */
export async function handlePamRequest(
  json: string,
  paths: InstallPaths,
): Promise<LoginResponse | AccountLookupResponse> {
  const request = parseRequest(json)
  if ('account' in request) return { administers: await hasAdminRights(request.account, paths) }
  const { user, password } = request
  // The C library would truncate the string at the first NUL.
  if (/\0/.test(user + password)) return { ok: false, why: INVALID_CREDENTIALS_MESSAGE }
  const problem = await checkPamLogin(user, password, paths.pam)
  if (problem !== undefined) return { ok: false, why: problem }
  return { ok: true, user, administers: await hasAdminRights(user, paths) }
}

async function hasAdminRights(user: string, paths: InstallPaths): Promise<boolean> {
  const account = await lookUpUnixAccount(user)
  return account !== undefined && isAdministrator(account.uid, account.groups, paths)
}

function parseRequest(json: string): LoginRequest | AccountLookupRequest {
  try {
    return JSON.parse(json) as LoginRequest | AccountLookupRequest
  } catch {
    // No `cause`: the parser's message would quote the password.
    throw new Error('the request is not valid JSON')
  }
}
