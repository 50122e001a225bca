import { execFile } from 'node:child_process'
import {
  closeSync,
  constants,
  existsSync,
  linkSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { buildUserPrefix, readRedisAccount, removeAsServiceUser } from '../../base/platform/accounts.ts'
import { BUNDLE_DIR } from '../../base/platform/daemon/supervisor.ts'
import { listDirectory, syncDirectory } from '../../base/platform/files.ts'
import type { Logger } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import {
  AOF_DIRECTORY,
  AOF_MANIFEST,
  checkAofFile,
  isValkeyRdb,
  parseAofManifest,
  readAofManifest,
} from '../../store/aof/format.ts'
import { type AofCut, findAofHoles } from '../../store/aof/repair.ts'
import { createSyncedPosition, SYNCED_POSITION_FILE } from '../../store/aof/synced-position.ts'

/** Why the installed engine cannot load the data. Data in a newer format is intact. */
export type AofProblem = 'corrupt' | 'newer-format'

export const AOF_PROBLEM_TEXTS: Readonly<Record<AofProblem, string>> = {
  corrupt: 'is corrupt',
  'newer-format': 'needs a newer Redis or Valkey than the installed one',
}

/**
 * Checks the append-only file of a stopped Redis with redis-check-aof. Redis itself reports a failed load
 * only in its log, which is not machine-readable.
 */
export async function findAofProblem(paths: InstallPaths): Promise<AofProblem | undefined> {
  const directory = join(paths.redisData, AOF_DIRECTORY)
  for (const file of listFilesToCheck(directory)) {
    const result = await checkAsRedisUser(paths, file)
    if (result === 'corrupt' || result === 'newer-format') return result
  }
  return undefined
}

export const checkAsRedisUser = (paths: InstallPaths, file: string): ReturnType<typeof checkAofFile> =>
  checkAofFile(file, buildUserPrefix(readRedisAccount(paths)))

/** Returns the manifest, which stands for all files; on Valkey, whose checker rejects it, each file. */
function listFilesToCheck(directory: string): string[] {
  const manifest = join(directory, AOF_MANIFEST)
  try {
    const files = parseAofManifest(readAofManifest(directory)).map((name) => join(directory, name))
    return files.some(isValkeyRdb) ? files : [manifest]
  } catch {
    // The checker reports an unreadable manifest.
    return [manifest]
  }
}

/** Creates the directories that are missing, and repairs holes in the append-only file. */
export async function prepareDataDirectory(paths: InstallPaths, log: Logger): Promise<void> {
  const { redisData } = paths
  const directory = join(redisData, AOF_DIRECTORY)
  mkdirSync(redisData, { recursive: true, mode: 0o750 })
  if (!lstatSync(directory, { throwIfNoEntry: false })) {
    await runAsRedisUser(paths, 'mkdir', '-m', '750', directory)
    createSyncedPosition(directory)
    for (const parent of [redisData, dirname(redisData)]) syncDirectory(parent)
  }
  for await (const _ of findAofHoles(redisData)) {
    log.warning(
      `repaired the Redis append-only file: removed ${pluralize(Number(await runAofRepair(paths)), 'zero byte')} left by a full disk; no data was lost`,
    )
    return
  }
}

/** Applies a cut, or else removes holes. @returns the output of netq-aof-repair */
export function runAofRepair(paths: InstallPaths, cut?: AofCut): Promise<string> {
  const args = cut ? [paths.redisData, JSON.stringify(cut)] : [paths.redisData]
  return runAsRedisUser(paths, process.execPath, join(BUNDLE_DIR, 'netq-aof-repair.js'), ...args)
}

/** That user owns the data directory, so root could be tricked into writing elsewhere. */
export async function runAsRedisUser(paths: InstallPaths, ...argv: string[]): Promise<string> {
  const [command = '', ...args] = [...buildUserPrefix(readRedisAccount(paths)), ...argv]
  return (await promisify(execFile)(command, args)).stdout
}

const { O_DIRECTORY, O_NOFOLLOW } = constants

/**
 * Number of archives kept per kind, so that they cannot fill the disk. `redis` is data that was replaced;
 * `damaged` is corrupt data that was restored whole; `torn` had an unconfirmed end cut off; `salvaged` is
 * data of which an operator gave up a part.
 */
const MAX_ARCHIVES = { redis: 5, damaged: 1, torn: 2, salvaged: 5 }
type ArchiveKind = keyof typeof MAX_ARCHIVES

/** Archives the data of a stopped Redis, so that it starts empty. @returns the archive's path */
export function moveDataToArchive(paths: InstallPaths, kind: ArchiveKind = 'redis'): string {
  const directory = allocateArchivePath(paths, kind)
  // The marker goes first: without the data, it would be evidence of a loss.
  if (existsSync(paths.redisInUse)) {
    rmSync(paths.redisInUse, { recursive: true })
    syncDirectory(dirname(paths.redisInUse))
  }
  if (existsSync(paths.redisData)) {
    renameSync(paths.redisData, directory)
    for (const dir of [paths.archive, dirname(paths.redisData)]) syncDirectory(dir)
  }
  return directory
}

/** Returns the path of the damaged data that was last moved to the archive, if it is still there. */
export function findDamagedArchive(paths: InstallPaths): string | undefined {
  return listDirectory(paths.archive)
    .filter((name) => name.startsWith('damaged_'))
    .sort()
    .map((name) => join(paths.archive, name))
    .findLast((path) => existsSync(join(path, AOF_DIRECTORY)))
}

/** Exchanges the data of a stopped Redis for an archive that moveDataToArchive has made. */
export function moveDataFromArchive(paths: InstallPaths, archive: string): void {
  moveDataToArchive(paths)
  renameSync(archive, paths.redisData)
  for (const dir of [paths.archive, dirname(paths.redisData)]) syncDirectory(dir)
}

/**
 * Archives the data before a full sync or a repair replaces it. Hard links cost no time or space, and are
 * safe because both write new files. Only the synced position changes in place, so it is left out.
 * @returns the archive's path
 */
export function hardLinkDataToArchive(paths: InstallPaths, kind: ArchiveKind = 'redis'): string {
  const directory = allocateArchivePath(paths, kind)
  // Keep the directory open, so that replacing it with a symlink has no effect.
  const dir = openSync(join(paths.redisData, AOF_DIRECTORY), O_DIRECTORY | O_NOFOLLOW)
  try {
    const from = `/proc/self/fd/${dir}`
    mkdirSync(directory, { mode: 0o750 })
    for (const name of readdirSync(from))
      if (name !== SYNCED_POSITION_FILE) linkSync(join(from, name), join(directory, name))
  } finally {
    closeSync(dir)
  }
  for (const dir of [directory, paths.archive]) syncDirectory(dir)
  return directory
}

/** Returns the path for a new archive, after deleting the oldest ones of its kind. */
export function allocateArchivePath(paths: InstallPaths, kind: ArchiveKind = 'redis'): string {
  mkdirSync(paths.archive, { recursive: true, mode: 0o750 })
  const names = readdirSync(paths.archive).filter((name) => name.startsWith(`${kind}_`))
  const newestFirst = names.sort().reverse()
  for (const name of newestFirst.slice(MAX_ARCHIVES[kind] - 1))
    removeAsServiceUser(paths, join(paths.archive, name))
  return join(paths.archive, `${kind}_${new Date().toISOString().replace(/[:.]/g, '')}`)
}
