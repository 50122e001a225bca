import { replaceFileForServiceGroup } from '../platform/accounts.ts'
import { readFileIfExists } from '../platform/files.ts'
import type { InstallPaths } from '../platform/paths.ts'
import { API_TOKEN_PATTERN } from '../text/net/api-token.ts'

/** Saves the API token that this node's netqd presents, readable only by root and the service user. */
export function writeNodeApiToken(paths: InstallPaths, token: string): void {
  replaceFileForServiceGroup(paths, paths.nodeApiToken, `${token}\n`)
}

/** Returns undefined if the node has no token. Throws if the file is unreadable or holds something else. */
export function readNodeApiToken(paths: Pick<InstallPaths, 'nodeApiToken'>): string | undefined {
  const token = readFileIfExists(paths.nodeApiToken)?.trim()
  if (token === undefined || API_TOKEN_PATTERN.test(token)) return token
  throw new Error('it does not contain an API token')
}
