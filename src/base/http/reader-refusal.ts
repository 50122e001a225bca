import { ApiError, apiErrors } from '../messages/errors.ts'
import { findUserName } from '../platform/accounts.ts'
import type { InstallPaths } from '../platform/paths.ts'
import { formatReaderGrant } from '../platform/reader-grant.ts'

/**
 * Returns the error for a client of a Unix socket that is in none of netq's groups.
 * @param uid undefined if the client has already disconnected
 */
export function createReaderRefusal(uid: number | undefined, paths: InstallPaths): ApiError {
  const user = uid === undefined ? '<user>' : (findUserName(uid, paths) ?? uid)
  return new ApiError(apiErrors.create('not-a-reader', { command: formatReaderGrant(user) }))
}
