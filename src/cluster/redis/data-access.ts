import { lstatSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { attempt } from '../../base/attempt.ts'
import { readRedisAccount, readUserName } from '../../base/platform/accounts.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import type { DeniedFile } from '../../protocol/cluster/data-version.ts'
import {
  AOF_DIRECTORY,
  AOF_MANIFEST,
  isIncrement,
  parseAofManifest,
  readAofManifest,
} from '../../store/aof/format.ts'
import { runAsRedisUser } from './data-directory.ts'

/** Takes pairs of a `test` operator and a path, and prints the first path that fails. */
const ACCESS_SCRIPT = 'while [ $# -gt 0 ]; do [ "$1" "$2" ] || { printf %s "$2"; break; }; shift 2; done'

/**
 * Returns a file or a directory of the store that the user of Redis may not use. The test runs as that user,
 * because cts-auth is root and may open anything.
 * @param purpose `load` needs to write only the last increment; Redis' checker and a repair write every file
 */
export async function findDeniedFile(
  paths: InstallPaths,
  purpose: 'load' | 'repair',
): Promise<DeniedFile | undefined> {
  const directory = join(paths.redisData, AOF_DIRECTORY)
  const names = [AOF_MANIFEST, ...attempt(() => parseAofManifest(readAofManifest(directory)), [])]
  const toPath = (name: string) => join(directory, name)
  const files = names.map(toPath).filter((path) => attempt(() => lstatSync(path).isFile(), false))
  const directories = [dirname(paths.redisData), paths.redisData, directory].filter((path) =>
    attempt(() => statSync(path).isDirectory(), false),
  )
  const lastIncrement = toPath(names.findLast(isIncrement) ?? '')
  const written =
    purpose === 'load' ? files.filter((path) => path === lastIncrement) : [...directories.slice(2), ...files]
  const tests = [
    ...directories.flatMap((path) => ['-x', path]),
    ...files.flatMap((path) => ['-r', path]),
    ...written.flatMap((path) => ['-w', path]),
  ]
  const path = await runAsRedisUser(paths, 'sh', '-c', ACCESS_SCRIPT, 'sh', ...tests)
  return path === '' ? undefined : describeDeniedFile(paths, path)
}

export function describeDeniedFile(paths: InstallPaths, path: string): DeniedFile {
  const { uid, mode } = statSync(path)
  const redisUid = readRedisAccount(paths)?.uid ?? process.getuid!()
  const user = readUserName(redisUid, paths)
  const data = `${paths.redisData}/`
  // The parent belongs to root, and Redis only passes through it.
  const remedy =
    path === dirname(paths.redisData)
      ? `chmod a+x ${path}`
      : `chown -R ${user.replace('uid ', '')} ${data} && chmod -R u+rwX ${data}`
  return { path, owner: readUserName(uid, paths), mode: (mode & 0o777).toString(8), user, remedy }
}
