import { findUserName } from '../base/platform/accounts.ts'
import type { InstallPaths } from '../base/platform/paths.ts'
import { formatReaderGrant } from '../base/platform/reader-grant.ts'
import { ApiError, apiErrors } from '../protocol/messages/errors.ts'

/**
 * Returns the error for a client of a Unix socket that is in none of netq's groups.
 * @param uid undefined if the client has already disconnected
 */
export function createReaderRefusal(uid: number | undefined, paths: InstallPaths): ApiError {
  const user = uid === undefined ? '<user>' : (findUserName(uid, paths) ?? uid)
  return new ApiError(apiErrors.create('not-a-reader', { command: formatReaderGrant(user) }))
}
