import { execFile } from 'node:child_process'
import {
  chownSync,
  closeSync,
  constants,
  existsSync,
  linkSync,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { readServiceAccount, removeAsServiceUser, serviceUserCommandPrefix } from '../../platform/accounts.ts'
import { BUNDLE_DIR } from '../../platform/daemon/supervisor.ts'
import { syncDirectory } from '../../platform/files.ts'
import type { Log } from '../../platform/log.ts'
import type { Paths } from '../../platform/paths.ts'
import {
  AOF_DIRECTORY,
  AOF_MANIFEST,
  checkAofFile,
  isValkeyRdb,
  parseAofManifest,
  readAofManifest,
} from '../../store/aof/format.ts'
import { findAofHoles } from '../../store/aof/repair.ts'
import { pluralize } from '../../text/format/prose.ts'

/**
 * Whether the append only file of a stopped Redis cannot be loaded. redis-check-aof says so; of a Redis that
 * ends while it loads, its own log alone would, which is for people.
 */
export async function isAofCorrupt(paths: Paths): Promise<boolean> {
  const directory = join(paths.redisData, AOF_DIRECTORY)
  for (const file of listFilesToCheck(directory))
    if ((await checkAofFile(file, serviceUserCommandPrefix(paths))) === 'corrupt') return true
  return false
}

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

/**
 * Makes the folder of a Redis that is about to be started, if it is gone, and closes the holes in its append
 * only file. The folder is the services' user's, who alone writes there: root that did could be made to write
 * elsewhere.
 */
export async function prepareDataDirectory({ paths, log }: { paths: Paths; log: Log }): Promise<void> {
  const { redisData } = paths
  const account = readServiceAccount(paths)
  const wasCreated = mkdirSync(redisData, { recursive: true, mode: 0o750 }) !== undefined
  if (wasCreated && account) chownSync(redisData, account.uid, account.gid)
  for await (const _ of findAofHoles(redisData)) {
    const [command = '', ...rest] = [
      ...serviceUserCommandPrefix(paths),
      process.execPath,
      join(BUNDLE_DIR, 'netq-aof-repair.js'),
      redisData,
    ]
    const { stdout } = await promisify(execFile)(command, rest)
    log.warning(
      `repaired the Redis append-only file: removed ${pluralize(Number(stdout), 'zero byte')} left by a full disk; no data was lost`,
    )
    return
  }
}

const { O_DIRECTORY, O_NOFOLLOW } = constants

/**
 * What is put there: data that had to make room, and data that are damaged, of which a newer copy is about to
 * come. So many of each are kept: the archive must not fill the disk.
 */
const MAX_ARCHIVES = { redis: 5, damaged: 1 }
type ArchiveKind = keyof typeof MAX_ARCHIVES

/** Puts the data of a stopped Redis aside, so that it starts empty. @returns where they are now */
export function moveToArchive(paths: Paths, kind: ArchiveKind = 'redis'): string {
  const directory = allocateArchivePath(paths, kind)
  if (existsSync(paths.redisData)) {
    renameSync(paths.redisData, directory)
    for (const dir of [paths.archive, dirname(paths.redisData)]) syncDirectory(dir)
  }
  return directory
}

/**
 * Keeps the data of a running Redis that is about to take another's copy: by hard links, which cost no time
 * and no room; Redis writes its next files under new names. @returns where they are
 */
export function linkToArchive(paths: Paths): string {
  const directory = allocateArchivePath(paths)
  // Held open: a link that takes the folder's place meanwhile leads nowhere.
  const dir = openSync(join(paths.redisData, AOF_DIRECTORY), O_DIRECTORY | O_NOFOLLOW)
  try {
    const from = `/proc/self/fd/${dir}`
    mkdirSync(directory, { mode: 0o750 })
    for (const name of readdirSync(from)) linkSync(join(from, name), join(directory, name))
  } finally {
    closeSync(dir)
  }
  for (const dir of [directory, paths.archive]) syncDirectory(dir)
  return directory
}

/** The name of a new folder in the archive; the oldest ones make room for it. */
export function allocateArchivePath(paths: Paths, kind: ArchiveKind = 'redis'): string {
  mkdirSync(paths.archive, { recursive: true, mode: 0o750 })
  const names = readdirSync(paths.archive).filter((name) => name.startsWith(`${kind}_`))
  const newestFirst = names.sort().reverse()
  for (const name of newestFirst.slice(MAX_ARCHIVES[kind] - 1))
    removeAsServiceUser(paths, join(paths.archive, name))
  return join(paths.archive, `${kind}_${new Date().toISOString().replace(/[:.]/g, '')}`)
}
